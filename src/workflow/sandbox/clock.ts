import type { Clock } from '../../run/runtime.ts'

/**
 * A sandbox's clock: the real time plus the idle time that was skipped.
 * The sandbox server and each runbook process have their own instance, and the server keeps them in sync.
 */
export interface SkippingClock extends Clock {
  /** Returns the time at which the first sleep ends. */
  nextWakeMs(): number | undefined
  aheadMs(): number
  setAheadMs(ms: number): void
}

export function createSkippingClock(real: Pick<Clock, 'now'>, startAheadMs: number): SkippingClock {
  let sleepers: { readonly atMs: number; readonly wake: () => void }[] = []
  let aheadMs = startAheadMs
  let timer: NodeJS.Timeout | undefined
  const now = (): number => real.now() + aheadMs
  const wakeDue = (): void => {
    while (sleepers[0] !== undefined && sleepers[0].atMs <= now()) sleepers.shift()?.wake()
    clearTimeout(timer)
    if (sleepers[0] === undefined) return
    const remainingMs = Math.max(0, sleepers[0].atMs - now())
    timer = setTimeout(wakeDue, Math.min(60_000, remainingMs))
  }
  return {
    now,
    nextWakeMs: () => sleepers[0]?.atMs,
    aheadMs: () => aheadMs,
    setAheadMs(ms) {
      aheadMs = Math.max(aheadMs, ms)
      wakeDue()
    },
    sleep: (ms, cancel) =>
      new Promise(wake => {
        const sleeper = { atMs: now() + Math.max(1, Math.round(ms)), wake }
        sleepers = [...sleepers, sleeper].sort((a, b) => a.atMs - b.atMs)
        cancel?.addEventListener('abort', () => {
          sleepers = sleepers.filter(other => other !== sleeper)
          wakeDue()
        })
        wakeDue()
      }),
  }
}
