import { collector } from './collect.ts'
import { type Shell, ShellLost } from './shell.ts'

const LIMIT_MS = 20_000

/** A time on both local clocks. The monotonic clock stops during suspend, and the wall clock can be set back. */
export interface Moment {
  readonly wallMs: number
  readonly awakeMs: number
}

export function thisMoment(): Moment {
  return { wallMs: Date.now(), awakeMs: performance.now() }
}

/**
 * True if the host has rebooted since the given time. A reboot can erase the record that a command started, so
 * resending the command could run it twice.
 * @throws ShellLost
 */
export async function restartedSince(shell: Shell, sent: Moment): Promise<boolean> {
  const now = thisMoment()
  const passedMs = Math.max(now.wallMs - sent.wallMs, now.awakeMs - sent.awakeMs)
  const out = collector()
  const line = { argv: ['cat', '/proc/uptime'], env: {} }
  const answer = await shell.ask(
    [{ call: 'probe', id: 0, seconds: 10, line }],
    [0],
    (_, stream, bytes) => {
      if (stream === 'out') out.add(bytes)
    },
    LIMIT_MS,
    new Map(),
  )
  if (answer === 'late') throw new ShellLost(shell.greeted(), 'it did not answer in time')
  return Number.parseFloat(out.text()) * 1000 < passedMs
}
