import { sizeText } from '../plan/size.ts'
import { type Clock, passedMs } from './world.ts'

/** Interval between progress lines. */
const EVERY_MS = 5_000

/** Tracks the progress of one transfer. */
export interface Meter {
  add(bytes: number): void
  end(): void
}

/**
 * Creates a meter that logs the transferred size, the rate and the remaining time every few seconds.
 * @param size total bytes, if known
 * @param check called for each chunk; throw to abort the transfer
 */
export function meter(
  size: number | undefined,
  clock: Pick<Clock, 'now' | 'passedMs'>,
  log: (line: string) => void,
  check: () => void,
): Meter {
  const startMs = passedMs(clock)
  let lastLoggedMs = startMs
  let doneBytes = 0
  return {
    add(bytes) {
      doneBytes += bytes
      check()
      const nowMs = passedMs(clock)
      if (nowMs - lastLoggedMs < EVERY_MS) return
      lastLoggedMs = nowMs
      log(progressLine(doneBytes, size, (nowMs - startMs) / 1000))
    },
    end() {
      const seconds = (passedMs(clock) - startMs) / 1000
      if (seconds >= EVERY_MS / 1000) log(progressLine(doneBytes, size, seconds))
    },
  }
}

/** Formats progress, such as '1.2 GB of 5.0 GB, 83.0 MB/s, 0:46 left'. */
export function progressLine(doneBytes: number, size: number | undefined, seconds: number): string {
  const rate = seconds > 0 ? doneBytes / seconds : 0
  const secondsLeft =
    size === undefined || rate === 0 ? undefined : Math.max(0, Math.round((size - doneBytes) / rate))
  return [
    size === undefined ? sizeText(doneBytes) : `${sizeText(doneBytes)} of ${sizeText(size)}`,
    `${sizeText(rate)}/s`,
    ...(secondsLeft === undefined
      ? []
      : [`${Math.floor(secondsLeft / 60)}:${String(secondsLeft % 60).padStart(2, '0')} left`]),
  ].join(', ')
}
