import type { Clock } from '../../run/runtime.ts'

/** If the system clock is set back by less than this, the jump is a normal correction and is not compensated. */
const TOLERATED_MS = 1_000

/** Creates a wall clock that never goes backwards, because a backward jump would lengthen timeouts. */
export function createSteadyClock(wallMs = () => Date.now(), passedMs = () => performance.now()): Clock {
  let offsetMs = 0
  let last = { nowMs: wallMs(), passedMs: passedMs() }
  return {
    now() {
      const atMs = passedMs()
      const expectedMs = last.nowMs + Math.floor(atMs - last.passedMs)
      const nowMs = wallMs() + offsetMs
      if (nowMs < expectedMs - TOLERATED_MS) offsetMs += expectedMs - nowMs
      last = { nowMs: Math.max(last.nowMs, wallMs() + offsetMs), passedMs: atMs }
      return last.nowMs
    },
    passedMs,
    sleep: (ms, cancel) =>
      new Promise(resolve => {
        const timer = setTimeout(resolve, Math.max(0, ms))
        cancel?.addEventListener('abort', () => clearTimeout(timer))
      }),
  }
}
