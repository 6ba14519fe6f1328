import { listPlanQueries } from '../plan/refs.ts'
import type { Plan } from '../plan/step.ts'
import type { TwinOptions } from './connect.ts'
import { type CaseOutcome, findStoppingPoint, classifyOutcome, normalizeEstate } from './outcomes.ts'
import type { Fault } from './faults.ts'
import type { TimeoutFault } from './timeouts.ts'
import { findSecretLeaks } from './leaks.ts'
import { type SimulatedRun, simulateFromCheckpoint, type SimulationSetup } from './play.ts'
import { hashIdleState, type Checkpoint, createCheckpoint } from './checkpoints.ts'

/** The faults of one test case. The first fault hits the initial run, and the second hits the resume. */
export type FaultCase = readonly (Fault | TimeoutFault)[]

export interface Trials {
  /** The result of the fault-free run. */
  readonly whole: SimulatedRun
  /**
   * Simulates one fault case, from the last checkpoint before its first fault until the outcome is known.
   * Returns only secret leaks that earlier cases could not have reported.
   */
  readonly play: (
    faults: FaultCase,
  ) => Promise<{ readonly end: CaseOutcome; readonly leaks: readonly string[] }>
}

interface KnownOutcome {
  readonly end: CaseOutcome
  /** The secrets used until the end of the run. */
  readonly secrets: ReadonlySet<string>
}

/** Above this number of checkpoints, every second checkpoint is dropped to limit memory use. */
const MAX_CHECKPOINTS = 256

/** Runs the plan without faults and records checkpoints for the fault cases. Throws if that run fails. */
export async function createTrials(plan: Plan, stage: SimulationSetup, twin: TwinOptions): Promise<Trials> {
  const refs = listPlanQueries(plan)
  let checkpoints: Checkpoint[] = []
  const faultFreeHashes: string[] = []
  const whole = await simulateFromCheckpoint(plan, stage, twin, [], {
    atRest(moment, { calls }) {
      const { knowledge: cache } = moment
      if (cache) checkpoints.push(createCheckpoint({ ...moment, knowledge: cache }, calls, refs))
      if (checkpoints.length > MAX_CHECKPOINTS) checkpoints = checkpoints.filter((_, i) => i % 2 === 0)
      faultFreeHashes.push(hashIdleState(plan, moment))
      return false
    },
  })
  if (whole.run.outcome !== 'done') {
    const { step, why } = findStoppingPoint(whole)
    throw new Error(`the undisturbed run ended ${String(whole.run.outcome)} at ${step}: ${why}`)
  }
  const final = normalizeEstate(whole.estate)
  const outcomes = new Map<string, KnownOutcome>(
    faultFreeHashes.map(likeness => [likeness, { end: { came: 'through' }, secrets: whole.secrets }]),
  )
  return {
    whole,
    async play(faults) {
      const at = faults[0]?.at ?? 0
      const from = checkpoints.findLast(rest => rest.calls <= at)
      const passed: { readonly likeness: string; readonly part: number }[] = []
      const found: { known?: KnownOutcome } = {}
      const result = await simulateFromCheckpoint(plan, stage, {}, faults, {
        ...(from && { from }),
        atRest(moment, { isFree, part }) {
          if (!isFree) return false
          const stateHash = hashIdleState(plan, moment)
          const known = outcomes.get(stateHash)
          // Reuse a cached failure only if no resume attempts remain, because another resume could still succeed.
          if (known && (hasRunFinished(known.end) || part === faults.length)) {
            found.known = known
            return true
          }
          passed.push({ likeness: stateHash, part })
          return false
        },
      })
      const { known } = found
      const end = known?.end ?? classifyOutcome(plan, final, result)
      const secrets = new Set([...result.secrets, ...(known?.secrets ?? [])])
      for (const { likeness, part } of passed)
        if (part === result.part) outcomes.set(likeness, { end, secrets })
      // Part of this run was skipped by using checkpoints.
      // Search each part for leaks of the secrets that only the other part used.
      const later = [...secrets].filter(secret => !result.secrets.has(secret))
      const fresh = [...secrets].filter(secret => !whole.secrets.has(secret))
      return {
        end,
        leaks: [
          ...result.leaks,
          ...findSecretLeaks(later, result.events, result.argv),
          ...findSecretLeaks(fresh, whole.events, whole.argv),
        ],
      }
    },
  }
}

function hasRunFinished({ came }: CaseOutcome): boolean {
  return came === 'through' || came === 'elsewhere'
}
