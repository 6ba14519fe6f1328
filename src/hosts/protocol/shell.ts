import type { Duplex, Readable } from 'node:stream'
import { BASE_SCRIPT, ON_DEMAND_SCRIPTS } from '../agent/scripts.ts'
import { type ScannedPiece, createMarkerScanner } from './scan.ts'
import type { CommandLine, ByteSource } from '../session.ts'
import { type AgentCall, encodeCall } from './calls.ts'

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

/** Receives the words of each call's end marker, such as the exit code. */
export interface CallResults {
  set(id: number, words: readonly string[]): unknown
}

/** Receives the progress of a batch: `tell` gets each event, and `hear` gets the output that follows the event. */
export interface BatchReceiver {
  tell(words: readonly string[]): void
  hear(bytes: Uint8Array): void
}

export type OutputSink = (id: number, stream: 'out' | 'err', bytes: Uint8Array) => void

export interface Shell {
  /**
   * Sends the calls in one message and waits until the calls with the `wanted` ids have ended. On timeout, closes the
   * shell and returns 'late'.
   * @throws ShellLost
   */
  ask(
    calls: readonly AgentCall[],
    wanted: readonly number[],
    sink: OutputSink,
    limitMs: number,
    ends: CallResults,
  ): Promise<'done' | 'late'>
  /** Sends a batch in one message and waits until the batch has ended. @throws ShellLost */
  tell(calls: readonly AgentCall[], teller: BatchReceiver, limitMs: number): Promise<'done' | 'late'>
  /** True once the remote shell has answered the `hello` call. */
  readonly greeted: () => boolean
  readonly closed: () => boolean
  close(): void
}

type Stream = 'out' | 'err'

interface PendingMessage {
  /** For each stream, the ids of the calls that have not ended yet. */
  readonly missing: Readonly<Record<Stream, Set<number | 'batch'>>>
  readonly ends: CallResults
  readonly sink: OutputSink
  readonly teller?: BatchReceiver
  /** Bytes to send on stdin when a call starts, by call id. */
  readonly raw: ReadonlyMap<number, Uint8Array | ByteSource>
  readonly settle: (result: 'done' | 'late' | Error) => void
}

const MAX_NOISE_CHARS = 2000

/**
 * Runs the call protocol on a channel to a remote `sh`. Messages can be pipelined and are answered in order. No message
 * may follow a pending `take` call, because that call reads raw bytes from the channel.
 */
export function openShell(channel: ShellChannel, nonce: string, env: CommandLine['env'] = {}): Shell {
  const sent: PendingMessage[] = []
  /** Returns the oldest message that still expects output on this stream. */
  const currentMessage = (stream: Stream): PendingMessage | undefined =>
    sent.find(({ missing }) => missing[stream].size > 0)
  let greeted = false
  let gone = false
  /** Number of on-demand scripts that this shell has already received. */
  let scriptsSent = 0
  let noise = ''
  const lost = (): ShellLost => new ShellLost(greeted, noise.trim())

  const listen = (stream: Stream, readable: Readable): void => {
    const scan = createMarkerScanner(nonce)
    let current: number | 'told' | undefined
    readable.on('data', (chunk: Buffer) => {
      let pieces: readonly ScannedPiece[]
      try {
        pieces = scan(chunk)
      } catch {
        channel.destroy()
        return
      }
      for (const piece of pieces) {
        const waiting = currentMessage(stream)
        if ('bytes' in piece) {
          if (current === 'told') waiting?.teller?.hear(piece.bytes)
          else if (current !== undefined) waiting?.sink(current, stream, piece.bytes)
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
          if (isOver) markCallEnded(waiting, stream, 'batch')
          else waiting?.teller?.tell([id, ...rest])
        } else if (word === 'b') {
          current = Number(id)
          const raw = stream === 'out' ? waiting?.raw.get(current) : undefined
          if (raw instanceof Uint8Array) channel.write(raw)
          else if (raw !== undefined)
            streamToChannel(channel, raw.read()).catch((error: unknown) => {
              // Reading the source failed. Close the channel, or the host would wait for the missing bytes forever.
              waiting?.settle(error instanceof Error ? error : new Error(String(error)))
              channel.destroy()
            })
        } else if (word === 'e') {
          current = undefined
          const other = stream === 'out' ? 'err' : 'out'
          if (waiting?.missing[other].has(Number(id)) === false) waiting.ends.set(Number(id), rest)
          markCallEnded(waiting, stream, Number(id))
        }
      }
    })
  }
  listen('out', channel)
  listen('err', channel.stderr)
  const end = (): void => {
    gone = true
    for (const message of [...sent]) message.settle(lost())
  }
  channel.on('close', end)
  channel.on('error', end)
  channel.stderr.on('error', end)
  channel.write(BASE_SCRIPT + encodeCall({ call: 'hello', nonce, env }))

  const sendMessage = async (
    calls: readonly AgentCall[],
    listening: Omit<PendingMessage, 'raw' | 'settle'>,
    limitMs: number,
  ): Promise<'done' | 'late'> => {
    if (gone) throw lost()
    // Encode first, so that an invalid call throws before anything is sent.
    const parts = calls.map(call => (call.call === 'data' ? call : encodeCall(call)))
    const more = (until: number): readonly string[] => {
      const wanted = ON_DEMAND_SCRIPTS.slice(scriptsSent, until)
      scriptsSent = Math.max(scriptsSent, until)
      return wanted.map(text => encodeCall({ call: 'more', text }))
    }
    parts.unshift(...more(Math.max(...calls.map(scriptsNeededBy))))
    // A batch of steps usually follows locking the host, so send the shell functions for batches now.
    if (calls.some(call => call.call === 'lease' && call.act.verb === 'take')) parts.push(...more(1))
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        gone = true
        waiting.settle('late')
        channel.destroy()
      }, limitMs)
      const waiting: PendingMessage = {
        ...listening,
        raw: new Map(calls.flatMap(call => (call.call === 'take' ? [[call.id, call.bytes] as const] : []))),
        settle(result) {
          clearTimeout(timer)
          const at = sent.indexOf(waiting)
          if (at === -1) return
          sent.splice(at, 1)
          if (result instanceof Error) reject(result)
          else resolve(result)
        },
      }
      sent.push(waiting)
      sendWithBackpressure(channel, parts)
    })
  }

  return {
    ask: (calls, wanted, sink, limitMs, ends) => {
      const missing = { out: new Set(wanted), err: new Set(wanted) }
      return sendMessage(calls, { missing, ends, sink }, limitMs)
    },
    tell: (calls, teller, limitMs) =>
      sendMessage(
        calls,
        {
          missing: { out: new Set(['batch'] as const), err: new Set() },
          ends: new Map(),
          sink: () => undefined,
          teller,
        },
        limitMs,
      ),
    greeted: () => greeted,
    closed: () => gone,
    close() {
      gone = true
      channel.destroy()
    },
  }
}

/** Returns how many of the on-demand scripts the host needs to run this call. */
function scriptsNeededBy({ call }: AgentCall): number {
  if (['probe', 'joint', 'fallback', 'paths', 'lease', 'audit', 'keep', 'fence'].includes(call)) return 0
  return ['batch', 'step', 'there', 'see', 'glance', 'act', 'effect', 'put', 'over'].includes(call) ? 1 : 2
}

function markCallEnded(waiting: PendingMessage | undefined, stream: Stream, callId: number | 'batch'): void {
  if (waiting === undefined) return
  const { missing } = waiting
  missing[stream].delete(callId)
  if (missing.out.size + missing.err.size === 0) waiting.settle('done')
}

/** Writes one chunk at a time to keep memory use low. Stops early if the channel closes. */
async function streamToChannel(channel: ShellChannel, bytes: AsyncIterable<Uint8Array>): Promise<void> {
  let gone = Promise.resolve()
  for await (const piece of bytes) {
    await gone
    if (!channel.writable) return
    gone = new Promise<void>(resolve => {
      const done = (): void => {
        channel.off('close', done)
        resolve()
      }
      channel.once('close', done)
      channel.write(piece, done)
    })
  }
}

/** Joins small calls into one write, and waits for 'drain' on large messages to keep memory use low. */
function sendWithBackpressure(channel: ShellChannel, parts: readonly (string | AgentCall)[]): void {
  let at = 0
  const more = (): void => {
    let text = ''
    while (at < parts.length && text.length < 256 * 1024) {
      const part = parts[at++] ?? ''
      text += typeof part === 'string' ? part : encodeCall(part)
    }
    if (!channel.writable) return
    if (channel.write(text) || at >= parts.length) {
      if (at < parts.length) setImmediate(more)
    } else channel.once('drain', more)
  }
  more()
}
