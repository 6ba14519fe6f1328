import { isAssertOrShow } from '../plan/actionKinds.ts'
import { classifyAsCreateUpdateOrDelete } from '../plan/action.ts'
import { isPlaybookAction } from '../plan/effects.ts'
import { estimateStepDuration } from '../plan/pace.ts'
import { cannotBeUndone } from '../plan/reversible.ts'
import { rateRisk } from '../plan/risk.ts'
import type { Risk, Step } from '../plan/step.ts'
import { listFileChanges } from './fileChange.ts'
import { countSequentialRounds, groupSteps, listKeysOfMergedLines, type StepGroup } from './groupSteps.ts'
import { formatMinutes } from './layout.ts'
import { describeRunCondition, listPendingSteps } from './overview.ts'
import type { PlanReport } from './planReport.ts'
import { findStepForecast, formatStepNumbers, getStepNumber, getStepPosition } from './stepLookup.ts'

/** One line of a printed plan, which covers a group of similar steps. */
export interface OutlineEntry extends StepGroup {
  /** The steps' numbers, such as '7' or '7-9'. */
  readonly numbers: string
  /** Symbol before a step's title: '+' runs, '~' edits a file or is risky, '-' removes something, '?' runs only if needed. */
  readonly marker: '+' | '~' | '-' | '?'
  readonly risk: Risk
  /** Remarks such as 'one by one', 'cannot be undone' or 'only if still needed after step 5'. */
  readonly remarks: readonly string[]
  /** Estimated duration, such as '3 min' or '2 x 3 min'. Empty if the steps take under 30 seconds. */
  readonly duration: string
  /** Heading printed above the steps of a rolling update. Set only on the first entry of that update. */
  readonly rolling?: string
}

export interface PlanOutline {
  readonly changes: readonly OutlineEntry[]
  readonly checks: readonly OutlineEntry[]
}

const outlineCache = new WeakMap<PlanReport, PlanOutline>()

export function getPlanOutline(report: PlanReport): PlanOutline {
  const { unseen: couldNotSeeCluster } = report
  if (couldNotSeeCluster) return { changes: [], checks: [] }
  return outlineCache.getOrInsertComputed(report, () => {
    const { changes, checks } = getLines(report)
    return { changes: buildOutlineEntries(report, changes), checks: buildOutlineEntries(report, checks) }
  })
}

const lineCache = new WeakMap<PlanReport, Record<keyof PlanOutline, readonly StepGroup[]>>()

function getLines(report: PlanReport) {
  return lineCache.getOrInsertComputed(report, () => ({
    changes: groupIntoLines(report, listPendingChanges(report)),
    checks: groupIntoLines(report, listPendingSteps(report).filter(isCheck)),
  }))
}

/** Numbers the steps in the order in which the plan prints them: first the changes, then the checks. */
export function withStepNumbers(report: PlanReport): PlanReport {
  const lines = getLines(report)
  const numbered = [...lines.changes, ...lines.checks].flatMap(({ steps }) => steps.map(({ id }) => id))
  const numberedReport = { ...report, numbered }
  lineCache.set(numberedReport, lines)
  return numberedReport
}

/** Numbers the steps in the order in which they run, for a checklist or script that performs one step at a time. */
export function withSequentialNumbers(report: PlanReport): PlanReport {
  return { ...report, numbered: listPendingSteps(report).map(({ id }) => id) }
}

/**
 * Lists a plan's changes for display. Many steps that apply the same action to different volumes, stacks or services are merged
 * into one line.
 */
export function listChangesWithBulkActionsMerged(report: PlanReport): readonly OutlineEntry[] {
  const { changes: unmerged } = getPlanOutline(report)
  const steps = listPendingChanges(report)
  const hasBulkActions = unmerged.length > 0 && listKeysOfMergedLines(steps).length > 0
  return hasBulkActions
    ? buildOutlineEntries(report, groupIntoLines(report, steps, { mergesBulkActions: true }))
    : unmerged
}

export function listPendingChanges(report: PlanReport): readonly Step[] {
  return listPendingSteps(report).filter(step => !isCheck(step))
}

/** True if the step only waits or verifies, and changes nothing. */
export function isCheck(step: Step): boolean {
  if (isAssertOrShow(step)) return true
  const mayBeCheck = step.risk === 'none' && (!isPlaybookAction(step) || step.kind === 'step.waitFor')
  return mayBeCheck && step.run.every(op => 'await' in op)
}

const STEP_NUMBERS = /steps? \d+(?:(?:, | and | to )\d+)*/g

function groupIntoLines(report: PlanReport, steps: readonly Step[], { mergesBulkActions = false } = {}) {
  const distinguish = (step: Step): string => {
    // Steps are grouped only if they have the same run condition, such as 'only if step 5 runs'. Ignore the step numbers
    // in the condition, because they differ from host to host.
    const condition = describeRunCondition(report, step).replaceAll(STEP_NUMBERS, '')
    return JSON.stringify([getForecast(report, step), step.opaque, step.undo === undefined, condition])
  }
  return groupSteps(report.plan, steps, distinguish, mergesBulkActions)
}

function buildOutlineEntries(report: PlanReport, groups: readonly StepGroup[]): readonly OutlineEntry[] {
  const { plan } = report
  const turns = groups.map(group => countSequentialRounds(plan, group))
  // Detect a rolling update: the steps of one group are interleaved with the steps of the next group.
  const alternatesWithNext = groups.map((group, i) => {
    const next = groups[i + 1]
    if (next === undefined || group.spansResources || (turns[i] ?? 1) === 1 || turns[i] !== turns[i + 1])
      return false
    return getStepPosition(plan, next.steps[0].id) < getStepPosition(plan, group.steps.at(-1)?.id ?? '')
  })
  return groups.map((group, i) => {
    const [groupTurns = 1, isFirstOfRolling] = [turns[i], alternatesWithNext[i] && !alternatesWithNext[i - 1]]
    const isRolling = alternatesWithNext[i] === true || alternatesWithNext[i - 1] === true
    const pace = describePace(group.steps.length, groupTurns)
    const lastStep = groups[alternatesWithNext.indexOf(false, i)]?.steps.at(-1) ?? group.steps[0]
    const range = [group.steps[0], lastStep].map(({ id }) => getStepNumber(report, id)).join(' to ')
    return {
      ...group,
      numbers: formatStepNumbers(report, group.steps),
      marker: chooseStepSymbol(report, group.steps),
      risk: rateRisk(group.steps[0], report.describer),
      remarks: [...(groupTurns > 1 && !isRolling ? [pace] : []), ...listStepCaveats(report, group.steps)],
      duration: formatDurationIfLong(report, group.steps[0], groupTurns),
      ...(isFirstOfRolling && { rolling: `Steps ${range} run on the hosts ${pace}` }),
    }
  })
}

function getForecast({ forecasts }: PlanReport, { id }: Step): string {
  return findStepForecast(forecasts, id)?.will ?? 'depend'
}

function describePace(steps: number, turns: number): string {
  return steps === turns ? 'one by one' : `in ${turns} batches`
}

export function removesSomething({ describer, facts }: PlanReport, step: Step): boolean {
  return describer?.isRemoval(step) === true || classifyAsCreateUpdateOrDelete(step, facts) === 'delete'
}

function chooseStepSymbol(report: PlanReport, [step]: StepGroup['steps']): OutlineEntry['marker'] {
  if (getForecast(report, step) === 'depend') return '?'
  if (removesSomething(report, step)) return '-'
  const editsFile = listFileChanges(step, report.present ?? new Map()).some(
    file => !file.isNew && file.diff !== '',
  )
  return editsFile || rateRisk(step, report.describer) !== 'none' ? '~' : '+'
}

function listStepCaveats(report: PlanReport, [step, ...others]: StepGroup['steps']): readonly string[] {
  const condition = describeRunCondition(report, step, others)
  const isUnexplained = condition === '' && getForecast(report, step) === 'depend' && !isAssertOrShow(step)
  return [
    ...(condition === '' ? [] : [condition]),
    ...(isUnexplained ? ['only if needed; not known until the run'] : []),
    ...(step.cleanup?.part === 'always' ? ['always: also after a failure or Ctrl-C'] : []),
    ...(step.opaque && step.cleanup?.part !== 'rescue' ? ['runs every time'] : []),
    ...(rateRisk(step, report.describer) === 'interrupts' ? ['interrupts'] : []),
    ...(step.risk === 'irreversible'
      ? [cannotBeUndone(step) ? 'cannot be undone' : 'marked irreversible']
      : []),
  ]
}

function formatDurationIfLong({ paces: measuredDurations }: PlanReport, step: Step, rounds: number): string {
  const seconds = estimateStepDuration(step, measuredDurations).p50Seconds
  if (seconds * rounds < 30) return ''
  return rounds > 1 && seconds >= 60
    ? `${rounds} x ${formatMinutes(seconds)}`
    : formatMinutes(seconds * rounds)
}
