import { sendAndAwaitResponse, RESPONSE_GRACE_MS } from './request.ts'
import type { Shell } from './shell.ts'

/** A time on two clocks, because the monotonic clock stops during suspend and the wall clock can be set back. */
export interface Timestamp {
  readonly wallMs: number
  readonly awakeMs: number
}

export function currentTimestamp(): Timestamp {
  return { wallMs: Date.now(), awakeMs: performance.now() }
}

/**
 * True unless the host's uptime proves that it has not rebooted since the command was sent.
 * After a reboot, resending is unsafe, because the host may have forgotten that it already started the command.
 */
export async function hostMayHaveRebootedSince(shell: Shell, sent: Timestamp): Promise<boolean> {
  const now = currentTimestamp()
  const elapsedMs = Math.max(now.wallMs - sent.wallMs, now.awakeMs - sent.awakeMs)
  const line = { argv: ['cat', '/proc/uptime'], env: {} }
  const call = { call: 'probe', id: 0, seconds: 10, line } as const
  const { out } = await sendAndAwaitResponse(shell, [call], 0, RESPONSE_GRACE_MS)
  const uptimeMs = Number.parseFloat(out.toString()) * 1000
  return Number.isNaN(uptimeMs) || uptimeMs < elapsedMs
}
