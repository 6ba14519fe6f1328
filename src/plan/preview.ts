import { canonical } from './canonical.ts'
import { contradicts, holds } from './check.ts'
import { type Effects, effectsOf, isOwn } from './effects.ts'
import { factKey, type Facts } from './fact.ts'
import { influence } from './influence.ts'
import { project, projectInto } from './project.ts'
import { type Margin, margins } from './quorum.ts'
import type { Check, HostName, Json, Plan, Step, StepId } from './step.ts'

/** What a step will do, as far as can be told before anything runs. */
export interface Outlook {
  readonly step: StepId
  /** 'depend': some of its goal could not be seen and no earlier step decides it, or it may come true `after` others. */
  readonly will: 'run' | 'hold' | 'depend'
  /** Only of 'depend': what is missing now may come true by itself when these steps have run, and then this one is not needed. */
  readonly after?: readonly StepId[]
  /** Only of 'depend': all of its goal holds now, and may not any more when these steps have run. */
  readonly changedBy?: readonly StepId[]
  /** It is due because of what these steps change (`Step.leaves`). Of 'depend': only if one of them changes something. */
  readonly because?: readonly StepId[]
  /** Something that it uses is known only when these have run. */
  readonly knownAfter?: readonly StepId[]
  /** Every quorum while the step runs. */
  readonly lowest: { readonly [quorum: string]: Margin }
  /** Every quorum after the step. */
  readonly margins: { readonly [quorum: string]: Margin }
}

/**
 * The dry-run: folds the goals over the facts. Pure; needs no host; right on a bare estate too.
 * What could not be seen stays unknown except where an earlier step decides it.
 */
export function preview(plan: Plan, facts: Facts): readonly Outlook[] {
  const expected = new Map(facts)
  const guessed = new Set<string>()
  const guess = (checks: readonly Check[]): void => {
    for (const key of checks.map(factKey)) if (!facts.has(key)) guessed.add(key)
  }
  const moving: Step[] = []
  const movingIds = new Set<StepId>()
  const influences = new Influences()
  const leavings = new Leavings()
  return plan.steps.map(step => {
    const knownAfter = (step.knownAfter ?? []).filter(id => movingIds.has(id))
    if (knownAfter.length > 0) forgetLate(step, expected)
    const changedBy = influences.on(step, expected)
    const because = leavings.against(step, expected)
    const { will: needed, decided } = lesser(
      outlook(step, expected, guessed),
      spared(step, expected, guessed, influences),
    )
    const after = needed === 'run' ? causes(step, decided, moving) : []
    const isUnsure = after.length > 0 || (needed === 'run' && step.given !== undefined && !step.onlyFor)
    const will = isUnsure || (needed === 'hold' && changedBy.length > 0) ? 'depend' : needed
    influences.add(step, will !== 'hold')
    if (will !== 'hold') {
      moving.push(step)
      movingIds.add(step.id)
    }
    if (will !== 'hold') guess([...step.during, ...step.goal])
    const lowest = margins(plan.quorums, will === 'hold' ? expected : project(expected, step.during), guessed)
    if (will !== 'hold') projectInto(expected, step.goal)
    leavings.add(step, will, expected)
    return {
      step: step.id,
      will,
      ...(after.length > 0 && { after }),
      ...(needed === 'hold' && changedBy.length > 0 && { changedBy }),
      ...(because.length > 0 && { because }),
      ...(will !== 'hold' && knownAfter.length > 0 && { knownAfter }),
      lowest,
      margins: margins(plan.quorums, expected, guessed),
    }
  })
}

/** What was said of a value that will be another one says nothing. Where there is nothing at all to bring about, the value does not matter. */
function forgetLate({ goal, onlyFor = [] }: Step, expected: Map<string, Json>): void {
  const open = [...onlyFor, ...goal.filter(check => expected.get(factKey(check)) !== null)]
  for (const check of open) if (hasLate(check.args)) expected.delete(factKey(check))
}

function hasLate(value: Json | undefined): boolean {
  if (typeof value !== 'object' || value === null) return false
  return 'pick' in value || Object.values(value).some(hasLate)
}

/** What the steps that run do to the answers of later own steps, whose questions may be about anything. */
class Influences {
  readonly #effects = new Map<HostName, Effects[]>()
  /** By question: how many effects its host had seen when a step last brought its answer about. */
  readonly #settled = new Map<string, number>()

  /** Corrects what is expected of the step's questions, and names the steps that may change an answer that holds. */
  on(step: Step, expected: Map<string, Json>): readonly StepId[] {
    if (!isOwn(step)) return []
    const by = new Set<StepId>()
    for (const check of step.goal) {
      const key = factKey(check)
      const effects = this.#effects.get(check.host) ?? []
      let may: StepId[] = []
      for (const one of effects.slice(this.#settled.get(key) ?? 0)) {
        const does = influence(one, check, step)
        if (does === 'may') may.push(one.step.id)
        if (does !== 'makes' && does !== 'breaks') continue
        may = []
        if (does === 'makes') projectInto(expected, [check])
        else if (holds(check, expected)) expected.set(key, check.is === null ? {} : null)
      }
      for (const id of may) by.add(id)
    }
    return [...by]
  }

  add(step: Step, moves: boolean): void {
    for (const [host, effects] of moves ? effectsOf(step) : []) {
      const before = this.#effects.get(host)
      if (before) before.push(effects)
      else this.#effects.set(host, [effects])
    }
    // Its goal is checked when it is done, also where it did nothing.
    for (const check of step.goal)
      this.#settled.set(factKey(check), this.#effects.get(check.host)?.length ?? 0)
  }
}

/** What steps leave for later ones to settle. */
class Leavings {
  /** By question. */
  readonly #by = new Map<string, StepId[]>()

  /** The steps that leave what is missing of this one's goal, or may. */
  against({ goal }: Step, expected: Facts): readonly StepId[] {
    if (this.#by.size === 0) return []
    const missing = goal.filter(check => !holds(check, expected))
    return [...new Set(missing.flatMap(check => this.#by.get(factKey(check)) ?? []))]
  }

  /** What a step leaves is so if it runs. If it may run, nobody knows, unless it was so before. */
  add({ id, leaves = [] }: Step, will: Outlook['will'], expected: Map<string, Json>): void {
    if (will === 'hold') return
    for (const check of leaves) {
      const key = factKey(check)
      this.#by.set(key, [...(this.#by.get(key) ?? []), id])
      if (will === 'run') projectInto(expected, [check])
      else if (!holds(check, expected)) expected.delete(key)
    }
  }
}

/** The earlier steps that may make what is missing of this one's goal come true on their way, by its own word (`mayFollow`). */
function causes({ mayFollow }: Step, missing: readonly Check[], moving: readonly Step[]): readonly StepId[] {
  if (mayFollow === undefined) return []
  const may = new Set(mayFollow.checks.map(words))
  if (!missing.every(check => may.has(words(check)))) return []
  return moving.filter(one => places(one).some(host => mayFollow.hosts.includes(host))).map(one => one.id)
}

function words(check: Check): string {
  return `${factKey(check)} ${canonical(check.is)}`
}

/** Where a step does something, or brings something about. */
function places({ host, run, goal }: Step): readonly HostName[] {
  return [host, ...run.flatMap(op => ('on' in op ? [op.on ?? host] : [])), ...goal.map(check => check.host)]
}

/** Whether one of the things is missing that a step is for. */
function spared(
  step: Step,
  expected: Map<string, Json>,
  guessed: ReadonlySet<string>,
  influences: Influences,
): Outlook['will'] {
  if (step.onlyFor === undefined) return 'run'
  // They are goals of the playbook's own steps.
  const wanted = { ...step, kind: 'step.', goal: step.onlyFor }
  const mayChange = influences.on(wanted, expected).length > 0
  const { will } = outlook(wanted, expected, guessed)
  return will === 'hold' && mayChange ? 'depend' : will
}

/** A step runs for certain only where it is also needed for certain. */
function lesser(own: ReturnType<typeof outlook>, needed: Outlook['will']): ReturnType<typeof outlook> {
  if (needed === 'run' || own.will === 'hold') return own
  return { ...own, will: needed }
}

/** What is known to be missing of a step's goal; 'depend' where it could not be seen. */
function outlook(
  step: Step,
  expected: Facts,
  guessed: ReadonlySet<string>,
): { readonly will: Outlook['will']; readonly decided: readonly Check[] } {
  const missing = step.goal.filter(check => !holds(check, expected))
  const decided = missing.filter(check => {
    const key = factKey(check)
    return guessed.has(key) ? contradicts(check.is, expected.get(key)) : expected.has(key)
  })
  if (step.goal.length === 0) return { will: step.barrier ? 'hold' : 'run', decided }
  return { will: missing.length === 0 ? 'hold' : decided.length > 0 ? 'run' : 'depend', decided }
}
