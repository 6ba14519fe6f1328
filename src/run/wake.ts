import { factKey } from '../plan/fact.ts'
import type { FactRef } from '../plan/step.ts'
import type { StepContext } from './stepContext.ts'

/** Timeout of one long poll, in which a host waits for an event before it answers. */
const HOLD_MS = 5_000
/** Minimum pause between two polls, so that a burst of events does not keep a host busy. */
const MIN_PAUSE_MS = 250

/**
 * Creates a sleep function for polling that wakes early when the host's state may have changed.
 * The host runs a blocking command (the fact's `wake`) that ends on an event.
 * Waking early only brings the next poll forward.
 * If the host cannot run that command, the sleep has its full length.
 */
export function createWakeableSleep({
  world: { clock, facts },
  sessions,
  cache,
}: Pick<StepContext, 'world' | 'sessions' | 'cache'>): (ms: number, ref: FactRef) => Promise<void> {
  /**
   * Pending long polls by `factKey`. One that is still open is reused for the next sleep. One that failed never
   * resolves.
   */
  const held = new Map<string, Promise<void>>()

  const hold = async (ref: FactRef, argv: readonly string[]): Promise<void> => {
    const outcome = await sessions
      .to(ref.host)
      .then(session => session.hold?.({ argv, env: {} }, HOLD_MS))
      .catch(() => undefined)
    if (outcome !== 'ended' && outcome !== 'expired') return new Promise(() => undefined)
    held.delete(factKey(ref))
  }

  return async (ms, ref) => {
    const wake = facts.get(ref.fact)?.probe(ref.args).wake
    // Use a plain sleep, without a long poll, also if the host did not answer the last poll.
    if (wake === undefined || ms <= MIN_PAUSE_MS || !cache.latest().has(factKey(ref))) return clock.sleep(ms)
    const woken = held.get(factKey(ref)) ?? hold(ref, wake)
    held.set(factKey(ref), woken)
    const earliestMs = clock.now() + MIN_PAUSE_MS
    const timer = new AbortController()
    const isEarly = await Promise.race([woken.then(() => true), clock.sleep(ms, timer.signal)])
    if (!isEarly) return
    timer.abort()
    await clock.sleep(Math.min(MIN_PAUSE_MS, Math.max(0, earliestMs - clock.now())))
  }
}
