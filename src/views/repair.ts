/** Renders the text that `runbook repair` prints before, between and after its stages. Each stage is one plan that is run. */
import { escapeStringsDeep, escapeToOneLine } from '../plan/visible.ts'
import { type Style, wrapText } from './layout.ts'
import {
  type Advice,
  chooseAdviceToShow,
  isExplainCommand,
  isManualTask,
  type StatusReport,
} from './status.ts'
import { formatCause, renderShortStatus } from './statusScreen.ts'
import { formatHeadline } from './statusVerdict.ts'

type Stage = Pick<Advice, 'say' | 'heading' | 'givesUp' | 'repair'>

const MAX_CAUSES = 3
const MAX_NAMES_IN_VERDICT = 3

const wrapLines = (lines: readonly string[], { columns }: Style, indent = '  '): string =>
  `${lines.flatMap(line => wrapText(line, columns, indent)).join('\n')}\n`

function describeStage(stage: Stage): string {
  const { say, heading = say, givesUp } = escapeStringsDeep(stage)
  if (givesUp && stage.repair?.verb === 'replace') return `declare ${givesUp.join(', ')} lost, and ${heading}`
  return givesUp ? `${heading} (declares ${givesUp.join(', ')} lost)` : heading
}

/** Renders the opening text of `runbook repair`: the cluster's health, the problems found, and the repair stages known so far. */
export function renderStages(raw: StatusReport, stages: readonly Stage[], style: Style): string {
  const report = escapeStringsDeep(raw)
  const causes = report.causes.slice(0, MAX_CAUSES).map(formatCause)
  const names = [...stages.map(describeStage), 'check again, and repair anything else that this reveals']
  const list = names.map((name, i) => `  ${i + 1}. ${name}`)
  const diagnosis = wrapLines([formatHeadline(report, MAX_NAMES_IN_VERDICT), ...causes], style)
  return `${diagnosis}Stages, each run only if it is still needed:\n${wrapLines(list, style, '     ')}\n`
}

/** Renders a short opening for `runbook repair`: the cluster's health and, if the repair has several stages, their names. */
export function renderBriefStages(raw: StatusReport, stages: readonly Stage[], style: Style): string {
  const numbered = stages.map((stage, i) => `(${i + 1}) ${describeStage(stage)}`)
  const list = stages.length > 1 ? [`Stages: ${numbered.join('; ')}`] : []
  return wrapLines([formatHeadline(escapeStringsDeep(raw), MAX_NAMES_IN_VERDICT), ...list], style)
}

/**
 * Renders the cluster's health before a repair stage that declares hosts lost. If the cluster is serving clients, also tells the
 * user that they can wait for the hosts.
 */
export function renderVerdictBeforeLoss(raw: StatusReport, style: Style): string {
  const isServed = raw.verdict === 'ok' || raw.verdict === 'at risk'
  const patience = isServed
    ? ['The next stage is not urgent: you can decline it, and wait for the hosts.']
    : []
  return wrapLines([formatHeadline(escapeStringsDeep(raw), MAX_NAMES_IN_VERDICT), ...patience], style)
}

export function renderStageHeading(number: number, stage: Stage, style: Style): string {
  return style.bold(wrapLines([`Stage ${number}: ${describeStage(stage)}`], style))
}

interface Ending {
  readonly isDone: boolean
  readonly hasRunStages: boolean
  readonly hasGivenUpHosts: boolean
  /** A manual follow-up task that `runbook status` cannot detect, such as a DNS change after a load balancer was replaced. */
  readonly reminder?: string | undefined
  readonly commands: { readonly status: string; readonly repair: string }
}

/** Returns the most urgent advice. Two manual tasks at the top of the list are merged, so that the user sees both. */
function reduceToMostUrgentAdvice([mostUrgent, runnerUp]: readonly Advice[]): readonly Advice[] {
  if (!mostUrgent) return []
  if (runnerUp && isManualTask(mostUrgent) && isManualTask(runnerUp)) {
    const bothTasks = `${mostUrgent.say.replace(/\.$/, '')}. Also ${runnerUp.say}`
    return [{ ...mostUrgent, say: bothTasks }]
  }
  return [mostUrgent]
}

const hasCommand = ({ next }: Advice): boolean => next.some(line => !isExplainCommand(line))

/**
 * Renders the cluster's health after `runbook repair`, and what the user still has to do. Never suggests `runbook repair` again,
 * because that would send the user in a circle.
 */
export function renderRepairEnd(
  raw: StatusReport,
  { isDone, hasRunStages, hasGivenUpHosts, reminder, commands }: Ending,
  style: Style,
): string {
  const tasks = raw.advice.filter(({ isRepair }) => !isRepair)
  // The top advice may be to wait for a host. Also explain how to continue without that host if the situation is serious: the
  // cluster is down, or another host was already declared lost.
  const otherWays = chooseAdviceToShow(tasks).filter(
    (one, i) => i > 0 && (hasGivenUpHosts || raw.verdict === 'down') && !hasCommand(one),
  )
  const advice = [...reduceToMostUrgentAdvice(tasks), ...otherWays]
  const gap = hasRunStages ? '\n' : ''
  const status = [...renderShortStatus({ ...raw, advice }, { command: commands.status }, style.columns)]
  const outcome = hasRunStages ? 'The repair is done.' : 'Nothing needs to be repaired.'
  const reminderLines = reminder ? wrapText(`${escapeToOneLine(reminder)}.`, style.columns, '  ') : []
  if (isDone) return `${gap}${[outcome, ...status, ...reminderLines].join('\n')}\n`
  if (advice.length === 0 && raw.advice.length > 0 && raw.verdict !== 'ok')
    status.splice(-1, 1, 'The repair could not finish: a stage failed, or changed nothing. Fix the cause.')
  const namesRepair = advice.some(({ say }) => say.includes('`runbook repair '))
  const continuation =
    advice.some(hasCommand) || namesRepair ? [] : [`Then run \`${commands.repair}\` again.`]
  return `${gap}${[...status, ...continuation, ...reminderLines].join('\n')}\n`
}
