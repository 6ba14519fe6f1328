/** A simulated clock on which sleeping takes no real time and timers fire in a deterministic order. */
export interface VirtualClock {
  now(): number
  sleep(ms: number): Promise<void>
}

const PACED_STEP_MS = 100

/**
 * Creates a simulated clock that jumps to the next timer as soon as Node has no promise callbacks left to run.
 * - `sleepers` returns the number of pending timers.
 * - `paceDuring` slows the clock to the speed of `realClock` until the promise `work` settles, such as a prompt to the user.
 */
export function createVirtualClock(startMs: number): VirtualClock & {
  readonly sleepers: () => number
  readonly paceDuring: <T>(work: Promise<T>, realClock: VirtualClock) => Promise<T>
} {
  let nowMs = startMs
  let count = 0
  let scheduled = false
  let pace: VirtualClock | undefined
  const sleepers: { readonly atMs: number; readonly order: number; readonly wake: () => void }[] = []
  const wakeNext = (): void => {
    sleepers.sort((a, b) => a.atMs - b.atMs || a.order - b.order)
    const stepMs = Math.min(PACED_STEP_MS, (sleepers[0]?.atMs ?? nowMs) - nowMs)
    if (pace !== undefined && stepMs > 0) {
      nowMs += stepMs
      return void pace.sleep(stepMs).then(wakeNext)
    }
    scheduled = false
    const next = sleepers.shift()
    if (!next) return
    nowMs = Math.max(nowMs, next.atMs)
    next.wake()
    schedule()
  }
  const schedule = (): void => {
    if (scheduled || sleepers.length === 0) return
    scheduled = true
    // Use setImmediate so that all pending promise callbacks run before simulated time advances.
    setImmediate(wakeNext)
  }
  return {
    now: () => nowMs,
    sleepers: () => sleepers.length,
    paceDuring(work, realClock) {
      pace = realClock
      return work.finally(() => (pace = undefined))
    },
    sleep: ms =>
      new Promise(resolve => {
        // Round to whole milliseconds, because the code that compares simulated states recognizes only integer timestamps.
        sleepers.push({ atMs: nowMs + Math.round(ms), order: count++, wake: resolve })
        schedule()
      }),
  }
}
