import { cacheByPair } from './cached.ts'
import { canonicalJson } from './canonical.ts'
import { contradictsExpectedJson, checkHolds } from './check.ts'
import { EffectLog } from './effectLog.ts'
import { computeEffects, isPlaybookAction } from './effects.ts'
import { factKey, type Facts } from './fact.ts'
import { createEffectForecaster, findCheckedFile } from './influence.ts'
import { factsAfterChecksPass, updateFactsAsIfChecksPass } from './assumeChecks.ts'
import { listAffectedHosts } from './order.ts'
import { type Margin, computeQuorumMargins } from './quorum.ts'
import type { Check, HostName, Json, Plan, Step, StepId } from './step.ts'

export interface StepForecast {
  readonly step: StepId
  /** 'run': the step is needed. 'hold': the step has nothing to do. 'depend': whether it is needed is known only at run time. */
  readonly will: 'run' | 'hold' | 'depend'
  /** Earlier steps that may do this step's work as a side effect, in which case this step is skipped. */
  readonly after?: readonly StepId[]
  /** Earlier steps whose changes may make this step necessary, although it has nothing to do at present. */
  readonly changedBy?: readonly StepId[]
  /** Earlier steps whose changes trigger this step through `onChange`. */
  readonly because?: readonly StepId[]
  /** Steps that must run before a value that this step uses is known. */
  readonly knownAfter?: readonly StepId[]
  /** For each quorum: how many members are up, and how many more may fail, while the step runs. */
  readonly lowest: { readonly [quorum: string]: Margin }
  /** For each quorum: how many members are up, and how many more may fail, after the step. */
  readonly margins: { readonly [quorum: string]: Margin }
}

export const BE_SKIPPED = 'hold'
const BE_DECIDED_AT_RUN_TIME = 'depend'
const NOT_THERE = null

/**
 * Forecasts which steps will run, by applying each step's expected result to a copy of the hosts' state, in order.
 * Cached, because one command needs the same forecast for its guards, its file diffs and its summary.
 */
export const forecastPlan = cacheByPair(forecastSteps)

/** Lists the steps that will or may run: all but those whose work is done already. */
export function listStepsThatMayRun(plan: Plan, facts: Facts): readonly Step[] {
  const forecasts = forecastPlan(plan, facts)
  return plan.steps.filter((_, i) => forecasts[i]?.will !== BE_SKIPPED)
}

function forecastSteps(plan: Plan, facts: Facts): readonly StepForecast[] {
  const expectedFacts = new Map(facts)
  const partlyKnownKeys = new Set<string>()
  const markAsPartlyKnown = (checks: readonly Check[]): void => {
    for (const key of checks.map(factKey)) if (!facts.has(key)) partlyKnownKeys.add(key)
  }
  const activeSteps: Step[] = []
  const activeIds = new Set<StepId>()
  const effectTracker = new EffectTracker()
  const triggerTracker = new TriggerTracker()
  const countMargins = (at: Facts) => computeQuorumMargins(plan.quorums, at, partlyKnownKeys)
  let margins = countMargins(facts)
  const activeGroups = new Set<string>()
  return plan.steps.map((step): StepForecast => {
    // A rescue runs only after a failure, so no later step can count on its effects.
    if (step.cleanup?.part === 'rescue') {
      const will = activeGroups.has(step.cleanup.group) ? BE_DECIDED_AT_RUN_TIME : BE_SKIPPED
      return { step: step.id, will, lowest: margins, margins }
    }
    const knownAfter = (step.knownAfter ?? []).filter(id => activeIds.has(id))
    if (knownAfter.length > 0) dropForecastsThatDependOnRuntimeValues(step, expectedFacts)
    const changedBy = effectTracker.applyEarlierEffects(step, expectedFacts)
    const because = triggerTracker.listTriggeringSteps(step, expectedFacts)
    const { will: byGoal, failingChecks } = forecastIfStepHasWork(step, expectedFacts, partlyKnownKeys)
    const byCondition = forecastBySkipConditions(step, expectedFacts, partlyKnownKeys, effectTracker)
    const needed = byCondition === 'run' || byGoal === BE_SKIPPED ? byGoal : byCondition
    const after = needed === 'run' ? findStepsThatMayFixChecks(step, failingChecks, activeSteps) : []
    const mayBeLeftOut = (step.given !== undefined && !step.onlyFor) || step.loop !== undefined
    const isUnsure = after.length > 0 || (needed === 'run' && mayBeLeftOut)
    const will = isUnsure || (needed === BE_SKIPPED && changedBy.length > 0) ? BE_DECIDED_AT_RUN_TIME : needed
    effectTracker.add(step, will !== BE_SKIPPED)
    let lowest = margins
    if (will !== BE_SKIPPED) {
      activeSteps.push(step)
      activeIds.add(step.id)
      for (const group of step.within ?? []) activeGroups.add(group)
      markAsPartlyKnown([...step.during, ...step.goal])
      lowest = countMargins(factsAfterChecksPass(expectedFacts, step.during))
      updateFactsAsIfChecksPass(expectedFacts, [...step.goal, ...(step.afterwards ?? [])])
      triggerTracker.add(step, will, expectedFacts)
      margins = countMargins(expectedFacts)
    }
    return {
      step: step.id,
      will,
      ...(after.length > 0 && { after }),
      ...(needed === BE_SKIPPED && changedBy.length > 0 && { changedBy }),
      ...(because.length > 0 && { because }),
      ...(will !== BE_SKIPPED && knownAfter.length > 0 && { knownAfter }),
      lowest,
      margins,
    }
  })
}

/**
 * Marks checks as unpredictable if their arguments are known only at run time. A check of something that does not exist yet stays
 * predictable, because it fails with any arguments.
 */
function dropForecastsThatDependOnRuntimeValues(step: Step, expectedFacts: Map<string, Json>): void {
  const failsWhateverTheValue = (check: Check): boolean => expectedFacts.get(factKey(check)) === NOT_THERE
  const { onlyFor: skipConditions = [], goal } = step
  const openChecks = [...skipConditions, ...goal.filter(check => !failsWhateverTheValue(check))]
  for (const check of openChecks) if (containsRuntimeValue(check.args)) expectedFacts.delete(factKey(check))
}

function containsRuntimeValue(value: Json | undefined): boolean {
  if (typeof value !== 'object' || value === null) return false
  const isReferenceToHostFact = 'pick' in value
  return isReferenceToHostFact || Object.values(value).some(containsRuntimeValue)
}

/** Tracks how the steps that will run affect the checks of later user-defined steps. */
class EffectTracker {
  readonly #effectsByHost = new Map<HostName, EffectLog>()
  /**
   * For each host query: the index of the first change that can still affect the answer. Earlier changes do not matter, because a
   * step has verified the answer since then.
   */
  readonly #changeCountWhenVerified = new Map<string, number>()

  /**
   * Predicts how earlier steps affect this step's checks, and writes the results to `expectedFacts`. Returns the earlier steps
   * whose effect cannot be predicted.
   */
  applyEarlierEffects(step: Step, expectedFacts: Map<string, Json>): readonly StepId[] {
    if (!isPlaybookAction(step)) return []
    const changedBy = new Set<StepId>()
    for (const check of step.goal) {
      const key = factKey(check)
      const start = this.#changeCountWhenVerified.get(key) ?? 0
      const effects = this.#effectsByHost.get(check.host)?.listFrom(start, findCheckedFile(check, step)) ?? []
      const forecastEffect = createEffectForecaster(check, step)
      let possibleCauses: StepId[] = []
      for (const effect of effects) {
        const verdict = forecastEffect(effect)
        if (verdict === 'may') possibleCauses.push(effect.step.id)
        if (verdict !== 'makes' && verdict !== 'breaks') continue
        possibleCauses = []
        if (verdict === 'makes') updateFactsAsIfChecksPass(expectedFacts, [check])
        else if (checkHolds(check, expectedFacts)) expectedFacts.set(key, check.is === null ? {} : null)
      }
      for (const id of possibleCauses) changedBy.add(id)
    }
    return [...changedBy]
  }

  add(step: Step, isActive: boolean): void {
    for (const [host, effects] of isActive ? computeEffects(step) : [])
      this.#effectsByHost.getOrInsertComputed(host, () => new EffectLog()).add(effects)
    // After this step, its checks are known to pass. So later steps with the same checks can ignore all changes made so far.
    for (const check of step.goal)
      this.#changeCountWhenVerified.set(factKey(check), this.#effectsByHost.get(check.host)?.length ?? 0)
  }
}

class TriggerTracker {
  readonly #triggeringStepsByFact = new Map<string, StepId[]>()

  listTriggeringSteps({ goal }: Step, expectedFacts: Facts): readonly StepId[] {
    if (this.#triggeringStepsByFact.size === 0) return []
    const missing = goal.filter(check => !checkHolds(check, expectedFacts))
    return [...new Set(missing.flatMap(check => this.#triggeringStepsByFact.get(factKey(check)) ?? []))]
  }

  /**
   * Notes in `expectedFacts` that this step will trigger its `onChange` handlers.
   * If the step itself might not run, it is unknown whether they are triggered.
   */
  add({ id, leaves = [] }: Step, will: StepForecast['will'], expectedFacts: Map<string, Json>): void {
    for (const check of leaves) {
      const key = factKey(check)
      this.#triggeringStepsByFact.set(key, [...(this.#triggeringStepsByFact.get(key) ?? []), id])
      if (will === 'run') updateFactsAsIfChecksPass(expectedFacts, [check])
      else if (!checkHolds(check, expectedFacts)) expectedFacts.delete(key)
    }
  }
}

function findStepsThatMayFixChecks(
  { mayFollow: sideEffects }: Step,
  failingChecks: readonly Check[],
  earlierSteps: readonly Step[],
): readonly StepId[] {
  if (sideEffects === undefined) return []
  const fixableChecks = new Set(sideEffects.checks.map(checkKey))
  if (!failingChecks.every(check => fixableChecks.has(checkKey(check)))) return []
  return earlierSteps
    .filter(step => listAffectedHosts(step).some(host => sideEffects.hosts.includes(host)))
    .map(step => step.id)
}

function checkKey(check: Check): string {
  return `${factKey(check)} ${canonicalJson(check.is)}`
}

function forecastBySkipConditions(
  step: Step,
  expectedFacts: Map<string, Json>,
  partlyKnownKeys: ReadonlySet<string>,
  effectTracker: EffectTracker,
): StepForecast['will'] {
  const { onlyFor: skipConditions } = step
  if (skipConditions === undefined) return 'run'
  // Skip conditions work like `goal` checks: if they pass, the step does nothing. So predict them with the same code.
  const withConditionsAsGoal: Step = { ...step, kind: 'step.command', goal: skipConditions }
  const stepsWithUnknownEffect = effectTracker.applyEarlierEffects(withConditionsAsGoal, expectedFacts)
  const { will } = forecastIfStepHasWork(withConditionsAsGoal, expectedFacts, partlyKnownKeys)
  return will === BE_SKIPPED && stepsWithUnknownEffect.length > 0 ? BE_DECIDED_AT_RUN_TIME : will
}

/** Predicts whether a step has anything to do, and lists its checks that are known to fail. */
function forecastIfStepHasWork(
  step: Step,
  expectedFacts: Facts,
  partlyKnownKeys: ReadonlySet<string>,
): { readonly will: StepForecast['will']; readonly failingChecks: readonly Check[] } {
  const hasNoGoalToCheck = step.goal.length === 0
  const onlyOrdersOtherSteps = step.barrier
  if (hasNoGoalToCheck) return { will: onlyOrdersOtherSteps ? BE_SKIPPED : 'run', failingChecks: [] }
  const failingOrUnknown = step.goal.filter(check => !checkHolds(check, expectedFacts))
  if (failingOrUnknown.length === 0) return { will: BE_SKIPPED, failingChecks: [] }
  const failingChecks = failingOrUnknown.filter(check => !lacksAnswer(check, expectedFacts, partlyKnownKeys))
  return { will: failingChecks.length > 0 ? 'run' : BE_DECIDED_AT_RUN_TIME, failingChecks }
}

function lacksAnswer(unmetCheck: Check, facts: Facts, partlyKnownKeys: ReadonlySet<string>): boolean {
  const key = factKey(unmetCheck)
  if (!partlyKnownKeys.has(key)) return !facts.has(key)
  const doesKnownPartDecide = contradictsExpectedJson(unmetCheck.is, facts.get(key))
  return !doesKnownPartDecide
}
