import { formatBytes } from '../plan/size.ts'
import { type Clock, monotonicMs } from './world.ts'

/** Interval between progress lines. */
const PROGRESS_INTERVAL_MS = 5_000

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
export function createMeter(
  size: number | undefined,
  clock: Pick<Clock, 'now' | 'passedMs'>,
  log: (line: string) => void,
  check: () => void,
): Meter {
  const startMs = monotonicMs(clock)
  let lastLoggedMs = startMs
  let doneBytes = 0
  return {
    add(bytes) {
      doneBytes += bytes
      check()
      const nowMs = monotonicMs(clock)
      if (nowMs - lastLoggedMs < PROGRESS_INTERVAL_MS) return
      lastLoggedMs = nowMs
      log(formatTransferProgress(doneBytes, size, (nowMs - startMs) / 1000))
    },
    end() {
      const seconds = (monotonicMs(clock) - startMs) / 1000
      if (seconds >= PROGRESS_INTERVAL_MS / 1000) log(formatTransferProgress(doneBytes, size, seconds))
    },
  }
}

/** Formats progress, such as '1.2 GB of 5.0 GB, 83.0 MB/s, 0:46 left'. */
export function formatTransferProgress(doneBytes: number, size: number | undefined, seconds: number): string {
  const rate = seconds > 0 ? doneBytes / seconds : 0
  const secondsLeft =
    size === undefined || rate === 0 ? undefined : Math.max(0, Math.round((size - doneBytes) / rate))
  return [
    size === undefined ? formatBytes(doneBytes) : `${formatBytes(doneBytes)} of ${formatBytes(size)}`,
    `${formatBytes(rate)}/s`,
    ...(secondsLeft === undefined
      ? []
      : [`${Math.floor(secondsLeft / 60)}:${String(secondsLeft % 60).padStart(2, '0')} left`]),
  ].join(', ')
}
