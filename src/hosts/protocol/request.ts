import type { AgentCall } from './calls.ts'
import { createOutputBuffer } from './collect.ts'
import { type Shell, ShellLost, type OutputSink } from './shell.ts'

/** Extra time to wait for a response, beyond the timeout that the host enforces. */
export const RESPONSE_GRACE_MS = 20_000

export interface CallResponse {
  readonly out: Buffer
  readonly err: string
  /** The fields of the marker line that ends a call's output. The first field is the exit code. */
  readonly status: readonly string[]
}

/** Sends the calls and collects the response to the call with the given id. @throws ShellLost on timeout */
export async function requestResponse(
  shell: Shell,
  calls: readonly AgentCall[],
  id: number,
  timeoutMs: number,
): Promise<CallResponse> {
  const out: Uint8Array[] = []
  const err = createOutputBuffer()
  const ends = new Map<number, readonly string[]>()
  const sink: OutputSink = (_, stream, bytes) => {
    if (stream === 'out') out.push(Uint8Array.from(bytes))
    else err.add(bytes)
  }
  if ((await shell.ask(calls, [id], sink, timeoutMs, ends)) === 'late') throw responseTimeoutError(shell)
  return { out: Buffer.concat(out), err: err.text(), status: ends.get(id) ?? [] }
}

export function responseTimeoutError(shell: Shell): ShellLost {
  return new ShellLost(shell.greeted(), 'it did not answer in time')
}

/** Appends a message from runbook to a command's stderr, on a new line. */
export function appendNote(stderr: string, note: string): string {
  return `${stderr}${stderr === '' || stderr.endsWith('\n') ? '' : '\n'}runbook: ${note}\n`
}

export function ceilToSeconds(ms: number): number {
  return Math.max(1, Math.ceil(ms / 1000))
}
