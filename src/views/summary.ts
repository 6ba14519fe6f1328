import { nameQuorums } from '../plan/quorumNames.ts'
import { hasLateCondition, isAssertOrShow } from '../plan/actionKinds.ts'
import { wouldAssertFailAgain } from '../plan/failedAssert.ts'
import { listMissingHosts } from '../plan/only.ts'
import { isMajorityLost, type Margin } from '../plan/quorum.ts'
import { showCommand } from '../plan/show.ts'
import type { Plan, Step } from '../plan/step.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import { withoutRegister } from '../plan/wrapped.ts'
import type { Failure, StepResult, Waiver } from '../run/event.ts'
import type { Fidelity } from '../run/fidelity.ts'
import { isRescued, isWaitingForAnswer, type Run, type StepRun } from '../run/fold.ts'
import { describeWhereRunSpentMostTime } from './criticalPath.ts'
import { formatStepsRunVersusPlanned } from './fidelity.ts'
import { listFailureDetails, describeFailure, getFailureOutputTail } from './failure.ts'
import { explainHeldHosts } from './heldHosts.ts'
import { pluralize, formatDuration, plainStyle, type Style, alignColumns, wrapText } from './layout.ts'
import { groupBy } from './lists.ts'
import { describeUnselected } from './pendingHandlers.ts'
import { isMajorityUnknown, formatQuorumRow } from './quorumText.ts'
import { escapePlanForDisplay } from './escapedPlan.ts'
import type { WorkflowCommand } from './workflowCommand.ts'
import { findQuestion, listAnswerFlags } from '../plan/questions.ts'

export interface RunReport {
  readonly plan: Plan
  readonly run: Run
  readonly tookSeconds: number
  /** Current state of each cluster's quorum. Undefined if querying the hosts failed or was not attempted. */
  readonly quorums?: { readonly [name: string]: Margin }
  /** For a run that ended early: the first line of `runbook status`, which says whether the cluster is still healthy. */
  readonly verdict?: string
  /** Returns the likely cause of a step's failure, if one is known. */
  readonly meaning?: (failure: Failure, step: Step) => string | undefined
  readonly fidelity?: Fidelity
  /** True to always print how many commands ran as planned. By default, a run that followed its plan omits that line. */
  readonly isVerbose?: boolean
  /** Output lines to print in the run's summary, keyed by step id: the results that steps print for the user, and warnings. */
  readonly results?: ReadonlyMap<string, readonly string[]>
  /** Summary lines that say which `rescue` and `always` steps have run, and which still need to run. */
  readonly cleanup?: readonly string[]
  readonly waivers?: readonly Waiver[]
  readonly next: string
  /** True if the suggested command (`next`) is a plain `runbook resume` without flags, which continues the original plan. */
  readonly isPlainResume?: boolean
  /** True if the run is one stage of `runbook repair`. After a failure, the user should repeat the repair instead of resuming. */
  readonly isStage?: true
}

function classifyDoneStep(step: Step, how: StepResult = 'changed') {
  if (how === 'already' && hasLateCondition(step)) return 'skipped'
  return isAssertOrShow(step) ? 'checked' : how
}

function countStepsByOutcome({ plan, run }: RunReport) {
  const tally = {
    changed: 0,
    checked: 0,
    skipped: 0,
    already: 0,
    assumed: 0,
    failed: 0,
    rescued: 0,
    'in-doubt': 0,
    left: 0,
  }
  for (const planned of plan.steps) {
    const step = run.steps.get(planned.id)
    if (!step || (planned.cleanup?.part === 'rescue' && !step.touched && !step.failure)) continue
    if (planned.template) continue
    if (step.rescued) tally[isRescued(step, run) ? 'rescued' : 'failed'] += 1
    else if (step.state === 'done')
      tally[step.lacks || step.skipped ? 'skipped' : classifyDoneStep(planned, step.how)] += 1
    else if (step.state === 'failed' || step.state === 'in-doubt') tally[step.state] += 1
    else tally.left += 1
  }
  return tally
}

/** Lists the planned commands that did not run because their step's work turned out to be done already. */
const listUnneededCommands = ({ fidelity, run }: RunReport) =>
  fidelity?.missing.filter(({ step }) => {
    const { how, skipped } = run.steps.get(step) ?? {}
    return how === 'already' && !skipped
  }) ?? []

/**
 * Renders a line with the number of commands that ran as planned, if the run deviated from its plan. Commands that a failed run
 * never reached do not count as a deviation.
 */
function renderCommandCounts(report: RunReport): readonly string[] {
  const { fidelity, run, isVerbose = false } = report
  if (fidelity === undefined) return []
  const unneeded = listUnneededCommands(report).length
  const skipped = fidelity.missing.filter(({ step }) => run.steps.get(step)?.skipped).length
  const hasDeviated = fidelity.missing.length > unneeded + skipped || fidelity.repeated > 0
  const isShown = fidelity.unplanned.length > 0 || (run.outcome === 'done' && (hasDeviated || isVerbose))
  return isShown ? [formatStepsRunVersusPlanned(fidelity, unneeded)] : []
}

/** Renders the summary at the end of a run. If `folds` is true, the same failure on several hosts is shown just once. */
export function renderRunSummary(rawReport: RunReport, style: Style = plainStyle, folds = false): string {
  const report = { ...rawReport, plan: escapePlanForDisplay(rawReport.plan) }
  const { run, plan } = report
  const outcome = [...renderHeadline(report, style), ...renderCommandCounts(report)]
  const remarks = [
    ...renderResults(report),
    ...renderRescuedFailures(report, style),
    ...(run.held ?? []).map(
      ({ step, quorum, up, members }) =>
        `held back: ${step} would take ${nameQuorums([quorum])} (${up} of ${members} up) below its quorum`,
    ),
    ...[...(report.cleanup ?? []), ...describeUnselected(plan)].flatMap(line =>
      wrapText(line, style.columns, '  '),
    ),
    ...renderExcludedHosts(plan, style),
    ...renderReasonsForAllowingQuorumLoss(plan),
    ...(report.waivers ?? []).map(({ check, by, reason }) =>
      escapeToOneLine(`waived by ${by}: ${check} (${reason})`),
    ),
  ]
  // Print the reason for a failure last, because mails and CI systems show only the end of a log.
  const lines =
    run.outcome === 'done'
      ? [...outcome, ...renderTimeSpent(report, style), ...remarks]
      : [
          '',
          ...outcome,
          ...remarks,
          ...renderWhetherClusterIsSafe(report, style),
          ...renderFailures(report, style, folds),
          ...renderDrainedHosts(report, style),
          ...renderHintForEdits(report),
        ]
  // Only a person may answer a question, so none of the commands that answer it is offered as the next command.
  const needsAnswer = report.isPlainResume && run.outcome === 'failed' && isWaitingForAnswer(run)
  const hasNext = report.next !== '' && !report.isStage && !needsAnswer
  return `${[...lines, ...(hasNext ? [`next: ${style.bold(report.next)}`] : [])].join('\n')}\n`
}

/**
 * Renders the summary of one stage of `runbook repair`. A successful stage gets just one line. No next command is suggested,
 * because the repair continues by itself.
 */
export function renderStageSummary(report: RunReport, style: Style, isBrief = false): string {
  if (report.run.outcome !== 'done')
    return renderRunSummary({ ...report, isStage: true }, style, isBrief).trimStart()
  return `${renderHeadline({ ...report, plan: escapePlanForDisplay(report.plan) }, style).join('\n')}\n`
}

function renderDrainedHosts({ plan, run }: RunReport, style: Style): readonly string[] {
  const isOut = ({ id, kind }: Step): boolean =>
    kind === 'steps.drain' &&
    run.steps.get(id)?.how === 'changed' &&
    run.steps.get(id.replace(/-out$/, '-back'))?.state !== 'done'
  const hosts = [...new Set(plan.steps.filter(isOut).map(({ host }) => host))]
  return hosts.length === 0
    ? []
    : wrapText(`still out of the load balancer: ${hosts.join(', ')}`, style.columns, '  ').map(style.yellow)
}

function renderHintForEdits({ plan, run, isPlainResume }: RunReport): readonly string[] {
  const hasOnlyQuestions = [...run.steps.values()].every(
    ({ failure }) => !failure || 'unanswered' in failure || 'declined' in failure,
  )
  const mayNeedEdit = run.outcome === 'failed' && !hasOnlyQuestions
  return plan.procedure && mayNeedEdit && isPlainResume
    ? ['If you correct the playbook, add --edited to this command:']
    : []
}

interface FailedStep {
  readonly step: Step
  readonly failure: Failure
  readonly isInDoubt: boolean
}

function renderFailures(report: RunReport, style: Style, mergesEqualFailures: boolean): readonly string[] {
  const getKey = (failed: FailedStep) => (mergesEqualFailures ? describeWithoutHost(failed) : failed.step.id)
  return groupBy(listFailedSteps(report), getKey).flatMap(([first, ...others]) => [
    ...renderFailure(first, report, style),
    ...(others.length === 0 ? [] : [`  the same for ${others.map(({ step }) => step.id).join(', ')}`]),
  ])
}

const describeWithoutHost = ({ step, failure }: FailedStep): string =>
  [step.kind, describeFailure(failure), ...getFailureOutputTail(failure)].join('\n').replaceAll(step.host, '')

function listFailedSteps({ plan, run }: RunReport): readonly FailedStep[] {
  return plan.steps.flatMap(step => {
    const { state, failure } = run.steps.get(step.id) ?? {}
    const isInDoubt = state === 'in-doubt'
    return failure && (state === 'failed' || isInDoubt) ? [{ step, failure, isInDoubt }] : []
  })
}

/** Builds a GitHub Actions annotation for each failed step, with the reason, the last output lines and the likely cause. */
export function buildFailureAnnotations(report: RunReport): readonly WorkflowCommand[] {
  return listFailedSteps(report).map(({ step, failure }) => {
    const likelyCause = report.meaning?.(failure, step)
    const lines = [
      describeFailure(failure),
      ...getFailureOutputTail(failure).slice(-3),
      ...(likelyCause === undefined ? [] : [`usually means: ${likelyCause}`]),
    ]
    return { level: 'error', properties: { title: step.title }, message: lines.join('\n') }
  })
}

const MAX_SHOWN_RESCUES = 10

function renderRescuedFailures({ plan, run }: RunReport, style: Style): readonly string[] {
  const lines = plan.steps.flatMap(step => {
    const progress = run.steps.get(step.id)
    if (!progress?.rescued) return []
    const { failure } = progress.rescued
    const reason = [explainFailure(step, failure, run)[0], ...getFailureOutputTail(failure).slice(-1)].join(
      ': ',
    )
    return escapeToOneLine(
      `${isRescued(progress, run) ? 'rescued' : 'not rescued'}: ${step.title} failed: ${reason}`,
    )
  })
  const more = lines.splice(MAX_SHOWN_RESCUES).length
  if (more > 0) lines.push(`\`runbook report\` lists ${more} more`)
  return lines.flatMap(line => wrapText(line, style.columns, '  ')).map(style.yellow)
}

function renderResults({ plan, results }: RunReport): readonly string[] {
  return plan.steps.flatMap(({ id, title }) => {
    const lines = results?.get(id) ?? []
    return lines.length === 0 ? [] : [`${title}:`, ...lines.map(line => `  ${line}`)]
  })
}

function renderTimeSpent({ plan, run, tookSeconds }: RunReport, style: Style): readonly string[] {
  const lines = describeWhereRunSpentMostTime(plan, run, tookSeconds)
  return lines.flatMap(line => wrapText(line, style.columns, ' '.repeat(11))).map(style.dim)
}

function renderReasonsForAllowingQuorumLoss({ quorums }: Plan): readonly string[] {
  const reasons = [...new Set(quorums.flatMap(quorum => quorum.mayBreak ?? []))]
  return reasons.map(
    reason =>
      `overridden: a step may leave ${nameQuorums(quorums.map(({ name }) => name))} without a quorum (${reason})`,
  )
}

function renderExcludedHosts(plan: Plan, style: Style): readonly string[] {
  const hosts = listMissingHosts(plan)
  const skippedSteps = plan.without?.left ?? []
  if (hosts.length === 0) return []
  const skippedNote =
    skippedSteps.length === 0
      ? 'no step was skipped'
      : `${pluralize(skippedSteps.length, 'step')} skipped; to finish, apply again and omit --without`
  return wrapText(`left out: ${hosts.join(', ')}; ${skippedNote}`, style.columns, '  ').map(style.yellow)
}

const hasChanged = (step: StepRun | undefined): boolean => step?.how === 'changed' && !step.rescued

function renderHeadline(report: RunReport, style: Style): readonly string[] {
  const {
    changed,
    checked,
    skipped,
    already,
    assumed,
    failed,
    rescued,
    left,
    'in-doubt': doubt,
  } = countStepsByOutcome(report)
  const opaque = report.plan.steps.filter(
    step => step.opaque && !isAssertOrShow(step) && hasChanged(report.run.steps.get(step.id)),
  ).length
  const unneeded = new Set(listUnneededCommands(report).map(({ step }) => step)).size
  const isWaiting = report.run.outcome === 'failed' && isWaitingForAnswer(report.run)
  const failedLabel = report.run.outcome === 'stopped' ? 'cancelled' : 'failed'
  const parts = [
    `${pluralize(changed, 'change')}${opaque > 0 ? ` (${pluralize(opaque, 'runs', 'run')} every time)` : ''}`,
    ...(checked > 0 ? [pluralize(checked, 'check')] : []),
    ...(skipped > 0 ? [`${skipped} skipped`] : []),
    ...(unneeded > 0 ? [`${unneeded} no longer needed`] : []),
    ...(already > unneeded && report.run.outcome !== 'done' ? [`${already - unneeded} already done`] : []),
    ...(assumed > 0 ? [`${assumed} assumed done`] : []),
    ...(failed > 0 ? [`${failed} ${isWaiting ? 'unanswered' : failedLabel}`] : []),
    ...(rescued > 0 ? [`${rescued} rescued`] : []),
    ...(doubt > 0 ? [`${doubt} with outcome unknown`] : []),
    ...(left > 0 ? [`${left} not started`] : []),
  ]
  const outcomeStyles = {
    done: ['done', style.green],
    failed: ['failed', style.red],
    stopped: ['stopped', style.yellow],
    'in-doubt': ['outcome unknown', style.red],
    waiting: ['waiting for an answer', style.yellow],
    open: ['unfinished', style.yellow],
  } as const
  const [outcome, colour] = outcomeStyles[isWaiting ? 'waiting' : (report.run.outcome ?? 'open')]
  const text = `${report.plan.name}: ${outcome}, ${parts.join(', ')}, ${formatDuration(report.tookSeconds)}`
  return wrapText(text, style.columns, '  ').map((line, i) =>
    i === 0 ? line.replace(`: ${outcome}`, `: ${colour(outcome)}`) : line,
  )
}

/**
 * Returns the reason for a step's failure, followed by detail lines. The internal shell scripts that implement `assert` and
 * `register` are left out, because the user did not write them.
 */
function explainFailure(step: Step, failure: Failure, run: Run): readonly [string, ...string[]] {
  if (step.kind === 'step.assert' && failure.why === 'exit') {
    const help = 'help: a plain resume would check the same values again'
    return [
      `the condition is false on ${step.host}`,
      ...(wouldAssertFailAgain(step, run.cleanup?.repeat) ? [help] : []),
    ]
  }
  const [request] = step.kind === 'step.http' ? (step.notes ?? []) : []
  if (request !== undefined && 'shown' in failure)
    return [describeFailure(failure), `request: ${escapeToOneLine(request)}`]
  const op = step.kind === 'step.command' && 'op' in failure ? step.run[failure.op] : undefined
  const written = op && 'exec' in op && op.exec.env && { shown: showCommand(withoutRegister(op.exec)) }
  return [describeFailure(failure), ...listFailureDetails({ ...failure, ...written })]
}

function renderFailure({ step, failure, isInDoubt }: FailedStep, report: RunReport, style: Style): string[] {
  if (report.run.outcome === 'stopped' && !isInDoubt) return [`cancelled: ${step.title} (${step.id})`]
  if ('unanswered' in failure && report.isPlainResume)
    return renderOpenQuestion(step, failure.unanswered, report, style)
  const likelyCause = report.meaning?.(failure, step)
  const output = getFailureOutputTail(failure)
  const [reason, ...explanation] = explainFailure(step, failure, report.run)
  const details = explanation.map(line =>
    report.isStage && 'help' in failure
      ? line.replace(/then resume(?: the run| or run the command again)?/, 'then repeat the repair')
      : line,
  )
  return [
    '',
    style.red(`${isInDoubt ? 'outcome unknown' : 'failed'}: ${step.title} (${step.id})`),
    ...reason.split('\n').flatMap(line => wrapText(`  ${line}`, style.columns, '  ')),
    ...details.flatMap(line => wrapText(`  ${line}`, style.columns, '    ')),
    ...(output.length === 0
      ? []
      : [`  last ${pluralize(output.length, 'line')}:`, ...output.map(line => style.dim(`  | ${line}`))]),
    ...explainHeldHosts(step, failure, report.plan, report.run).flatMap(line =>
      wrapText(`  ${line}`, style.columns, '    '),
    ),
    ...(likelyCause === undefined ? [] : wrapText(`  usually means: ${likelyCause}`, style.columns, '    ')),
  ]
}

function renderOpenQuestion(step: Step, question: string, { next }: RunReport, style: Style): string[] {
  return [
    '',
    style.yellow(`waiting: ${step.title} (${step.id})`),
    ...question.split('\n').flatMap(line => wrapText(`  ${line}`, style.columns, '  ')),
    '  Answer with one of these commands, or resume in a terminal without --answer:',
    ...listAnswerFlags(findQuestion(step)?.answer ?? null).map(flags => `    ${next} ${flags}`),
  ]
}

function renderWhetherClusterIsSafe({ quorums, verdict }: RunReport, style: Style): readonly string[] {
  const answer = verdict ? `\`runbook status\` reports: ${verdict}` : judgeByQuorums(quorums, style)
  if (answer === undefined) return []
  const degradedGroups = Object.entries(quorums ?? {}).filter(([, margin]) => margin.up < margin.members)
  return [
    ...wrapText(`Is the cluster safe? ${answer}`, verdict ? style.columns : Infinity, '  '),
    ...alignColumns(degradedGroups.map(formatQuorumRow)),
  ]
}

/**
 * Answers "Is the cluster safe?" from the quorums. The answer is never a plain yes, because an intact quorum does not prove that
 * clients are served or that no data was lost.
 */
function judgeByQuorums(quorums: RunReport['quorums'], style: Style): string | undefined {
  if (quorums === undefined) return 'The hosts could not be queried; `runbook status` tries again.'
  const groups = Object.entries(quorums)
  if (groups.length === 0) return undefined
  const isEmpty = ({ members }: Margin): boolean => members === 0
  if (groups.every(([, margin]) => isEmpty(margin))) return 'No quorum exists yet.'
  const namesWhere = (predicate: (margin: Margin) => boolean): string =>
    nameQuorums(groups.filter(([, margin]) => predicate(margin)).map(([name]) => name))
  const [lost, empty, unknown] = [isMajorityLost, isEmpty, isMajorityUnknown].map(namesWhere)
  if (lost) return style.red(`NO, quorum lost: ${lost}`)
  if (empty) return style.red(`NO, without members: ${empty}`)
  if (unknown) return style.yellow(`The state of ${unknown} is unknown; check with \`runbook status\`.`)
  return 'Every group has its quorum; `runbook status` checks the rest.'
}
