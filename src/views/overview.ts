import { type ChangeType, classifyChange } from '../plan/action.ts'
import { isObject } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { stripNoteHandling, OWED_FACT } from '../plan/owed.ts'
import { listMissingHosts } from '../plan/only.ts'
import { quote } from '../plan/quote.ts'
import { isMajorityLost, type Margin, computeMargins } from '../plan/quorum.ts'
import { summarizeRehearsal } from '../plan/rehearsed.ts'
import type { HostName, Step, StepId } from '../plan/step.ts'
import type { StepForecast } from '../plan/preview.ts'
import {
  estimateCriticalPath,
  type DurationEstimate,
  estimateDuration,
  type CriticalStep,
} from './estimate.ts'
import { summarizePath } from './criticalPath.ts'
import { formatMinutes, pluralize } from './layout.ts'
import { findStepForecast, getStepPosition } from './stepLookup.ts'
import type { PlanReport } from './text.ts'

/** A risky step with the reason for the risk and the safeguard against it. */
export interface RiskRow {
  readonly step: Step
  /** Position in execution order, starting at 1. */
  readonly number: number
  readonly severity: 'error' | 'warning' | 'note'
  readonly why: string
  readonly guard: string
}

/** Member counts of all quorums during (`low`) and after one step. */
export interface TimelineRow {
  readonly label: string
  readonly low: { readonly [quorum: string]: Margin }
  readonly after: { readonly [quorum: string]: Margin }
}

/** The critical path is shown only for plans estimated to take at least this long. */
const CRITICAL_PATH_MIN_SECONDS = 300
/** Longer lists of steps are shown as a range from first to last. */
const MAX_LISTED_STEPS = 3

/** Returns the steps that will or may run, in order. */
export function listPendingSteps(report: PlanReport): readonly Step[] {
  const held = new Set(
    report.outlooks.filter(outlook => outlook.will === 'hold').map(outlook => outlook.step),
  )
  return report.plan.steps.filter(step => !held.has(step.id))
}

/** Returns the headline for a plan without pending steps. A plan with errors is reported as refused, not as unchanged. */
export function describeIdlePlan({ findings }: PlanReport): string {
  const refused = findings
    .filter(({ finding }) => finding.severity === 'error')
    .map(({ finding }) => finding.code)
  return refused.length === 0 ? 'no changes' : `refused (${[...new Set(refused)].join(', ')})`
}

/** Counts the pending steps whose time estimate is based on earlier runs. */
export function countStepsWithHistory(report: PlanReport): number {
  return listPendingSteps(report).filter(step => Object.hasOwn(report.paces ?? {}, step.kind)).length
}

export function estimatePlanDuration(report: PlanReport): DurationEstimate {
  return estimateDuration(listStepsToSchedule(report), report.paces)
}

export function getPlanCriticalPath(report: PlanReport): readonly CriticalStep[] {
  return estimateCriticalPath(listStepsToSchedule(report), report.paces)
}

/** Names the steps that take most of the time, and says how much of the estimate comes from earlier runs. */
export function describeCriticalPath(report: PlanReport): string {
  const path = getPlanCriticalPath(report)
  const isLong = path.length > 1 && estimatePlanDuration(report).p50Seconds >= CRITICAL_PATH_MIN_SECONDS
  const measured = countStepsWithHistory(report)
  return [
    ...(isLong
      ? [`Critical path: ${pluralize(path.length, 'step')}, mostly ${summarizePath(path, formatMinutes)}.`]
      : []),
    ...(measured > 0
      ? [`The time of ${pluralize(measured, 'step')} is estimated from earlier runs here.`]
      : []),
  ].join(' ')
}

function listStepsToSchedule(report: PlanReport): readonly Step[] {
  const pending = new Set(listPendingSteps(report))
  return report.plan.steps.filter(step => pending.has(step) || step.barrier)
}

/** Lists a step's dependencies. Ordinary steps appear by id, barriers by title. */
export function formatDependencies(
  { plan }: PlanReport,
  { needs }: Step,
  formatId: (id: string) => string,
  formatTitle: (title: string) => string,
): string {
  return needs
    .map(id => {
      const dependency = plan.steps[getStepPosition(plan, id) - 1]
      return dependency?.barrier ? formatTitle(dependency.title) : formatId(id)
    })
    .join(', ')
}

export function countActions(report: PlanReport): { readonly [action in ChangeType]: number } {
  const total = { create: 0, update: 0, delete: 0 }
  for (const step of listPendingSteps(report)) total[classifyChange(step, report.facts)] += 1
  return total
}

/** Counts the pending steps that always run because they have no check for being done. */
export function countOpaqueSteps(report: PlanReport): number {
  return listPendingSteps(report).filter(step => step.opaque === true).length
}

/** Counts the conditional steps, which run only if they are still needed when their turn comes. */
export function countIfNeededSteps(report: PlanReport): number {
  return report.outlooks.filter(outlook => outlook.after !== undefined).length
}

/**
 * Explains when or why a step runs, such as 'only if still needed after steps 5 and 7' or 'because step 5 changes X'.
 * Returns '' for an unconditional step.
 * @param grouped other steps that are displayed together with this one
 */
export function describeRunCondition(report: PlanReport, step: Step, grouped: readonly Step[] = []): string {
  const { will, after, changedBy, because, knownAfter } = mergeStepForecasts(report, [step, ...grouped])
  const sourceSteps = knownAfter === undefined ? '' : formatStepList(report, knownAfter)
  if (step.given !== undefined && will !== 'hold' && will !== 'run')
    return `only if ${step.given.condition}${sourceSteps === '' ? '' : `, known after ${sourceSteps}`}`
  const since = will === 'hold' ? undefined : findRunThatDeferred(step, report.facts)
  if (since !== undefined) return since === '' ? 'owed since an earlier run' : `owed since run ${since}`
  if (because !== undefined) {
    // Returning a drained host to its load balancer needs no explanation.
    if (step.kind !== 'steps.drain') return describeTriggeringSteps(report, because, will === 'run')
    return will === 'run' ? '' : `only if ${formatStepList(report, because)} runs`
  }
  if (after !== undefined) return `only if still needed after ${formatStepList(report, after)}`
  if (will === 'depend' && sourceSteps !== '') return `only if it does not hold after ${sourceSteps}`
  return changedBy === undefined
    ? ''
    : `only if it no longer holds after ${formatStepList(report, changedBy)}`
}

/**
 * Merges the forecasts of a group of steps: takes the first forecast, and adds the earlier steps that any other
 * one depends on.
 */
function mergeStepForecasts({ outlooks }: PlanReport, steps: readonly Step[]): Partial<StepForecast> {
  const [first = {}, ...more] = steps.map(
    ({ id }) => findStepForecast(outlooks, id) ?? {},
  ) as readonly Partial<StepForecast>[]
  if (more.length === 0) return first
  const merge = (key: 'after' | 'changedBy' | 'because' | 'knownAfter'): Partial<StepForecast> =>
    first[key] === undefined
      ? {}
      : { [key]: [...new Set([first, ...more].flatMap(outlook => outlook[key] ?? []))] }
  return { ...first, ...merge('after'), ...merge('changedBy'), ...merge('because'), ...merge('knownAfter') }
}

function describeTriggeringSteps(report: PlanReport, causes: readonly StepId[], isSure: boolean): string {
  const change = causes.length === 1 ? 'changes' : 'change'
  if (!isSure) return `only if ${formatStepList(report, causes)} ${change} something`
  const titles = causes.map(id => {
    const cause = report.plan.steps[getStepPosition(report.plan, id) - 1]
    return cause?.title.replace(` on ${cause.host}`, '')
  })
  const [title = 'something', ...others] = new Set(titles)
  const subject = others.length > 0 ? 'something' : title
  return `because ${formatStepList(report, causes)} ${change} ${subject}`
}

/** Returns the id of the run that left this step pending: '' if the id is unknown, undefined if no run did. */
function findRunThatDeferred({ goal, run }: Step, facts: Facts): string | undefined {
  if (run.every(op => 'exec' in op && stripNoteHandling(op.exec) === undefined)) return undefined
  const notes = goal.flatMap(check => {
    const value = check.fact === OWED_FACT ? facts.get(factKey(check)) : undefined
    return isObject(value) ? Object.values(value) : []
  })
  return notes.length === 0 ? undefined : notes.map(String).sort()[0]
}

/** Formats step numbers as 'step 5', 'steps 5 and 7' or 'steps 5 to 12'. */
function formatStepList({ plan }: PlanReport, ids: readonly StepId[]): string {
  const numbers = ids
    .map(id => getStepPosition(plan, id))
    .sort((a, b) => a - b)
    .map(String)
  const last = numbers.at(-1) ?? ''
  const [first = ''] = numbers
  const named =
    numbers.length > MAX_LISTED_STEPS
      ? `${first} to ${last}`
      : numbers.length > 1
        ? `${numbers.slice(0, -1).join(', ')} and ${last}`
        : last
  return `${numbers.length === 1 ? 'step' : 'steps'} ${named}`
}

/** Summarises a plan without pending steps, including steps skipped because hosts were excluded. */
export function describeSatisfiedSteps({ plan }: PlanReport): string {
  const hold = plan.steps.length
  const undone = plan.without?.left.length ?? 0
  if (undone === 0) return hold === 1 ? 'the one step already holds' : `all ${hold} steps already hold`
  const lost = listMissingHosts(plan)
  return `${hold} steps already hold, ${undone} left undone${lost.length === 0 ? '' : ` without ${lost.join(', ')}`}`
}

/** Counts the steps that a plan with changes does not list. Returns '' if there are none. */
export function describeOtherSteps(report: PlanReport): string {
  const { steps, without } = report.plan
  const pending = listPendingSteps(report).length
  const holding = steps.filter(step => !step.barrier).length - pending
  const missing = listMissingHosts(report.plan)
  const parts = [
    ...(holding > 0 ? [holding === 1 ? '1 step already holds' : `${holding} steps already hold`] : []),
    ...(without?.left.length && missing.length > 0
      ? [`${without.left.length} left undone without ${missing.join(', ')}`]
      : []),
  ]
  return pending === 0 || parts.length === 0 ? '' : `${parts.join(', ')}.`
}

export function countQueriedHosts({ plan }: PlanReport): number {
  return Object.keys(plan.hosts).length - (plan.without?.hosts.length ?? 0)
}

export function getStepNumber(report: PlanReport, step: Step): number {
  return getStepPosition(report.plan, step.id)
}

/** Lists the risky steps, most severe first. */
export function buildRiskRows(report: PlanReport): readonly RiskRow[] {
  const rank = { error: 0, warning: 1, note: 2 }
  return listPendingSteps(report)
    .flatMap((step): RiskRow[] => {
      const number = getStepNumber(report, step)
      const undo = step.undo === undefined ? 'nothing undoes it' : 'can be undone'
      const guard =
        step.requires.length === 0
          ? step.goal.length === 0
            ? 'none'
            : 'goal is checked afterwards'
          : `begins only after ${step.requires.length === 1 ? 'its condition' : `${step.requires.length} conditions`} held`
      if (step.risk === 'irreversible')
        return [{ step, number, severity: 'error', why: `irreversible, ${undo}`, guard }]
      const low = describeQuorumRisk(report, step)
      if (step.risk === 'interrupts')
        return [
          {
            step,
            number,
            severity: 'warning',
            why: `interrupts${low === undefined ? '' : `, ${low}`}, ${undo}`,
            guard,
          },
        ]
      if (low !== undefined) return [{ step, number, severity: 'warning', why: low, guard }]
      if (step.opaque === true)
        return [{ step, number, severity: 'note', why: 'opaque: runs every time', guard: 'none' }]
      return []
    })
    .sort((a, b) => rank[a.severity] - rank[b.severity] || a.number - b.number)
}

/** Describes how a step reduces a quorum to no spare members or below its majority, if it does. */
function describeQuorumRisk(report: PlanReport, step: Step): string | undefined {
  const at = getStepNumber(report, step) - 1
  const outlook = report.outlooks[at]
  const before = report.outlooks[at - 1]?.margins ?? computeMargins(report.plan.quorums, report.facts)
  for (const [name, low] of Object.entries(outlook?.lowest ?? {})) {
    const was = before[name]
    if (was === undefined || was.members === 0 || low.spare >= was.spare || low.spare > 0) continue
    return low.spare < 0
      ? `${name} ${isMajorityLost(low) ? 'loses' : 'may lose'} its majority`
      : `${name} has no spare member (${low.up}/${low.members})`
  }
  return undefined
}

/** Returns a row for the current state and one per step that changes a quorum. Empty if the plan has no quorums. */
export function buildQuorumTimeline(report: PlanReport): readonly TimelineRow[] {
  const names = report.plan.quorums.map(quorum => quorum.name)
  if (names.length === 0) return []
  let before = computeMargins(report.plan.quorums, report.facts)
  const rows: TimelineRow[] = [{ label: 'now', low: before, after: before }]
  for (const outlook of report.outlooks) {
    const hasMoved = names.some(
      name =>
        haveDifferentCounts(before[name], outlook.margins[name]) ||
        haveDifferentCounts(outlook.margins[name], outlook.lowest[name]),
    )
    if (hasMoved && outlook.will !== 'hold') rows.push(buildTimelineRow(report, outlook))
    before = outlook.margins
  }
  return rows
}

function buildTimelineRow(report: PlanReport, outlook: StepForecast): TimelineRow {
  const number = getStepPosition(report.plan, outlook.step)
  return {
    label: number === 0 ? outlook.step : `${number} ${outlook.step}`,
    low: outlook.lowest,
    after: outlook.margins,
  }
}

function haveDifferentCounts(a: Margin | undefined, b: Margin | undefined): boolean {
  return a?.up !== b?.up || a?.members !== b?.members
}

/** Keeps the plan's host order and omits hosts without pending steps. */
export function groupPendingStepsByHost(report: PlanReport): ReadonlyMap<HostName, readonly Step[]> {
  const byHost = new Map(Object.keys(report.plan.hosts).map((host): [HostName, Step[]] => [host, []]))
  for (const step of listPendingSteps(report)) byHost.get(step.host)?.push(step)
  return new Map([...byHost].filter(([, steps]) => steps.length > 0))
}

/** Describes where the host data came from (live, snapshot or offline) and any rehearsal result. */
export function describePlanSource(report: PlanReport): string {
  const rehearsed = report.rehearsed === undefined ? '' : `; ${summarizeRehearsal(report.rehearsed)}`
  return `${formatOnlyFlag(report)}${describeHostDataSource(report)}${rehearsed}`
}

/** Returns a prefix such as '--only w1,Release, ' for a partial plan, else ''. */
export function formatOnlyFlag({ plan: { only } }: PlanReport): string {
  return only === undefined ? '' : `--only ${quote(only.chosen.join(','))}, `
}

function describeHostDataSource(report: PlanReport): string {
  const hosts = countQueriedHosts(report)
  if (report.level === 'offline')
    return `offline plan: no host was asked; it assumes ${report.after === undefined ? 'bare hosts' : `that ${report.after} was applied`}`
  if (report.level === 'snapshot')
    return `offline plan from a snapshot${report.seenAt === undefined ? '' : ` of ${report.seenAt}`}`
  return `live plan: ${hosts === 1 ? '1 host was' : `${hosts} hosts were`} asked`
}
