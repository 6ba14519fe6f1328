import { asked } from '../plan/refs.ts'
import type { Plan } from '../plan/step.ts'
import type { TwinOptions } from './connect.ts'
import { type End, endOf, judge, normal } from './ends.ts'
import type { Fault } from './faults.ts'
import type { Late } from './late.ts'
import { leaks } from './leaks.ts'
import { type Performance, playOn, type Stage } from './play.ts'
import { likeness, type Rest, restAt } from './rests.ts'

/** The faults of one test case. The first fault hits the initial run, and the second hits the resume. */
export type Case = readonly (Fault | Late)[]

export interface Trials {
  /** The result of the fault-free run. */
  readonly whole: Performance
  /**
   * Simulates one case, from the last checkpoint before its first fault until the outcome is known. Returns only leaks
   * that earlier cases could not have reported.
   */
  readonly play: (faults: Case) => Promise<{ readonly end: End; readonly leaks: readonly string[] }>
}

interface Known {
  readonly end: End
  /** The secrets used until the end of the run. */
  readonly secrets: ReadonlySet<string>
}

/** Above this number of checkpoints, every second checkpoint is dropped to limit memory use. */
const MOST_RESTS = 256

/** Runs the plan without faults and records checkpoints for the fault cases. Throws if that run fails. */
export async function createTrials(plan: Plan, stage: Stage, twin: TwinOptions): Promise<Trials> {
  const refs = asked(plan)
  let checkpoints: Rest[] = []
  const faultFreeHashes: string[] = []
  const whole = await playOn(plan, stage, twin, [], {
    atRest(moment, { calls }) {
      const { knowledge: cache } = moment
      if (cache) checkpoints.push(restAt({ ...moment, knowledge: cache }, calls, refs))
      if (checkpoints.length > MOST_RESTS) checkpoints = checkpoints.filter((_, i) => i % 2 === 0)
      faultFreeHashes.push(likeness(plan, moment))
      return false
    },
  })
  if (whole.run.outcome !== 'done') {
    const { step, why } = endOf(whole)
    throw new Error(`the undisturbed run ended ${String(whole.run.outcome)} at ${step}: ${why}`)
  }
  const final = normal(whole.estate)
  const outcomes = new Map<string, Known>(
    faultFreeHashes.map(likeness => [likeness, { end: { came: 'through' }, secrets: whole.secrets }]),
  )
  return {
    whole,
    async play(faults) {
      const at = faults[0]?.at ?? 0
      const from = checkpoints.findLast(rest => rest.calls <= at)
      const passed: { readonly likeness: string; readonly part: number }[] = []
      const found: { known?: Known } = {}
      const result = await playOn(plan, stage, {}, faults, {
        ...(from && { from }),
        atRest(moment, { isFree, part }) {
          if (!isFree) return false
          const stateHash = likeness(plan, moment)
          const known = outcomes.get(stateHash)
          // Reuse a failed outcome only if no resume is left, because another resume could still succeed.
          if (known && (isDone(known.end) || part === faults.length)) {
            found.known = known
            return true
          }
          passed.push({ likeness: stateHash, part })
          return false
        },
      })
      const { known } = found
      const end = known?.end ?? judge(plan, final, result)
      const secrets = new Set([...result.secrets, ...(known?.secrets ?? [])])
      for (const { likeness, part } of passed)
        if (part === result.part) outcomes.set(likeness, { end, secrets })
      // Also search for secrets that only the skipped part, or only this case, used.
      const later = [...secrets].filter(secret => !result.secrets.has(secret))
      const fresh = [...secrets].filter(secret => !whole.secrets.has(secret))
      return {
        end,
        leaks: [
          ...result.leaks,
          ...leaks(later, result.events, result.argv),
          ...leaks(fresh, whole.events, whole.argv),
        ],
      }
    },
  }
}

function isDone({ came }: End): boolean {
  return came === 'through' || came === 'elsewhere'
}
