import { PassThrough } from 'node:stream'
import { embedScript } from '../embed/script.ts'
import { toError } from '../hosts/errors.ts'
import type { Session } from '../hosts/session.ts'
import { READ_FILE_SCRIPT_NAME } from '../plan/fileCopies.ts'
import type { HostName } from '../plan/step.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import { type Bytes, StoreError } from './store.ts'

const READ_FILE_SCRIPT = embedScript('run/readFile.sh')

/** Backpressure: the host is paused once this many SSH packets are queued. Object mode avoids copying them into one buffer. */
const BUFFERING = { objectMode: true, highWaterMark: 16 }
/** Hashing prints nothing until it ends, so its time limit grows with the file. */
const MIN_HASHED_BYTES_PER_SECOND = 5_000_000
const HELP = 'check the path, and the files that earlier steps created on the host, then resume'

/** Reads a file of any size on a host. Every method throws StoreError if it fails, or if the user stops the run meanwhile. */
export interface HostFile {
  size(): Promise<number>
  /** Returns the size of a regular file, and 0 for a symbolic link or any other path. Throws for a folder. */
  sizeUnlessLink(): Promise<number>
  /** Like `sizeUnlessLink`, but also returns 0 if the file belongs to another user, who could change it later. */
  ownSize(): Promise<number>
  /** Returns the digest of the first `length` bytes. */
  sha256(length: number): Promise<string>
  /** Streams exactly `length` bytes. */
  read(from: number, length: number): Bytes
}

export interface HostFileOptions {
  readonly host: HostName
  readonly session: Session
  /** Idle timeout: the longest time for which the host may send nothing. */
  readonly timeoutSeconds: number
  readonly stop: AbortSignal
}

export function openHostFile(
  path: string,
  { host, session, timeoutSeconds, stop }: HostFileOptions,
): HostFile {
  const failure = (why: string, help = HELP): StoreError =>
    new StoreError(escapeToOneLine(`${path} on ${host} cannot be used for the copy: ${why}`), help)
  const cutOff = (why: string): StoreError =>
    new StoreError(`the copy of ${path} on ${host} was interrupted: ${why}`, 'resume the run')

  async function* streamScript(args: readonly [string, number?, number?], seconds: number): Bytes {
    const [verb, from = 0, length = 0] = args
    const argv = ['sh', '-c', READ_FILE_SCRIPT, READ_FILE_SCRIPT_NAME, verb, path, `${from}`, `${length}`]
    const output = new PassThrough(BUFFERING).on('error', () => undefined)
    const cancel = () => output.destroy(cutOff('the run was stopped'))
    const run = async (): Promise<void> => {
      const exit = await session.stream?.({ argv, env: {} }, output, seconds * 1000)
      if (exit?.code === undefined)
        throw cutOff(exit?.stderr ?? 'the connection to the host does not support streaming')
      if (exit.code !== 0) throw failure(exit.stderr.trim().slice(-200) || `exit code ${exit.code}`)
      output.end()
    }
    stop.addEventListener('abort', cancel)
    if (stop.aborted) cancel()
    else run().catch((error: unknown) => output.destroy(toError(error)))
    try {
      yield* output as Bytes
    } finally {
      stop.removeEventListener('abort', cancel)
      output.destroy()
    }
  }

  async function readAnswer(output: Bytes, pattern: RegExp): Promise<string> {
    let text = ''
    for await (const piece of output) text = (text + Buffer.from(piece).toString()).slice(0, 100)
    const [answer] = pattern.exec(text) ?? []
    if (answer === undefined) throw failure(`expected a size or digest, but the host returned '${text}'`)
    return answer
  }

  const readSize = async (verb: string): Promise<number> =>
    Number(await readAnswer(streamScript([verb], timeoutSeconds), /^\d{1,15}(?=\n$)/))

  return {
    size: () => readSize('size'),
    sizeUnlessLink: () => readSize('sizeUnlessLink'),
    ownSize: () => readSize('ownSize'),
    sha256(length) {
      const seconds = timeoutSeconds + Math.ceil(length / MIN_HASHED_BYTES_PER_SECOND)
      return readAnswer(streamScript(['sha256', 0, length], seconds), /^[0-9a-f]{64}\b/)
    },
    async *read(from, length) {
      let missing = length
      for await (const piece of streamScript(['bytes', from, length], timeoutSeconds)) {
        missing -= piece.length
        // Never pass on surplus bytes, because the receiving host's shell would execute them as commands.
        if (missing < 0) throw failure(`the host has sent more than the ${length} bytes that were asked for`)
        yield piece
      }
      if (missing > 0)
        throw failure('the file shrank during the copy', 'resume when nothing is writing to the file')
    },
  }
}
