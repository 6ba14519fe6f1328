import { createHash } from 'node:crypto'
import type { BatchCall } from './batchCalls.ts'
import type { Fence, RunStoreAction, LeaseAction } from '../agent/lease.ts'
import { isSimpleCommand } from './simpleCommand.ts'
import { quote } from '../../plan/quote.ts'
import type { CommandLine, ByteSource } from '../session.ts'

/**
 * A call to one of the shell functions in hosts/agent, sent as the line `{ name arg arg; }`. A truncated line lacks the
 * closing brace, so the shell never runs half a command.
 */
export type AgentCall =
  | BatchCall
  /** Starts the session. `env` overrides the login environment for all commands. */
  | { readonly call: 'hello'; readonly nonce: string; readonly env?: CommandLine['env'] }
  /**
   * Runs a read-only command. A 'joint' call answers several queries at once, and a 'fallback' call runs only if
   * the preceding 'joint' call failed.
   */
  | {
      readonly call: 'probe' | 'joint' | 'fallback'
      readonly id: number
      readonly seconds: number
      readonly line: CommandLine
    }
  /** Fetches the metadata of many paths, and checksums for some, in one call. */
  | {
      readonly call: 'paths'
      readonly id: number
      readonly seconds: number
      /** Number of paths, counted from the start of the list, that also need a checksum. */
      readonly files: number
      readonly paths: readonly string[]
    }
  /** Starts a job, unless the host already has a job with this name. */
  | {
      readonly call: 'job'
      readonly id: number
      readonly name: string
      readonly seconds: number
      readonly line: CommandLine
    }
  /** Streams a job's output from the given byte offsets, polling after each delay (in seconds) until the job ends. */
  | {
      readonly call: 'follow'
      readonly id: number
      readonly name: string
      readonly out: number
      readonly err: number
      readonly delays: readonly number[]
    }
  | { readonly call: 'open'; readonly id: number; readonly path: string; readonly mode: string }
  | { readonly call: 'data'; readonly bytes: Uint8Array }
  | { readonly call: 'close'; readonly id: number; readonly size: number }
  /** Defines additional shell functions on the host. */
  | { readonly call: 'more'; readonly text: string }
  /** Makes the host reject the remaining calls of this message unless this lock (lease) is still the current one. */
  | { readonly call: 'fence'; readonly epoch: number; readonly nonce: string }
  | { readonly call: 'lease'; readonly id: number; readonly act: LeaseAction }
  /** Fetches the last lines of the host's audit log. */
  | { readonly call: 'audit'; readonly id: number; readonly lines: number }
  | { readonly call: 'keep'; readonly id: number; readonly act: RunStoreAction }
  /** Prints `blocks` blocks of a file to stdout, starting at block `from`. */
  | {
      readonly call: 'read'
      readonly id: number
      readonly path: string
      readonly from: number
      readonly blocks: number
    }
  /** Truncates a file after `from` blocks and appends `bytes`, which are sent unescaped on stdin. */
  | {
      readonly call: 'take'
      readonly id: number
      readonly path: string
      readonly from: number
      readonly mode: string
      readonly bytes: Uint8Array | ByteSource
    }

/** Maximum number of content bytes in one `data` call. */
export const DATA_BYTES = 16_384

/** Block size for chunked file transfers. Chunks start at multiples of this size. */
export const BLOCK_BYTES = 65_536

export function fenceCalls(fence: Fence | undefined): AgentCall[] {
  return fence === undefined ? [] : [{ call: 'fence', ...fence }]
}

/** @throws RangeError if an argument contains NUL, a variable name is invalid, or the command is empty */
export function encodeCall(call: AgentCall): string {
  const name = shellFunctionName(call)
  return `{ rb_${name} ${callArguments(call).map(quote).join(' ')}; }\n`
}

function shellFunctionName(call: AgentCall): string {
  if (call.call === 'audit') return 'lease'
  return call.call === 'effect' && isSimpleCommand(call.line) ? 'plain' : call.call
}

function callArguments(call: AgentCall): string[] {
  switch (call.call) {
    case 'hello':
      return [call.nonce, ...Object.entries(call.env ?? {}).map(([name, value]) => `${name}=${value}`)]
    case 'more':
      return [call.text]
    case 'probe':
    case 'joint':
    case 'fallback':
      return [String(call.id), String(call.seconds), ...commandArguments(call.line)]
    case 'paths':
      return [String(call.id), String(call.seconds), String(call.files), ...call.paths]
    case 'job':
      return [String(call.id), jobFolderName(call.name), String(call.seconds), ...commandArguments(call.line)]
    case 'follow':
      return [
        String(call.id),
        jobFolderName(call.name),
        String(call.out),
        String(call.err),
        ...call.delays.map(String),
      ]
    case 'open':
      return [String(call.id), call.path, call.mode]
    case 'batch':
      return call.names.map(jobFolderName)
    case 'there':
      return [call.role, call.path]
    case 'see':
      return [call.role, call.asks, call.holds, ...call.known, call.path]
    case 'glance':
      return [...[call.role, String(call.seconds), call.holds, ...call.known], ...commandArguments(call.line)]
    case 'act':
      return call.always === true ? ['always'] : []
    case 'step':
    case 'over':
      return []
    case 'effect':
      return [jobFolderName(call.name), String(call.seconds), ...commandArguments(call.line)]
    case 'put':
      return [call.path, call.mode, escapeBytes(call.bytes)]
    case 'data':
      return [escapeBytes(call.bytes)]
    case 'close':
      return [String(call.id), String(call.size)]
    case 'fence':
      return [String(call.epoch), validateNonce(call.nonce)]
    case 'lease':
      return [String(call.id), call.act.verb, ...leaseArguments(call.act)]
    case 'audit':
      return [String(call.id), 'audit', String(call.lines)]
    case 'keep':
      return [String(call.id), call.act.verb, ...runStoreArguments(call.act)]
    case 'read':
      return [String(call.id), call.path, String(call.from), String(call.blocks)]
    case 'take':
      return [String(call.id), call.path, String(call.from), call.mode, String(call.bytes.length)]
  }
}

function leaseArguments(action: LeaseAction): string[] {
  switch (action.verb) {
    case 'look':
      return []
    case 'take':
      return [
        String(action.over),
        validateNonce(action.nonce),
        escapeSingleLine(action.record),
        escapeSingleLine(action.audit),
      ]
    case 'beat':
      return [String(action.epoch)]
    case 'end':
      return [String(action.epoch), '-', escapeSingleLine(action.record), escapeSingleLine(action.audit)]
  }
}

function runStoreArguments(action: RunStoreAction): string[] {
  if (action.verb === 'list') return ['-']
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]*\/[a-z]+\.[a-z]+$/.test(action.path))
    throw new RangeError(`not the name of a file that a run keeps: ${JSON.stringify(action.path)}`)
  if (action.verb === 'new') return [action.path]
  const bytes = action.verb === 'put' ? [escapeBytes(action.bytes), String(action.bytes.length)] : []
  return [action.path, String(action.offset), ...bytes]
}

function validateNonce(nonce: string): string {
  if (!/^[a-z0-9]+$/i.test(nonce)) throw new RangeError('a nonce is letters and digits')
  return nonce
}

function escapeSingleLine(text: string): string {
  if (text.includes('\n')) throw new RangeError('what is said about a lease is one line')
  return escapeBytes(new TextEncoder().encode(text))
}

function commandArguments(line: CommandLine): string[] {
  if (line.argv.length === 0 || line.argv[0] === '') throw new RangeError('a command needs at least one word')
  const env = Object.entries(line.env)
  for (const [name] of env) {
    if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(name) || name.startsWith('rb_')) {
      throw new RangeError(
        `${JSON.stringify(name)} cannot be the name of an environment variable (letters, digits, _; not rb_…)`,
      )
    }
  }
  const stdin = line.stdin === undefined ? '-' : escapeBytes(new TextEncoder().encode(line.stdin))
  return [
    stdin === '-' && line.stdin !== undefined ? '\\0055' : stdin,
    String(env.length),
    ...env.flat(),
    ...line.argv,
  ]
}

/** Longer names are shortened with a hash, because file names and systemd unit names are limited to 255 bytes. */
const MAX_FOLDER_NAME_LENGTH = 200

/** Converts a job name into a unique, safe folder name. */
export function jobFolderName(name: string): string {
  const safe = name
    .replaceAll(/[^A-Za-z0-9._@-]/gu, char => encodeURIComponent(char).replace(/^[^%]$/, percentEncode))
    .replace(/^\./, '%2E')
  if (safe === '') throw new RangeError('a job has a name')
  if (safe.length <= MAX_FOLDER_NAME_LENGTH) return safe
  return `${safe.slice(0, 130).replaceAll('%', '_')}_${createHash('sha256').update(name).digest('hex')}`
}

function percentEncode(char: string): string {
  return `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
}

/** Escapes bytes for `printf %b`. Backslashes and non-printable bytes become octal escapes. */
export function escapeBytes(bytes: Uint8Array): string {
  let text = ''
  let plainFrom = 0
  const latin = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] ?? 0
    if ((byte >= 32 && byte < 127 && byte !== 92) || byte === 10 || byte === 9) continue
    text += `${latin.toString('latin1', plainFrom, i)}\\0${byte.toString(8).padStart(3, '0')}`
    plainFrom = i + 1
  }
  return text + latin.toString('latin1', plainFrom)
}

export function unescapeBytes(text: string): Uint8Array {
  const plain = text.replaceAll(/\\0([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  )
  return Uint8Array.from(Buffer.from(plain, 'latin1'))
}
