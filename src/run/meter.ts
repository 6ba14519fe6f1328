import { formatBytes } from '../plan/size.ts'
import { type Clock, monotonicMs } from './runtime.ts'

const PROGRESS_INTERVAL_MS = 5_000

export interface Meter {
  add(bytes: number): void
  end(): void
}

/** Logs a file transfer's progress every few seconds. The callback `check` runs per chunk and may throw to abort. */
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
  if (size === undefined) return `${formatBytes(doneBytes)}, ${formatBytes(rate)}/s`
  const progress = `${formatBytes(doneBytes)} of ${formatBytes(size)}, ${formatBytes(rate)}/s`
  if (rate === 0) return progress
  const secondsLeft = Math.max(0, Math.round((size - doneBytes) / rate))
  return `${progress}, ${Math.floor(secondsLeft / 60)}:${String(secondsLeft % 60).padStart(2, '0')} left`
}
