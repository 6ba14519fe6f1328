import { canonicalJson } from '../plan/canonical.ts'
import type { Plan, StepId } from '../plan/step.ts'
import type { Estate } from './estate.ts'
import type { SimulatedRun } from './play.ts'

/** The outcome of a simulated run with an injected fault, after resuming. */
export type CaseOutcome =
  | { readonly came: 'through' }
  /** The run finished, but the hosts ended up in a different state than after a fault-free run. */
  | { readonly came: 'elsewhere'; readonly where: string }
  /** The run stopped at a step that, by design, asks the operator when its outcome is unknown. */
  | { readonly came: 'to doubt' }
  /** The run got stuck and resuming did not help. */
  | { readonly came: 'nowhere'; readonly step: StepId; readonly why: string }

/** @param expected the normalized state of the hosts after a fault-free run */
export function classifyOutcome(plan: Plan, expected: string, end: SimulatedRun): CaseOutcome {
  if (end.run.outcome === 'done') {
    const actual = normalizeEstate(end.estate)
    return actual === expected
      ? { came: 'through' }
      : { came: 'elsewhere', where: describeFirstDifference(expected, actual) }
  }
  const { step, why } = findStoppingPoint(end)
  const asksWhenInDoubt = plan.steps.find(({ id }) => id === step)?.inDoubt === 'ask'
  return asksWhenInDoubt && end.run.steps.get(step)?.state === 'in-doubt'
    ? { came: 'to doubt' }
    : { came: 'nowhere', step, why }
}

export function findStoppingPoint({ run, events }: SimulatedRun): {
  readonly step: StepId
  readonly why: string
} {
  for (const [step, { failure }] of run.steps) if (failure) return { step, why: canonicalJson(failure) }
  const last = events.at(-1)
  const [held] = last?.kind === 'run-ended' ? (last.held ?? []) : []
  if (held)
    return {
      step: held.step,
      why: `the step was not run, because it would leave only ${held.up} of ${held.members} members of ${held.quorum} up`,
    }
  return {
    step: '',
    why: `the run ended with the outcome '${run.outcome ?? 'unknown'}', but recorded no reason`,
  }
}

/** Serializes the simulated state for comparison, without timestamps and job records. */
export function normalizeEstate(estate: Estate): string {
  const hosts = Object.fromEntries(
    Object.entries(estate.hosts).map(([name, host]) => [name, { ...host, jobs: {} }]),
  )
  return canonicalJson(stripTimestamps({ hosts, shared: estate.shared }))
}

function stripTimestamps(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(stripTimestamps)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !key.endsWith('Ms'))
      .map(([key, member]) => [key, stripTimestamps(member)]),
  )
}

function describeFirstDifference(a: string, b: string): string {
  let at = 0
  while (at < a.length && a[at] === b[at]) at += 1
  return `…${a.slice(Math.max(0, at - 80), at + 120)}… became …${b.slice(Math.max(0, at - 80), at + 120)}…`
}
