import { getOrCompute } from './cached.ts'
import { canonicalJson } from './canonical.ts'
import { contradictsExpectedJson, checkHolds } from './check.ts'
import { type Effects, computeEffects, isPlaybookAction } from './effects.ts'
import { factKey, type Facts } from './fact.ts'
import { predictEffectOnCheck } from './influence.ts'
import { assumeChecks, assumeChecksInPlace } from './project.ts'
import { type Margin, computeMargins } from './quorum.ts'
import type { Check, HostName, Json, Plan, Step, StepId } from './step.ts'

/** The prediction of what a step will do. */
export interface StepForecast {
  readonly step: StepId
  /** 'run': the step is needed. 'hold': its goal is already met. 'depend': the outcome is known only at run time. */
  readonly will: 'run' | 'hold' | 'depend'
  /** If the outcome is known only at run time: earlier steps that may make this step unnecessary as a side effect. */
  readonly after?: readonly StepId[]
  /**
   * If the outcome is known only at run time: earlier steps that may make this step necessary, although it is not
   * needed now.
   */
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

/**
 * Predicts whether each step of a plan will run, by applying each step's expected result to the host facts in order.
 * Pure.
 * An unknown fact stays unknown until an earlier step determines it.
 */
export function forecastPlan(plan: Plan, facts: Facts): readonly StepForecast[] {
  const expectedFacts = new Map(facts)
  const guessedFactKeys = new Set<string>()
  const guess = (checks: readonly Check[]): void => {
    for (const key of checks.map(factKey)) if (!facts.has(key)) guessedFactKeys.add(key)
  }
  const activeSteps: Step[] = []
  const activeIds = new Set<StepId>()
  const influences = new EffectTracker()
  const pendingNotes = new PendingNoteTracker()
  return plan.steps.map(step => {
    const knownAfter = (step.knownAfter ?? []).filter(id => activeIds.has(id))
    if (knownAfter.length > 0) dropStaleLateAnswers(step, expectedFacts)
    const changedBy = influences.on(step, expectedFacts)
    const because = pendingNotes.against(step, expectedFacts)
    const { will: needed, decided } = combineForecasts(
      forecastStepFromGoal(step, expectedFacts, guessedFactKeys),
      forecastWhetherStepIsNeeded(step, expectedFacts, guessedFactKeys, influences),
    )
    const after = needed === 'run' ? findStepsThatMaySatisfyGoal(step, decided, activeSteps) : []
    const isUnsure = after.length > 0 || (needed === 'run' && step.given !== undefined && !step.onlyFor)
    const will = isUnsure || (needed === 'hold' && changedBy.length > 0) ? 'depend' : needed
    influences.add(step, will !== 'hold')
    if (will !== 'hold') {
      activeSteps.push(step)
      activeIds.add(step.id)
    }
    if (will !== 'hold') guess([...step.during, ...step.goal])
    const lowest = computeMargins(
      plan.quorums,
      will === 'hold' ? expectedFacts : assumeChecks(expectedFacts, step.during),
      guessedFactKeys,
    )
    if (will !== 'hold') assumeChecksInPlace(expectedFacts, step.goal)
    pendingNotes.add(step, will, expectedFacts)
    return {
      step: step.id,
      will,
      ...(after.length > 0 && { after }),
      ...(needed === 'hold' && changedBy.length > 0 && { changedBy }),
      ...(because.length > 0 && { because }),
      ...(will !== 'hold' && knownAfter.length > 0 && { knownAfter }),
      lowest,
      margins: computeMargins(plan.quorums, expectedFacts, guessedFactKeys),
    }
  })
}

/** Discards the answers to checks whose arguments are known only at run time. An answer of "does not exist" stays valid. */
function dropStaleLateAnswers({ goal, onlyFor = [] }: Step, expectedFacts: Map<string, Json>): void {
  const affected = [...onlyFor, ...goal.filter(check => expectedFacts.get(factKey(check)) !== null)]
  for (const check of affected) if (containsLateValue(check.args)) expectedFacts.delete(factKey(check))
}

function containsLateValue(value: Json | undefined): boolean {
  if (typeof value !== 'object' || value === null) return false
  return 'pick' in value || Object.values(value).some(containsLateValue)
}

/** Tracks how the steps that will run affect the checks of later user-defined steps. */
class EffectTracker {
  readonly #effects = new Map<HostName, Effects[]>()
  /**
   * For each fact: how many changes its host had seen when a step last verified that fact.
   * Only later changes can affect it.
   */
  readonly #settled = new Map<string, number>()

  /**
   * Updates the expected results of a step's checks for the changes of earlier steps.
   * Returns the steps whose effect on them is uncertain.
   */
  on(step: Step, expectedFacts: Map<string, Json>): readonly StepId[] {
    if (!isPlaybookAction(step)) return []
    const changedBy = new Set<StepId>()
    for (const check of step.goal) {
      const key = factKey(check)
      const effects = this.#effects.get(check.host) ?? []
      let possibleCauses: StepId[] = []
      for (const effect of effects.slice(this.#settled.get(key) ?? 0)) {
        const verdict = predictEffectOnCheck(effect, check, step)
        if (verdict === 'may') possibleCauses.push(effect.step.id)
        if (verdict !== 'makes' && verdict !== 'breaks') continue
        possibleCauses = []
        if (verdict === 'makes') assumeChecksInPlace(expectedFacts, [check])
        else if (checkHolds(check, expectedFacts)) expectedFacts.set(key, check.is === null ? {} : null)
      }
      for (const id of possibleCauses) changedBy.add(id)
    }
    return [...changedBy]
  }

  add(step: Step, isActive: boolean): void {
    for (const [host, effects] of isActive ? computeEffects(step) : [])
      getOrCompute(this.#effects, host, () => []).push(effects)
    // Treat the step's checks as passing from here on: they are verified when it finishes, even if it had nothing
    // to do.
    for (const check of step.goal)
      this.#settled.set(factKey(check), this.#effects.get(check.host)?.length ?? 0)
  }
}

/** Tracks which steps trigger later steps through `onChange`. */
class PendingNoteTracker {
  /** The triggering steps, keyed by the fact that reports the pending trigger. */
  readonly #by = new Map<string, StepId[]>()

  /** Returns the earlier steps that may trigger this step through `onChange`. */
  against({ goal }: Step, expectedFacts: Facts): readonly StepId[] {
    if (this.#by.size === 0) return []
    const missing = goal.filter(check => !checkHolds(check, expectedFacts))
    return [...new Set(missing.flatMap(check => this.#by.get(factKey(check)) ?? []))]
  }

  /** Records the triggers that a step sets: as certain if the step will run, and as unknown if it only may run. */
  add({ id, leaves = [] }: Step, will: StepForecast['will'], expectedFacts: Map<string, Json>): void {
    if (will === 'hold') return
    for (const check of leaves) {
      const key = factKey(check)
      this.#by.set(key, [...(this.#by.get(key) ?? []), id])
      if (will === 'run') assumeChecksInPlace(expectedFacts, [check])
      else if (!checkHolds(check, expectedFacts)) expectedFacts.delete(key)
    }
  }
}

/** Returns the earlier steps whose side effects may make this step unnecessary (see `Step.mayFollow`). */
function findStepsThatMaySatisfyGoal(
  { mayFollow }: Step,
  unmet: readonly Check[],
  activeSteps: readonly Step[],
): readonly StepId[] {
  if (mayFollow === undefined) return []
  const followingChecks = new Set(mayFollow.checks.map(checkKey))
  if (!unmet.every(check => followingChecks.has(checkKey(check)))) return []
  return activeSteps
    .filter(step => listAffectedHosts(step).some(host => mayFollow.hosts.includes(host)))
    .map(step => step.id)
}

function checkKey(check: Check): string {
  return `${factKey(check)} ${canonicalJson(check.is)}`
}

function listAffectedHosts({ host, run, goal }: Step): readonly HostName[] {
  return [host, ...run.flatMap(op => ('on' in op ? [op.on ?? host] : [])), ...goal.map(check => check.host)]
}

/** Predicts whether a step is needed, judging only by its `onlyFor` condition. */
function forecastWhetherStepIsNeeded(
  step: Step,
  expectedFacts: Map<string, Json>,
  guessedFactKeys: ReadonlySet<string>,
  influences: EffectTracker,
): StepForecast['will'] {
  if (step.onlyFor === undefined) return 'run'
  // `onlyFor` contains checks of user-defined steps, so evaluate it as if it were such a step.
  const conditionStep = { ...step, kind: 'step.', goal: step.onlyFor }
  const mayChange = influences.on(conditionStep, expectedFacts).length > 0
  const { will } = forecastStepFromGoal(conditionStep, expectedFacts, guessedFactKeys)
  return will === 'hold' && mayChange ? 'depend' : will
}

/** Combines two predictions. A step certainly runs only if its own checks and its `onlyFor` condition both require it. */
function combineForecasts(
  goalForecast: ReturnType<typeof forecastStepFromGoal>,
  needed: StepForecast['will'],
): ReturnType<typeof forecastStepFromGoal> {
  if (needed === 'run' || goalForecast.will === 'hold') return goalForecast
  return { ...goalForecast, will: needed }
}

/** Predicts whether a step will run, using only its own checks. `decided` lists the checks that are known to fail. */
function forecastStepFromGoal(
  step: Step,
  expectedFacts: Facts,
  guessedFactKeys: ReadonlySet<string>,
): { readonly will: StepForecast['will']; readonly decided: readonly Check[] } {
  const unmetChecks = step.goal.filter(check => !checkHolds(check, expectedFacts))
  const decided = unmetChecks.filter(check => {
    const key = factKey(check)
    return guessedFactKeys.has(key)
      ? contradictsExpectedJson(check.is, expectedFacts.get(key))
      : expectedFacts.has(key)
  })
  if (step.goal.length === 0) return { will: step.barrier ? 'hold' : 'run', decided }
  return { will: unmetChecks.length === 0 ? 'hold' : decided.length > 0 ? 'run' : 'depend', decided }
}
