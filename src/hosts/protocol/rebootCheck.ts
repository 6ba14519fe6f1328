import { sendAndAwaitResponse, RESPONSE_GRACE_MS } from './request.ts'
import type { Shell } from './shell.ts'

/**
 * A moment recorded on both the wall clock and the monotonic clock.
 * Neither is reliable alone: the wall clock can be set back, and the monotonic clock stops while the machine is suspended.
 */
export interface Timestamp {
  readonly wallMs: number
  readonly awakeMs: number
}

export function currentTimestamp(): Timestamp {
  return { wallMs: Date.now(), awakeMs: performance.now() }
}

/**
 * Checks whether the host has rebooted since a command was sent. Returns undefined if it does not tell its uptime.
 * A rebooted host may have forgotten that it started the command, so resending could run the command twice.
 */
export async function hasRebootedSince(shell: Shell, sent: Timestamp): Promise<boolean | undefined> {
  const now = currentTimestamp()
  const elapsedMs = Math.max(now.wallMs - sent.wallMs, now.awakeMs - sent.awakeMs)
  const line = { argv: ['cat', '/proc/uptime'], env: {} }
  const call = { call: 'probe', id: 0, seconds: 10, line } as const
  const { out } = await sendAndAwaitResponse(shell, call, RESPONSE_GRACE_MS)
  const uptimeMs = Number.parseFloat(out.toString()) * 1000
  return Number.isNaN(uptimeMs) ? undefined : uptimeMs < elapsedMs
}
