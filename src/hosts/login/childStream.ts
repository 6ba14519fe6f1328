import { Duplex, type Readable, type Writable } from 'node:stream'
import type { ReadableWritablePair } from 'node:stream/web'

/**
 * Combines a child process's stdin and stdout into one stream. Stream errors are ignored, because the caller learns of a failure
 * when the process exits.
 */
export function joinStdio({
  stdin,
  stdout,
}: {
  readonly stdin: Writable
  readonly stdout: Readable
}): Duplex {
  stdin.on('error', () => undefined)
  // Node documents that `Duplex.from` accepts a pair of Node streams, but its type definitions allow only web streams.
  const pair = { readable: stdout, writable: stdin } as unknown as ReadableWritablePair
  return Duplex.from(pair).on('error', () => undefined)
}
