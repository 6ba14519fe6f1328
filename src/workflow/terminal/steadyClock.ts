import type { Clock } from '../../run/world.ts'

/** Backward steps up to this size are normal clock corrections and need no compensation. */
const TOLERATED_MS = 1_000

/**
 * Creates a wall clock that never goes backwards. A backward jump would lengthen waits and make old facts look fresh.
 * @param wallMs system time in milliseconds since the Unix epoch
 * @param passedMs monotonic time in milliseconds
 */
export function createSteadyClock(wallMs = () => Date.now(), passedMs = () => performance.now()): Clock {
  let aheadMs = 0
  let last = { nowMs: wallMs(), passedMs: passedMs() }
  return {
    now() {
      const atMs = passedMs()
      const leastMs = last.nowMs + Math.floor(atMs - last.passedMs)
      const nowMs = wallMs() + aheadMs
      if (nowMs < leastMs - TOLERATED_MS) aheadMs += leastMs - nowMs
      last = { nowMs: Math.max(last.nowMs, wallMs() + aheadMs), passedMs: atMs }
      return last.nowMs
    },
    passedMs,
    sleep: (ms, cancel) =>
      new Promise(resolve => {
        const timer = setTimeout(resolve, ms)
        cancel?.addEventListener('abort', () => clearTimeout(timer))
      }),
  }
}
