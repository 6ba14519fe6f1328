import { factKey } from '../plan/fact.ts'
import type { FactRef } from '../plan/step.ts'
import type { StepContext } from './stepContext.ts'

/** Timeout of one long poll, in which a host waits for an event before it answers. */
const HOLD_MS = 5_000
/** Minimum pause between two polls, so that a burst of events does not keep a host busy. */
const MIN_PAUSE_MS = 250
/** Longest pause between two polls. If a query takes 100 ms, a change on the host is noticed within half a second. */
export const MAX_POLL_PAUSE_MS = 400

/**
 * Sleeps between two polls of a query, for at most `ms`.
 * @param lastPollMs how long the last poll took. After a slow poll we may sleep just as long, to limit the load on the host.
 */
type PollPause = (ms: number, ref: FactRef, lastPollMs: number) => Promise<void>

/**
 * Creates the function that sleeps between two polls. If the host can notify us of changes to the polled state, a notification
 * ends the sleep early. If it cannot, the sleep is kept short instead.
 */
export function createPollPause({
  runtime: { clock, facts, maxPollPauseMs = Infinity },
  sessions,
  cache,
}: Pick<StepContext, 'runtime' | 'sessions' | 'cache'>): PollPause {
  /** The long poll in progress for each query. The promise never resolves if the session does not support long polls. */
  const longPolls = new Map<string, Promise<void>>()
  const queriesWithoutEvents = new Set<string>()

  const longPoll = async (ref: FactRef, argv: readonly string[]): Promise<void> => {
    const outcome = await sessions
      .to(ref.host)
      .then(session => session.hold?.({ argv, env: {} }, HOLD_MS))
      .catch(() => 'failed')
    if (outcome !== 'ended' && outcome !== 'expired') queriesWithoutEvents.add(factKey(ref))
    if (outcome === undefined) return new Promise(() => undefined)
    longPolls.delete(factKey(ref))
  }

  return async (ms, ref, lastPollMs) => {
    const key = factKey(ref)
    const fact = facts.get(ref.fact)
    const { wake, isWakePartial } = fact?.probe(ref.args) ?? {}
    const shortMs = fact?.costly ? ms : Math.min(ms, Math.max(maxPollPauseMs, lastPollMs))
    const hasEvents = wake !== undefined && !queriesWithoutEvents.has(key) && cache.latest().has(key)
    if (!hasEvents || ms <= MIN_PAUSE_MS) return clock.sleep(shortMs)
    const woken = longPolls.getOrInsertComputed(key, () => longPoll(ref, wake))
    const earliestMs = clock.now() + MIN_PAUSE_MS
    const timer = new AbortController()
    const paused = clock.sleep(isWakePartial ? shortMs : ms, timer.signal)
    const isEarly = await Promise.race([woken.then(() => true), paused])
    if (!isEarly) return
    timer.abort()
    await clock.sleep(Math.min(MIN_PAUSE_MS, Math.max(0, earliestMs - clock.now())))
  }
}
