import { isAssertOrShow } from '../plan/actionKinds.ts'
import { isObject } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { stripHandlerBookkeeping, PENDING_MARKERS_FACT } from '../plan/markers.ts'
import { listMissingHosts } from '../plan/only.ts'
import { quote } from '../plan/quote.ts'
import { isMajorityLost, type Margin, computeQuorumMargins } from '../plan/quorum.ts'
import { summarizeRehearsal } from '../plan/rehearsed.ts'
import { cannotBeUndone } from '../plan/reversible.ts'
import type { Op, Step, StepId } from '../plan/step.ts'
import type { StepForecast } from '../plan/forecast.ts'
import { rateRisk } from '../plan/risk.ts'
import { listQuorumNames, nameQuorums } from '../plan/quorumNames.ts'
import {
  estimateCriticalPath,
  type DurationEstimate,
  estimateTotalDurationOfSteps,
  type CriticalStep,
  withoutWork,
} from './estimate.ts'
import { summarizePath } from './criticalPath.ts'
import { formatMinutes, pluralize } from './layout.ts'
import type { PlanReport } from './planReport.ts'
import { nameQuorum } from './quorumText.ts'
import { findStepForecast, getStepNumber, getStepPosition } from './stepLookup.ts'
import { compareSeverity, groupBy } from './lists.ts'
import { escapeToOneLine } from '../plan/visible.ts'

export interface RiskRow {
  readonly step: Step
  readonly number: number
  readonly severity: 'error' | 'warning' | 'note'
  readonly reason: string
  readonly guard: string
}

/** One row of the table that shows, for each cluster, how many members are up during a step and after it. */
export interface TimelineRow {
  readonly label: string
  readonly low: { readonly [quorum: string]: Margin }
  readonly after: { readonly [quorum: string]: Margin }
}

/** The critical path is shown only for plans estimated to take at least this long. */
const CRITICAL_PATH_MIN_SECONDS = 300
/** A list with more step numbers than this is shortened to a range, such as 'steps 5 to 12'. */
const MAX_LISTED_STEPS = 3

/** Returns the steps that will or may run: all steps except those whose work is already done on the hosts. */
export function listPendingSteps({
  plan,
  forecasts,
}: Pick<PlanReport, 'plan' | 'forecasts'>): readonly Step[] {
  const satisfiedIds = new Set(forecasts.filter(({ will }) => will === 'hold').map(({ step }) => step))
  return plan.steps.filter(step => !satisfiedIds.has(step.id))
}

export function formatNoChangesOrRefusal({ findings }: PlanReport): string {
  const errorCodes = findings.flatMap(({ finding }) => (finding.severity === 'error' ? finding.code : []))
  return errorCodes.length === 0 ? 'no changes' : `refused (${[...new Set(errorCodes)].join(', ')})`
}

export function countStepsWithHistory(report: PlanReport): number {
  return listPendingSteps(report).filter(step => Object.hasOwn(report.paces ?? {}, step.kind)).length
}

export function estimatePlanDuration(report: PlanReport): DurationEstimate {
  return estimateTotalDurationOfSteps(listStepsToSchedule(report), report.paces)
}

export function getPlanCriticalPath(report: PlanReport): readonly CriticalStep[] {
  return estimateCriticalPath(listStepsToSchedule(report), report.paces)
}

export function describeCriticalPathAndEstimateSource(report: PlanReport): string {
  const path = getPlanCriticalPath(report)
  const isLong = path.length > 1 && estimatePlanDuration(report).p50Seconds >= CRITICAL_PATH_MIN_SECONDS
  const measuredCount = countStepsWithHistory(report)
  const pathSentence = `Critical path: ${pluralize(path.length, 'step')}, mostly ${summarizePath(path, formatMinutes)}.`
  const historySentence = `The time of ${pluralize(measuredCount, 'step')} is estimated from earlier runs here.`
  return [...(isLong ? [pathSentence] : []), ...(measuredCount > 0 ? [historySentence] : [])].join(' ')
}

function listStepsToSchedule(report: PlanReport): readonly Step[] {
  const pending = new Set(listPendingSteps(report))
  return report.plan.steps.map(step => (pending.has(step) ? step : withoutWork(step)))
}

export function formatStepDependencies(
  { plan }: PlanReport,
  { needs }: Step,
  idQuote = '',
  escapeTitle = (title: string) => title,
): string {
  const names = needs.map(id => {
    const dependency = plan.steps[getStepPosition(plan, id) - 1]
    return dependency?.barrier ? escapeTitle(dependency.title) : `${idQuote}${id}${idQuote}`
  })
  return names.join(', ')
}

/** Explains when a conditional step runs, such as 'only if still needed after step 5'. Returns '' for other steps. */
export function describeRunCondition(report: PlanReport, step: Step, siblings: readonly Step[] = []): string {
  const { loop, given, cleanup } = step
  const onlyIf = given ? `, if ${given.condition}` : ''
  const times = loop && escapeToOneLine(`for each item of ${loop.over}, at most ${loop.maxItems}`)
  if (cleanup?.part === 'rescue')
    return `rescue: only after a failure or Ctrl-C${times ? `, ${times}` : ''}${onlyIf}${cleanup.continues ? '; the run then goes on' : ''}`
  if (times) return times + onlyIf
  const forecast = mergeStepForecasts(report, [step, ...siblings])
  const { will, after, changedBy: invalidatingSteps, because: triggeringSteps, knownAfter } = forecast
  const decidingStepsText = knownAfter === undefined ? '' : formatStepList(report, knownAfter)
  if (step.given !== undefined && will !== 'hold' && will !== 'run')
    return `only if ${step.given.condition}${decidingStepsText === '' ? '' : `, known after ${decidingStepsText}`}`
  const triggerRunId = will === 'hold' ? undefined : findIdOfRunThatLeftHandlerPending(step, report.facts)
  if (triggerRunId !== undefined)
    return `pending since ${triggerRunId === '' ? 'an earlier run' : `run ${triggerRunId}`}`
  if (triggeringSteps !== undefined) {
    // Draining a host from the load balancer is routine, so it gets a shorter note than other triggered steps.
    if (step.kind !== 'steps.drain')
      return explainWhichStepsTriggerThisStep(report, triggeringSteps, will === 'run')
    return will === 'run' ? '' : `only if ${formatStepList(report, triggeringSteps)} runs`
  }
  // An assertion changes nothing, so a note such as "only if still needed" does not apply.
  if (isAssertOrShow(step)) return ''
  if (after !== undefined) return `only if still needed after ${formatStepList(report, after)}`
  if (will === 'depend' && decidingStepsText !== '') return `only if needed, known after ${decidingStepsText}`
  if (invalidatingSteps === undefined) return ''
  return `only if needed again after ${formatStepList(report, invalidatingSteps)}`
}

function mergeStepForecasts({ forecasts }: PlanReport, steps: readonly Step[]): Partial<StepForecast> {
  const [first = {}, ...others] = steps.map(
    ({ id }) => findStepForecast(forecasts, id) ?? {},
  ) as readonly Partial<StepForecast>[]
  if (others.length === 0) return first
  const unionOf = (key: 'after' | 'changedBy' | 'because' | 'knownAfter'): Partial<StepForecast> =>
    first[key] === undefined
      ? {}
      : { [key]: [...new Set([first, ...others].flatMap(forecast => forecast[key] ?? []))] }
  return {
    ...first,
    ...unionOf('after'),
    ...unionOf('changedBy'),
    ...unionOf('because'),
    ...unionOf('knownAfter'),
  }
}

function explainWhichStepsTriggerThisStep(
  report: PlanReport,
  triggeringStepIds: readonly StepId[],
  willCertainlyRun: boolean,
): string {
  const verb = triggeringStepIds.length === 1 ? 'changes' : 'change'
  if (!willCertainlyRun) return `only if ${formatStepList(report, triggeringStepIds)} ${verb} something`
  const titles = triggeringStepIds.map(id => {
    const triggeringStep = report.plan.steps[getStepPosition(report.plan, id) - 1]
    return triggeringStep?.title.replace(` on ${triggeringStep.host}`, '')
  })
  const [title, ...others] = new Set(titles)
  const steps = formatStepList(report, triggeringStepIds)
  return title === undefined || others.length > 0
    ? `because ${steps} ${verb} something`
    : `because of ${steps}, "${title}"`
}

/**
 * Returns the id of an earlier run that triggered this `onChange` step but never executed it. Returns '' if the id is unknown,
 * and undefined if there is no such run.
 */
function findIdOfRunThatLeftHandlerPending({ goal, run: ops }: Step, facts: Facts): string | undefined {
  if (ops.every(onlyWritesOrClearsMarkers)) return undefined
  const markerChecks = goal.filter(({ fact }) => fact === PENDING_MARKERS_FACT)
  const answers = markerChecks.map(check => facts.get(factKey(check)))
  const runIds = answers.flatMap(runByMarker => (isObject(runByMarker) ? Object.values(runByMarker) : []))
  const [oldestRunId] = runIds.map(String).sort()
  return oldestRunId
}

const onlyWritesOrClearsMarkers = (op: Op) => 'exec' in op && stripHandlerBookkeeping(op.exec) === undefined

/** Formats step numbers as 'step 5', 'steps 5 and 7' or 'steps 5 to 12'. */
function formatStepList(report: PlanReport, ids: readonly StepId[]): string {
  // Leave checks out of a range such as 'steps 5 to 12'. They are numbered last, so the range would cover unrelated steps.
  const changes = ids.filter(id =>
    report.plan.steps[getStepPosition(report.plan, id) - 1]?.run.some(op => !('await' in op)),
  )
  const listed = ids.length > MAX_LISTED_STEPS && changes.length > 0 ? changes : ids
  const numbers = listed.map(id => getStepNumber(report, id)).sort((a, b) => a - b)
  const last = numbers.at(-1) ?? ''
  if (numbers.length > MAX_LISTED_STEPS) return `steps ${numbers[0] ?? ''} to ${last}`
  if (numbers.length > 1) return `steps ${numbers.slice(0, -1).join(', ')} and ${last}`
  return `${numbers.length === 1 ? 'step' : 'steps'} ${last}`
}

export function describeSatisfiedSteps({ plan }: PlanReport): string {
  const stepCount = plan.steps.length
  const skippedCount = plan.without?.left.length ?? 0
  if (stepCount + skippedCount === 0) return 'the plan has no steps'
  if (skippedCount === 0)
    return stepCount === 1 ? 'the one step is already done' : `all ${stepCount} steps are already done`
  const excludedHosts = listMissingHosts(plan)
  return `${stepCount} steps are already done, ${skippedCount} skipped${excludedHosts.length === 0 ? '' : ` (excluded: ${excludedHosts.join(', ')})`}`
}

export function describeOmittedStepCounts(report: PlanReport): string {
  const { plan, unseen: couldNotSeeCluster } = report
  const pending = listPendingSteps(report)
  if (pending.length === 0 || couldNotSeeCluster) return ''
  const doneCount = countStepsAlreadyDone(plan.steps, new Set(pending))
  const { left: skippedSteps = [] } = plan.without ?? {}
  const excludedHosts = listMissingHosts(plan).join(', ')
  const parts: string[] = []
  if (doneCount > 0) parts.push(pluralize(doneCount, 'step is already done', 'steps are already done'))
  if (skippedSteps.length > 0 && excludedHosts !== '')
    parts.push(`${skippedSteps.length} skipped (excluded: ${excludedHosts})`)
  return parts.length === 0 ? '' : `${parts.join(', ')}.`
}

function countStepsAlreadyDone(steps: readonly Step[], stepsToRun: ReadonlySet<Step>): number {
  const sideEffectsOfRun = [...stepsToRun].flatMap(({ afterwards: sideEffects = [] }) => sideEffects)
  const factsThatRunWillChange = new Set(sideEffectsOfRun.map(factKey))
  const skippedSteps = steps.filter(step => !step.barrier && !stepsToRun.has(step))
  // Do not count fallback steps as "already done". They are skipped only because we expect an earlier step to do their work.
  const skippedSinceAnotherStepWillDoIt = skippedSteps.filter(
    ({ goal }) => goal.length > 0 && goal.every(check => factsThatRunWillChange.has(factKey(check))),
  )
  return skippedSteps.length - skippedSinceAnotherStepWillDoIt.length
}

export function countQueriedHosts({ plan }: PlanReport): number {
  return Object.keys(plan.hosts).length - (plan.without?.hosts.length ?? 0)
}

export function buildRiskRows(report: PlanReport): readonly RiskRow[] {
  return listPendingSteps(report)
    .flatMap((step): RiskRow[] => {
      const row = { step, number: getStepNumber(report, step.id), guard: describeSafeguard(step) }
      const undo = step.undo === undefined || cannotBeUndone(step) ? 'cannot be undone' : 'can be undone'
      if (step.risk === 'irreversible')
        return [{ ...row, severity: 'error', reason: `irreversible, ${undo}` }]
      const quorumRisk = describeStepRiskToQuorum(report, step)
      if (rateRisk(step, report.describer) === 'interrupts') {
        const reason = ['interrupts', quorumRisk, undo].filter(Boolean).join(', ')
        return [{ ...row, severity: 'warning', reason }]
      }
      if (quorumRisk !== undefined) return [{ ...row, severity: 'warning', reason: quorumRisk }]
      return step.opaque
        ? [
            {
              ...row,
              severity: 'note',
              reason: 'has no check for whether it is needed, so it runs every time',
              guard: 'none',
            },
          ]
        : []
    })
    .sort((a, b) => compareSeverity(a, b) || a.number - b.number)
}

function describeSafeguard({ requires, goal }: Step): string {
  if (requires.length === 0) return goal.length === 0 ? 'none' : 'its result is checked afterwards'
  return `begins only after ${pluralize(requires.length, 'precondition has', 'preconditions have')} passed`
}

function describeStepRiskToQuorum(report: PlanReport, step: Step): string | undefined {
  const stepIndex = getStepPosition(report.plan, step.id) - 1
  const quorumsBeforeStep = forecastQuorumMarginsBeforeStep(report, stepIndex)
  const quorumsAtWorstMoment = report.forecasts[stepIndex]?.lowest ?? {}
  for (const [name, during] of Object.entries(quorumsAtWorstMoment)) {
    if (!usesUpFailureTolerance(quorumsBeforeStep[name], during)) continue
    if (during.spare === 0)
      return `${nameQuorums([name])}: no further member may fail (${during.up}/${during.members} up)`
    return `${nameQuorums([name])}: the ${nameQuorum(during)} ${isMajorityLost(during) ? 'is' : 'may be'} lost`
  }
  return undefined
}

function forecastQuorumMarginsBeforeStep({ plan, forecasts, facts }: PlanReport, stepIndex: number) {
  const afterPreviousStep = forecasts[stepIndex - 1]?.margins
  return afterPreviousStep ?? computeQuorumMargins(plan.quorums, facts)
}

function usesUpFailureTolerance(beforeStep: Margin | undefined, duringStep: Margin): boolean {
  const didClusterExist = beforeStep !== undefined && beforeStep.members > 0
  return didClusterExist && duringStep.spare < beforeStep.spare && duringStep.spare <= 0
}

/** Builds the table of quorum states: one row for the current state, then one row for each step that changes a quorum. */
export function buildQuorumTimeline(report: PlanReport): readonly TimelineRow[] {
  const names = report.plan.quorums.map(quorum => quorum.name)
  if (names.length === 0) return []
  let before = computeQuorumMargins(report.plan.quorums, report.facts)
  const rows: TimelineRow[] = [{ label: 'now', low: before, after: before }]
  for (const forecast of report.forecasts) {
    const changesQuorum = names.some(
      name =>
        haveDifferentCounts(before[name], forecast.margins[name]) ||
        haveDifferentCounts(forecast.margins[name], forecast.lowest[name]),
    )
    const number = getStepNumber(report, forecast.step)
    const label = number === 0 ? forecast.step : `${number} ${forecast.step}`
    if (changesQuorum && forecast.will !== 'hold')
      rows.push({ label, low: forecast.lowest, after: forecast.margins })
    before = forecast.margins
  }
  return rows
}

/** Lists the timeline's columns. Quorums whose counts are the same in every row share a column. */
export function listTimelineColumns(
  rows: readonly TimelineRow[],
): readonly { name: string; heading: string }[] {
  const getCounts = (name: string) => JSON.stringify(rows.map(({ low, after }) => [low[name], after[name]]))
  const alike = groupBy(Object.keys(rows[0]?.after ?? {}), getCounts)
  return alike.flatMap(names => listQuorumNames(names).map(heading => ({ name: names[0], heading })))
}

function haveDifferentCounts(a: Margin | undefined, b: Margin | undefined): boolean {
  return a?.up !== b?.up || a?.members !== b?.members
}

export function describePlanSource(report: PlanReport): string {
  const rehearsed = report.rehearsed === undefined ? '' : `; ${summarizeRehearsal(report.rehearsed)}`
  return `${describeOnlySelection(report)}${describeHostDataSource(report)}${rehearsed}`
}

export function describeOnlySelection({ plan: { only } }: PlanReport): string {
  return only === undefined ? '' : `--only ${quote(only.chosen.join(','))}, `
}

function describeHostDataSource(report: PlanReport): string {
  const hosts = countQueriedHosts(report)
  if (report.level === 'offline')
    return `offline plan, which assumes ${report.after === undefined ? 'fresh hosts' : `that ${report.after} was applied`}`
  if (report.level === 'snapshot')
    return `offline plan from a snapshot${report.seenAt === undefined ? '' : ` of ${report.seenAt}`}`
  return `live plan: ${hosts === 1 ? '1 host was' : `${hosts} hosts were`} queried`
}
