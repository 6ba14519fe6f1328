import { canonicalJson } from '../plan/canonical.ts'
import { mapValues } from '../plan/collections.ts'
import type { Plan, StepId } from '../plan/step.ts'
import type { Simulation } from './simulation.ts'
import type { SimulatedRun } from './simulateRun.ts'
import { withListedItems } from '../plan/listedItems.ts'

/** The outcome of a simulated run with an injected fault, after resuming. */
export type CaseOutcome =
  | { readonly kind: 'recovered' }
  /** The run finished, but the hosts ended up in a different state than after a fault-free run. */
  | { readonly kind: 'diverged'; readonly where: string }
  /** The run stopped at a step that, by design, asks the operator when its outcome is unknown. */
  | { readonly kind: 'needs-operator' }
  /** The run got stuck and resuming did not help. */
  | { readonly kind: 'stuck'; readonly step: StepId; readonly why: string }

export function classifySimulatedRunOutcome(
  approved: Plan,
  expectedState: string,
  result: SimulatedRun,
): CaseOutcome {
  const plan = withListedItems(approved, result.run.lists)
  if (result.run.outcome === 'done') {
    const actualState = serializeSimulationWithoutJobsAndTimestamps(result.simulation)
    // A `rescue` step runs only after a failure, so its changes are missing from the fault-free run. If such a step ran, a
    // different final state is expected.
    const wasRescued = plan.steps.some(
      ({ id, cleanup }) => cleanup?.part === 'rescue' && result.run.steps.get(id)?.touched,
    )
    return wasRescued || actualState === expectedState
      ? { kind: 'recovered' }
      : { kind: 'diverged', where: describeFirstDifference(expectedState, actualState) }
  }
  const { step, why } = findWhereAndWhyRunStopped(result)
  const asksWhenInDoubt = plan.steps.find(({ id }) => id === step)?.inDoubt === 'ask'
  return asksWhenInDoubt && result.run.steps.get(step)?.state === 'in-doubt'
    ? { kind: 'needs-operator' }
    : { kind: 'stuck', step, why }
}

export function findWhereAndWhyRunStopped({ run, events }: SimulatedRun): {
  readonly step: StepId
  readonly why: string
} {
  for (const [step, { failure }] of run.steps) if (failure) return { step, why: canonicalJson(failure) }
  const lastEvent = events.at(-1)
  const [blockedStep] = lastEvent?.kind === 'run-ended' ? (lastEvent.held ?? []) : []
  if (blockedStep)
    return {
      step: blockedStep.step,
      why: `the step was not run, because the quorum ${blockedStep.quorum} would have only ${blockedStep.up} of its ${blockedStep.members} members running`,
    }
  return {
    step: '',
    why: `the run ended with the outcome '${run.outcome ?? 'unknown'}', but recorded no reason`,
  }
}

export function serializeSimulationWithoutJobsAndTimestamps(simulation: Simulation): string {
  const hosts = mapValues(simulation.hosts, host => ({ ...host, jobs: {} }))
  return canonicalJson(stripTimestamps({ hosts, shared: simulation.shared }))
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

function describeFirstDifference(expected: string, actual: string): string {
  let index = 0
  while (index < expected.length && expected[index] === actual[index]) index += 1
  const excerpt = (text: string): string => text.slice(Math.max(0, index - 80), index + 120)
  return `…${excerpt(expected)}… became …${excerpt(actual)}…`
}
