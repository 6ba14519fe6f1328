/** The lines of `runbook repair` before, between and after the plans of its stages. */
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

/** Renders the verdict, its causes, and the stages that are known before the first one has run. */
export function renderStages(raw: StatusReport, stages: readonly Stage[], style: Style): string {
  const report = escapeStringsDeep(raw)
  const causes = report.causes.slice(0, MAX_CAUSES).map(formatCause)
  const names = [...stages.map(describeStage), 'check again, and repair anything else that this reveals']
  const list = names.map((name, i) => `  ${i + 1}. ${name}`)
  const diagnosis = wrapLines([formatHeadline(report, MAX_NAMES_IN_VERDICT), ...causes], style)
  return `${diagnosis}Stages, each run only if it is still needed:\n${wrapLines(list, style, '     ')}\n`
}

/** Renders only the verdict, and the stages if there are several. */
export function renderBriefStages(raw: StatusReport, stages: readonly Stage[], style: Style): string {
  const numbered = stages.map((stage, i) => `(${i + 1}) ${describeStage(stage)}`)
  const list = stages.length > 1 ? [`Stages: ${numbered.join('; ')}`] : []
  return wrapLines([formatHeadline(escapeStringsDeep(raw), MAX_NAMES_IN_VERDICT), ...list], style)
}

/** Renders the verdict that the earlier stages have led to, before a stage that gives up hosts. */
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
  /** A task that the stages have left to a person, and that no check of the hosts would show. */
  readonly reminder?: string | undefined
  readonly commands: { readonly status: string; readonly repair: string }
}

/** Two tasks for a person, such as a host and the storage, are named together. */
function reduceToMostUrgentAdvice([mostUrgent, runnerUp]: readonly Advice[]): readonly Advice[] {
  if (!mostUrgent) return []
  if (runnerUp && isManualTask(mostUrgent) && isManualTask(runnerUp)) {
    const bothTasks = `${mostUrgent.say.replace(/\.$/, '')}. Also ${runnerUp.say}`
    return [{ ...mostUrgent, say: bothTasks }]
  }
  return [mostUrgent]
}

const hasCommand = ({ next }: Advice): boolean => next.some(line => !isExplainCommand(line))

/** Renders the verdict after a repair, and what is left for a person. It never names the repair as `next:`, which would go in a circle. */
export function renderRepairEnd(
  raw: StatusReport,
  { isDone, hasRunStages, hasGivenUpHosts, reminder, commands }: Ending,
  style: Style,
): string {
  const tasks = raw.advice.filter(({ isRepair }) => !isRepair)
  // Once a host is given up, or while clients are refused, the way on without it matters as much as the wait for it.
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
    status.splice(-1, 1, 'The remaining stage failed, or changed nothing. Fix the cause.')
  const namesRepair = advice.some(({ say }) => say.includes('`runbook repair '))
  const continuation =
    advice.some(hasCommand) || namesRepair ? [] : [`Then run \`${commands.repair}\` again.`]
  return `${gap}${[...status, ...continuation, ...reminderLines].join('\n')}\n`
}
