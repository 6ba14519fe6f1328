import { factKey } from '../plan/fact.ts'
import type { FactRef } from '../plan/step.ts'
import type { StepContext } from './stepContext.ts'
import { getOrCompute } from '../plan/cached.ts'

/** Timeout of one long poll, in which a host waits for an event before it answers. */
const HOLD_MS = 5_000
/** Minimum pause between two polls, so that a burst of events does not keep a host busy. */
const MIN_PAUSE_MS = 250

/** Creates a sleep function that wakes early when the host reports an event. Used between polls. */
export function createWakeableSleep({
  world: { clock, facts },
  sessions,
  cache,
}: Pick<StepContext, 'world' | 'sessions' | 'cache'>): (ms: number, ref: FactRef) => Promise<void> {
  /**
   * For each query, a promise that resolves when the host reports an event (a long poll). It never resolves if the poll fails.
   */
  const longPolls = new Map<string, Promise<void>>()

  const longPoll = async (ref: FactRef, argv: readonly string[]): Promise<void> => {
    const outcome = await sessions
      .to(ref.host)
      .then(session => session.hold?.({ argv, env: {} }, HOLD_MS))
      .catch(() => undefined)
    if (outcome !== 'ended' && outcome !== 'expired') return new Promise(() => undefined)
    longPolls.delete(factKey(ref))
  }

  return async (ms, ref) => {
    const wake = facts.get(ref.fact)?.probe(ref.args).wake
    // Use a plain sleep if the query does not support long polling, the pause is short, or the last query failed.
    if (wake === undefined || ms <= MIN_PAUSE_MS || !cache.latest().has(factKey(ref))) return clock.sleep(ms)
    const woken = getOrCompute(longPolls, factKey(ref), () => longPoll(ref, wake))
    const earliestMs = clock.now() + MIN_PAUSE_MS
    const timer = new AbortController()
    const isEarly = await Promise.race([woken.then(() => true), clock.sleep(ms, timer.signal)])
    if (!isEarly) return
    timer.abort()
    await clock.sleep(Math.min(MIN_PAUSE_MS, Math.max(0, earliestMs - clock.now())))
  }
}
