import { missing } from '../plan/only.ts'
import { isLost, type Margin } from '../plan/quorum.ts'
import type { Plan, Step } from '../plan/step.ts'
import type { Failure, How } from '../run/event.ts'
import type { Fidelity } from '../run/fidelity.ts'
import type { Run, StepRun } from '../run/fold.ts'
import { spentLine } from './criticalPath.ts'
import { fidelityLine } from './fidelity.ts'
import { failureDetail, failureLine, lastLines } from './failure.ts'
import { count, duration, noPaint, type Paint, table, wrap } from './layout.ts'
import { isUntold, share, spareWords } from './marginWords.ts'
import { seenPlan } from './seen.ts'

/** Data for the summary that is printed when a run ends. */
export interface RunReport {
  readonly plan: Plan
  readonly run: Run
  readonly tookSeconds: number
  /** Current state of each quorum. Undefined if the hosts were not, or could not be, queried. */
  readonly quorums?: { readonly [name: string]: Margin }
  /** Returns the usual cause of a failure, if one is known. */
  readonly meaning?: (failure: Failure, step: Step) => string | undefined
  /** Comparison of the executed steps with the planned steps. */
  readonly fidelity?: Fidelity
  /** Suggested next command for the user. */
  readonly next: string
}

/** Counts the steps of a run by outcome. */
export function tallySteps(run: Run): { readonly [how in How | 'failed' | 'in-doubt' | 'left']: number } {
  const tally = { changed: 0, already: 0, assumed: 0, failed: 0, 'in-doubt': 0, left: 0 }
  for (const step of run.steps.values()) {
    if (step.state === 'done') tally[step.how ?? 'changed'] += 1
    else if (step.state === 'failed' || step.state === 'in-doubt') tally[step.state] += 1
    else tally.left += 1
  }
  return tally
}

/** Summarises a finished run: changes, failures, the state of the quorums and the next command. */
export function summaryText(rawReport: RunReport, paint: Paint = noPaint): string {
  const report = { ...rawReport, plan: seenPlan(rawReport.plan) }
  const { run, plan } = report
  const broken = plan.steps.flatMap(step => {
    const state = run.steps.get(step.id)
    return state?.failure && (state.state === 'failed' || state.state === 'in-doubt')
      ? [{ step, state, failure: state.failure }]
      : []
  })
  return [
    ...headline(report, paint),
    ...(report.fidelity === undefined ? [] : [fidelityLine(report.fidelity)]),
    ...spentLines(report, paint),
    ...broken.flatMap(failed => failureBlock(failed.step, failed.state, failed.failure, report, paint)),
    ...(run.held ?? []).map(
      ({ step, quorum, up, members }) =>
        `held back: ${step} would take ${quorum} (${up} of ${members} up) below its majority`,
    ),
    ...leftOutLines(plan, paint),
    ...overrideLines(plan),
    ...(run.outcome === 'done' ? [] : safety(report, paint)),
    ...(report.next === '' ? [] : [`next: ${paint.bold(report.next)}`]),
  ]
    .join('\n')
    .concat('\n')
}

function spentLines({ plan, run, tookSeconds }: RunReport, paint: Paint): readonly string[] {
  const line = run.outcome === 'done' ? spentLine(plan, run, tookSeconds) : undefined
  return line === undefined ? [] : wrap(line, paint.columns, '  ').map(paint.dim)
}

/** Lists the reasons the user gave for allowing a quorum to lose its majority. */
function overrideLines({ quorums }: Plan): readonly string[] {
  const reasons = [...new Set(quorums.flatMap(quorum => quorum.mayBreak ?? []))]
  return reasons.map(
    reason =>
      `overridden: a step may leave ${quorums.map(({ name }) => name).join(', ')} without a majority (${reason})`,
  )
}

function leftOutLines(plan: Plan, paint: Paint): readonly string[] {
  const hosts = missing(plan)
  const left = plan.without?.left ?? []
  if (hosts.length === 0) return []
  const skippedNote =
    left.length === 0
      ? 'no step was skipped'
      : `${count(left.length, 'step')} skipped; an apply without --without does the rest`
  return wrap(`left out: ${hosts.join(', ')}; ${skippedNote}`, paint.columns, '  ').map(paint.yellow)
}

function headline(report: RunReport, paint: Paint): readonly string[] {
  const { changed, already, assumed, failed, left, 'in-doubt': doubt } = tallySteps(report.run)
  const opaque = opaqueDone(report)
  const parts = [
    `${count(changed, 'change')}${opaque > 0 ? ` (${opaque} opaque)` : ''}`,
    ...(already > 0 ? [`${already} already so`] : []),
    ...(assumed > 0 ? [`${assumed} taken as done`] : []),
    ...(failed > 0 ? [`${failed} failed`] : []),
    ...(doubt > 0 ? [`${doubt} in doubt`] : []),
    ...(left > 0 ? [`${left} not begun`] : []),
  ]
  const outcomeStyles = {
    done: ['done', paint.green],
    failed: ['failed', paint.red],
    stopped: ['stopped', paint.yellow],
    'in-doubt': ['in doubt', paint.red],
    open: ['not ended', paint.yellow],
  } as const
  const [outcome, colour] = outcomeStyles[report.run.outcome ?? 'open']
  const text = `${report.plan.name}: ${outcome}, ${parts.join(', ')}, ${duration(report.tookSeconds)}`
  return wrap(text, paint.columns, '  ').map((line, i) =>
    i === 0 ? line.replace(`: ${outcome}`, `: ${colour(outcome)}`) : line,
  )
}

/** Opaque steps have no check for being done, so they always count as changes. */
function opaqueDone({ plan, run }: RunReport): number {
  return plan.steps.filter(step => step.opaque === true && run.steps.get(step.id)?.how === 'changed').length
}

function failureBlock(
  step: Step,
  state: StepRun,
  failure: Failure,
  report: RunReport,
  paint: Paint,
): readonly string[] {
  const meaning = report.meaning?.(failure, step)
  const output = lastLines(failure)
  return [
    '',
    paint.red(`${state.state === 'in-doubt' ? 'in doubt' : 'failed'}: ${step.title} (${step.id})`),
    ...wrap(`  ${failureLine(failure)}`, paint.columns, '  '),
    ...failureDetail(failure).flatMap(line => wrap(`  ${line}`, paint.columns, '    ')),
    ...(output.length === 0
      ? []
      : [`  last ${count(output.length, 'line')}:`, ...output.map(line => paint.dim(`  | ${line}`))]),
    ...(meaning === undefined ? [] : wrap(`  usually means: ${meaning}`, paint.columns, '    ')),
  ]
}

function safety(report: RunReport, paint: Paint): readonly string[] {
  if (report.quorums === undefined)
    return ['', 'Is the cluster safe? The hosts could not be asked; `runbook status` asks again.', '']
  const groups = Object.entries(report.quorums)
  if (groups.length === 0) return ['']
  if (groups.every(([, margin]) => margin.members === 0))
    return ['', 'Is the cluster safe? No quorum exists yet.', '']
  const namesWhere = (predicate: (margin: Margin) => boolean): string =>
    groups.flatMap(([name, margin]) => (predicate(margin) ? [name] : [])).join(', ')
  const [lost, unknown] = [namesWhere(isLost), namesWhere(isUntold)]
  const verdict =
    lost !== ''
      ? paint.red(`NO, majority lost: ${lost}`)
      : unknown !== ''
        ? paint.yellow(`Nobody could tell of ${unknown}; \`runbook status\` asks again.`)
        : paint.green('yes, every group has its majority')
  const rows = table(groups.map(([name, margin]) => ['', name, `${share(margin)} up`, spareWords(margin)]))
  return ['', `Is the cluster safe? ${verdict}`, ...rows, '']
}
