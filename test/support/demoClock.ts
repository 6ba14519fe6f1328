import type { VirtualClock } from '../../src/simulator/clock.ts'

/** A demo clock that runs `factor` times faster than real time and stands still unless a sleep is pending. */
export function createDemoClock(startMs: number, factor: number): VirtualClock {
  const sleepers: { readonly atMs: number; readonly wake: () => void }[] = []
  let baseMs = startMs
  let realBaseMs = performance.now()
  let timer: NodeJS.Timeout | undefined

  const now = (): number => {
    const next = sleepers[0]
    return next === undefined
      ? Math.round(baseMs)
      : Math.round(Math.min(next.atMs, baseMs + (performance.now() - realBaseMs) * factor))
  }
  const advanceTo = (ms: number): void => {
    baseMs = ms
    realBaseMs = performance.now()
    clearTimeout(timer)
    const next = sleepers[0]
    if (next !== undefined) timer = setTimeout(wakeNext, Math.max(0, next.atMs - baseMs) / factor)
  }
  const wakeNext = (): void => {
    const next = sleepers.shift()
    if (next === undefined) return
    advanceTo(next.atMs)
    next.wake()
  }
  return {
    now,
    sleep: ms =>
      new Promise(resolve => {
        const nowMs = now()
        sleepers.push({ atMs: nowMs + Math.max(0, ms), wake: resolve })
        sleepers.sort((a, b) => a.atMs - b.atMs)
        advanceTo(nowMs)
      }),
  }
}
