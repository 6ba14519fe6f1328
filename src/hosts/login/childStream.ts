import { Duplex, type Readable, type Writable } from 'node:stream'
import type { ReadableWritablePair } from 'node:stream/web'

/** Joins a process's input and output into one stream. Its errors are ignored, since the process's exit reports a failure. */
export function joinStdio({
  stdin,
  stdout,
}: {
  readonly stdin: Writable
  readonly stdout: Readable
}): Duplex {
  stdin.on('error', () => undefined)
  // Node documents such a pair, but its published types allow only web streams in it.
  const pair = { readable: stdout, writable: stdin } as unknown as ReadableWritablePair
  return Duplex.from(pair).on('error', () => undefined)
}
