import { requestResponse, RESPONSE_GRACE_MS } from './request.ts'
import type { Shell } from './shell.ts'

/** A time on both local clocks. The monotonic clock stops during suspend, and the wall clock can be set back. */
export interface Timestamp {
  readonly wallMs: number
  readonly awakeMs: number
}

export function currentTimestamp(): Timestamp {
  return { wallMs: Date.now(), awakeMs: performance.now() }
}

/**
 * True if the host has rebooted since the given time. A reboot can erase the record that a command started, so
 * resending the command could run it twice.
 * @throws ShellLost
 */
export async function hasRebootedSince(shell: Shell, sent: Timestamp): Promise<boolean> {
  const now = currentTimestamp()
  const elapsedMs = Math.max(now.wallMs - sent.wallMs, now.awakeMs - sent.awakeMs)
  const line = { argv: ['cat', '/proc/uptime'], env: {} }
  const { out } = await requestResponse(
    shell,
    [{ call: 'probe', id: 0, seconds: 10, line }],
    0,
    RESPONSE_GRACE_MS,
  )
  return Number.parseFloat(out.toString()) * 1000 < elapsedMs
}
