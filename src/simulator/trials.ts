import { listPlanQueries } from '../plan/refs.ts'
import type { Plan } from '../plan/step.ts'
import type { SimulatorOptions } from './connect.ts'
import {
  type CaseOutcome,
  findWhereAndWhyRunStopped,
  classifySimulatedRunOutcome,
  serializeSimulationWithoutJobsAndTimestamps,
} from './outcomes.ts'
import type { Fault } from './faults.ts'
import type { TimeoutFault } from './timeouts.ts'
import { findSecretLeaks } from './leaks.ts'
import { type SimulatedRun, simulateFromCheckpoint, type SimulationSetup } from './simulateRun.ts'
import { hashIdleState, type Checkpoint, createSimulationCheckpoint } from './checkpoints.ts'

/** The faults of one test case. The first fault hits the initial run, and the second hits the resume. */
export type FaultCase = readonly (Fault | TimeoutFault)[]

export interface FaultCaseRunner {
  readonly faultFreeRun: SimulatedRun
  /** Simulates a run with the given faults, starting at the last checkpoint before the first fault. */
  readonly simulate: (
    faults: FaultCase,
  ) => Promise<{ readonly end: CaseOutcome; readonly leaks: readonly string[] }>
}

interface KnownOutcome {
  readonly end: CaseOutcome
  /** All secrets that the simulated run had used by the time it ended. */
  readonly secrets: ReadonlySet<string>
}

/** Above this number of checkpoints, every second checkpoint is dropped to limit memory use. */
const MAX_CHECKPOINTS = 256

/** The plan fails in the simulator even without a fault. */
export class UndisturbedRunError extends Error {}

/** Runs the plan without faults and records checkpoints for the fault cases. Throws if that run fails. */
export async function createFaultCaseRunner(
  plan: Plan,
  setup: SimulationSetup,
  options: SimulatorOptions,
): Promise<FaultCaseRunner> {
  const refs = listPlanQueries(plan)
  let checkpoints: Checkpoint[] = []
  const faultFreeHashes: string[] = []
  const faultFreeRun = await simulateFromCheckpoint(plan, setup, options, [], {
    atRest(state, { calls }) {
      const { knowledge: cache } = state
      if (cache) checkpoints.push(createSimulationCheckpoint({ ...state, knowledge: cache }, calls, refs))
      if (checkpoints.length > MAX_CHECKPOINTS) checkpoints = checkpoints.filter((_, i) => i % 2 === 0)
      faultFreeHashes.push(hashIdleState(plan, state))
      return false
    },
  })
  if (faultFreeRun.run.outcome !== 'done') {
    const { step, why } = findWhereAndWhyRunStopped(faultFreeRun)
    throw new UndisturbedRunError(
      `the undisturbed run ended ${String(faultFreeRun.run.outcome)} at ${step}: ${why}`,
    )
  }
  const expectedState = serializeSimulationWithoutJobsAndTimestamps(faultFreeRun.simulation)
  const recovered: KnownOutcome = { end: { kind: 'recovered' }, secrets: faultFreeRun.secrets }
  const outcomes = new Map(faultFreeHashes.map(stateHash => [stateHash, recovered]))
  return {
    faultFreeRun,
    async simulate(faults) {
      const at = faults[0]?.at ?? 0
      const from = checkpoints.findLast(checkpoint => checkpoint.calls <= at)
      const visited: { readonly stateHash: string; readonly part: number }[] = []
      const found: { known?: KnownOutcome } = {}
      const result = await simulateFromCheckpoint(plan, setup, {}, faults, {
        ...(from && { from }),
        atRest(state, { areAllFaultsInjected, part }) {
          if (!areAllFaultsInjected) return false
          const stateHash = hashIdleState(plan, state)
          const known = outcomes.get(stateHash)
          // Reuse the outcome of an earlier test case that reached the same state.
          // Do not reuse a failure while this case can still resume, because the resume might succeed.
          if (known && (hasRunFinished(known.end) || part === faults.length)) {
            found.known = known
            return true
          }
          visited.push({ stateHash, part })
          return false
        },
      })
      const { known } = found
      const end = known?.end ?? classifySimulatedRunOutcome(plan, expectedState, result)
      const secrets = new Set([...result.secrets, ...(known?.secrets ?? [])])
      for (const { stateHash, part } of visited)
        if (part === result.part) outcomes.set(stateHash, { end, secrets })
      // Parts of this run were reused from earlier test cases. A secret from one part could leak in another, so check that too.
      const secretsOfSkippedEnd = [...secrets].filter(secret => !result.secrets.has(secret))
      const newSecrets = [...secrets].filter(secret => !faultFreeRun.secrets.has(secret))
      return {
        end,
        leaks: [
          ...result.leaks,
          ...findSecretLeaks(secretsOfSkippedEnd, result.events, result.argv),
          ...findSecretLeaks(newSecrets, faultFreeRun.events, faultFreeRun.argv),
        ],
      }
    },
  }
}

function hasRunFinished({ kind }: CaseOutcome): boolean {
  return kind === 'recovered' || kind === 'diverged'
}
