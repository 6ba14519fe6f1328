import type { Duplex, Readable } from 'node:stream'
import { BASE_SCRIPT, ON_DEMAND_SCRIPTS } from '../agent/scripts.ts'
import { type ScannedPiece, createMarkerScanner } from './scan.ts'
import type { ByteSource } from '../session.ts'
import { type AgentCall, encodeCall, type ShellSetup } from './calls.ts'
import { countDeadBuffers } from '../deadBuffers.ts'
import { toError } from '../errors.ts'

/** The part of an ssh2 channel that the shell protocol uses. */
export interface ShellChannel extends Duplex {
  readonly stderr: Readable
  destroy(): this
}

/** The channel closed before all calls were answered, because the connection or the remote shell died. */
export class ShellLost extends Error {
  override readonly name = 'ShellLost'
  /** True if the remote shell had started successfully. */
  readonly greeted: boolean
  /** Up to 2 kB of output outside the protocol, such as a login banner or a sudo error. */
  readonly noise: string
  constructor(greeted: boolean, noise: string) {
    super(
      greeted
        ? 'the connection to the host was lost'
        : `the host did not start a shell${noise === '' ? '' : `: ${noise}`}`,
    )
    this.greeted = greeted
    this.noise = noise
  }
}

/** Maps the id of each finished remote call to the status words that the host printed for it, such as the exit code. */
type CallResults = Map<number, readonly string[]>

/**
 * Listener for a host that runs several steps as one job. `tell` gets each progress event, and `hear` the output that follows it.
 */
export interface SequenceReceiver {
  tell(words: readonly string[]): void
  hear(bytes: Uint8Array): void
}

export type OutputSink = (id: number, stream: 'out' | 'err', bytes: Uint8Array) => void

export interface Shell {
  /**
   * Sends calls to the remote shell, and waits until the calls whose ids are in `wanted` have finished. After `limitMs`, closes
   * the shell and returns 'late'.
   */
  ask(
    calls: readonly AgentCall[],
    wanted: readonly number[],
    sink: OutputSink,
    limitMs: number,
    ends: CallResults,
  ): Promise<'done' | 'late'>
  /** Sends a multi-step job in one message, and passes its progress to `receiver` until the job ends. @throws ShellLost */
  tell(calls: readonly AgentCall[], receiver: SequenceReceiver, limitMs: number): Promise<'done' | 'late'>
  /** True once the remote shell has answered the `hello` call. */
  readonly greeted: () => boolean
  readonly closed: () => boolean
  /** Stops reading the shell's standard output until `resume`, so that its command has to wait. */
  pause(): void
  resume(): void
  /** Closes the shell's standard input. */
  endInput(): void
  close(): void
}

type Stream = 'out' | 'err'

interface PendingMessage {
  /** The ids of the calls whose output is still incomplete, separately for stdout and stderr. */
  readonly missing: Readonly<Record<Stream, Set<number | 'sequence'>>>
  readonly ends: CallResults
  readonly sink: OutputSink
  readonly receiver?: SequenceReceiver
  /** Bytes to send on stdin when a call starts, by call id. */
  readonly raw: ReadonlyMap<number, Uint8Array | Pick<ByteSource, 'read'>>
  readonly settle: (result: 'done' | 'late' | Error) => void
}

const MAX_NOISE_CHARS = 2000
const MAX_WRITE_CHARS = 256 * 1024
/**
 * Size of the first packet of queries to a new shell. A small packet lets the host start work before the rest arrives. SSH can
 * only process complete packets, and a new TCP connection carries just 14 kB in its first round trip.
 */
const FIRST_WRITE_CHARS = 4096

/**
 * Wraps an SSH channel to a remote `sh`. Several messages may be in flight, and are answered in order.
 * Nothing may be sent while a file upload (`take`) is pending, because the upload reads raw bytes from the channel.
 */
export function openShell(
  channel: ShellChannel,
  nonce: string,
  { env = {}, probeGuard }: ShellSetup = {},
): Shell {
  const pendingMessages: PendingMessage[] = []
  const currentMessage = (stream: Stream): PendingMessage | undefined =>
    pendingMessages.find(({ missing }) => missing[stream].size > 0)
  let greeted = false
  let isClosed = false
  let scriptsSent = 0
  let noise = ''
  const lost = (): ShellLost => new ShellLost(greeted, noise.trim())

  const listen = (stream: Stream, readable: Readable): void => {
    const scan = createMarkerScanner(nonce)
    let current: number | 'told' | undefined
    readable.on('data', (chunk: Buffer) => {
      countDeadBuffers(chunk.length)
      let pieces: readonly ScannedPiece[]
      try {
        pieces = scan(chunk)
      } catch {
        channel.destroy()
        return
      }
      for (const piece of pieces) {
        const message = currentMessage(stream)
        if ('bytes' in piece) {
          if (current === 'told') message?.receiver?.hear(piece.bytes)
          else if (current !== undefined) message?.sink(current, stream, piece.bytes)
          else noise = (noise + Buffer.from(piece.bytes).toString('utf8')).slice(-MAX_NOISE_CHARS)
          continue
        }
        const [word = '', id = '', ...rest] = piece.mark
        if (word === 'hello') {
          greeted = true
          noise = ''
        } else if (word === 'w') {
          const isOver = id === 'over'
          current = isOver ? undefined : 'told'
          if (isOver) endCallAndSettle(message, stream, 'sequence')
          else message?.receiver?.tell([id, ...rest])
        } else if (word === 'b') {
          current = Number(id)
          const raw = stream === 'out' ? message?.raw.get(current) : undefined
          if (raw instanceof Uint8Array) channel.write(raw, () => countDeadBuffers(raw.length))
          else if (raw !== undefined)
            streamToChannel(channel, raw.read()).catch((error: unknown) => {
              // Reading the file to upload failed. Close the channel, or the host would wait forever for the missing
              // bytes.
              message?.settle(toError(error))
              channel.destroy()
            })
        } else if (word === 'e') {
          current = undefined
          const other = stream === 'out' ? 'err' : 'out'
          if (message?.missing[other].has(Number(id)) === false) message.ends.set(Number(id), rest)
          endCallAndSettle(message, stream, Number(id))
        }
      }
    })
  }
  listen('out', channel)
  listen('err', channel.stderr)
  const end = (): void => {
    isClosed = true
    for (const message of [...pendingMessages]) message.settle(lost())
  }
  channel.on('close', end)
  channel.on('error', end)
  channel.stderr.on('error', end)
  channel.write(BASE_SCRIPT + encodeCall({ call: 'hello', nonce, env, ...(probeGuard && { probeGuard }) }))

  const sendMessage = async (
    calls: readonly AgentCall[],
    listening: Omit<PendingMessage, 'raw' | 'settle'>,
    limitMs: number,
  ): Promise<'done' | 'late'> => {
    if (isClosed) throw lost()
    // Encode the calls first, so that an invalid call throws before anything is sent.
    const parts = calls.map(call => (call.call === 'data' ? call : encodeCall(call)))
    const loadScripts = (until: number): readonly string[] => {
      const wanted = ON_DEMAND_SCRIPTS.slice(scriptsSent, until)
      scriptsSent = Math.max(scriptsSent, until)
      return wanted.map(text => encodeCall({ call: 'more', text }))
    }
    parts.unshift(...loadScripts(Math.max(...calls.map(scriptsNeededBy))))
    // When locking a host, also send the shell functions that run jobs, because a job usually comes next.
    if (calls.some(call => call.call === 'lease' && call.act.verb === 'take')) parts.push(...loadScripts(2))
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        isClosed = true
        message.settle('late')
        channel.destroy()
      }, limitMs)
      const message: PendingMessage = {
        ...listening,
        raw: new Map(
          calls.flatMap(call =>
            call.call === 'take' || call.call === 'attach' ? [[call.id, call.bytes] as const] : [],
          ),
        ),
        settle(result) {
          clearTimeout(timer)
          const index = pendingMessages.indexOf(message)
          if (index === -1) return
          pendingMessages.splice(index, 1)
          if (result instanceof Error) reject(result)
          else resolve(result)
        },
      }
      pendingMessages.push(message)
      const isFirstProbe = !greeted && calls.some(({ call }) => call === 'probe')
      sendWithBackpressure(channel, parts, isFirstProbe ? FIRST_WRITE_CHARS : MAX_WRITE_CHARS)
    })
  }

  return {
    ask: (calls, wanted, sink, limitMs, ends) => {
      const missing = { out: new Set(wanted), err: new Set(wanted) }
      return sendMessage(calls, { missing, ends, sink }, limitMs)
    },
    tell: (calls, receiver, limitMs) => {
      const missing = { out: new Set(['sequence'] as const), err: new Set<number>() }
      return sendMessage(calls, { missing, ends: new Map(), sink: () => undefined, receiver }, limitMs)
    },
    greeted: () => greeted,
    closed: () => isClosed,
    pause: () => void channel.pause(),
    resume: () => void channel.resume(),
    endInput: () => void channel.end(),
    close() {
      isClosed = true
      channel.destroy()
    },
  }
}

function scriptsNeededBy(request: AgentCall): number {
  if (request.call === 'lease' && request.act.verb !== 'look') return 1
  const { call } = request
  if (['probe', 'joint', 'fallback', 'paths', 'lease', 'audit', 'keep', 'fence'].includes(call)) return 0
  return 2
}

function endCallAndSettle(
  message: PendingMessage | undefined,
  stream: Stream,
  callId: number | 'sequence',
): void {
  if (message === undefined) return
  const { missing: unfinishedCalls } = message
  unfinishedCalls[stream].delete(callId)
  if (unfinishedCalls.out.size + unfinishedCalls.err.size === 0) message.settle('done')
}

/** Writes one chunk at a time to keep memory use low. Stops early if the channel closes. */
async function streamToChannel(channel: ShellChannel, bytes: AsyncIterable<Uint8Array>): Promise<void> {
  let previousWrite = Promise.resolve()
  for await (const chunk of bytes) {
    await previousWrite
    if (!channel.writable) return
    countDeadBuffers(chunk.length)
    previousWrite = new Promise<void>(resolve => {
      const done = (): void => {
        channel.off('close', done)
        resolve()
      }
      channel.once('close', done)
      channel.write(chunk, done)
    })
  }
}

/** Joins small calls into one write, and waits for 'drain' on large messages to keep memory use low. */
function sendWithBackpressure(
  channel: ShellChannel,
  parts: readonly (string | AgentCall)[],
  firstWriteChars: number,
): void {
  let nextIndex = 0
  const writeNextParts = (): void => {
    const maxChars = nextIndex === 0 ? firstWriteChars : MAX_WRITE_CHARS
    let text = ''
    while (nextIndex < parts.length && text.length < maxChars) {
      const part = parts[nextIndex++] ?? ''
      text += typeof part === 'string' ? part : encodeCall(part)
    }
    if (!channel.writable) return
    const canWriteMore = channel.write(text)
    if (nextIndex >= parts.length) return
    if (canWriteMore) setImmediate(writeNextParts)
    else channel.once('drain', writeNextParts)
  }
  writeNextParts()
}
