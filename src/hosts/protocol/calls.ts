import { createHash } from 'node:crypto'
import type { CommandLine } from '../commandLine.ts'
import type { JobCommand, RunnerCall } from './sequenceCalls.ts'
import type { Fence, RunStoreAction, LeaseAction } from '../agent/lease.ts'
import { isChildlessProgram } from './simpleCommand.ts'
import { quote } from '../../plan/quote.ts'
import type { ByteSource } from '../session.ts'

/** The settings of a new remote shell, sent with the call `hello`. */
export interface ShellSetup {
  /** Environment variables for all remote commands. These override the login environment. */
  readonly env?: CommandLine['env']
  /**
   * Shell code that the host runs before read-only commands, so that a query cannot make systemd start a service as a side
   * effect. The comment at the top of `base.sh` says how the code is called.
   */
  readonly probeGuard?: string
}

/**
 * A call to one of runbook's shell functions on a host, sent as the line `{ name arg arg; }`.
 * The braces ensure that the shell never runs a line that was cut off in transit.
 */
export type AgentCall =
  | ({ readonly call: 'hello'; readonly nonce: string } & ShellSetup)
  /**
   * Runs a read-only command on the host.
   * - 'probe': a single query
   * - 'joint': several queries merged into one command
   * - 'fallback': a single query that runs only if the merged command failed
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
      /** Number of paths, counted from the start of `paths`, for which the host computes a checksum. */
      readonly files: number
      readonly paths: readonly string[]
    }
  /** Starts one command as a background job. Does nothing if the host has already started a job with this name. */
  | ({ readonly call: 'job'; readonly id: number } & JobCommand)
  /** Starts a background job that runs several steps in order (a "sequence"), and streams the job's progress events. */
  | { readonly call: 'sequence'; readonly name: string; readonly steps: readonly RunnerCall[] }
  /** Stops a multi-step job (a "sequence") from starting any further command, and prints the job's log. */
  | { readonly call: 'recall'; readonly id: number; readonly name: string }
  /** Streams a job's output from the given byte offsets. `delays` lists the seconds to wait between polls. */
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
  /** Checks that this run still holds the host's lock. If not, the host rejects the remaining calls of the message. */
  | { readonly call: 'fence'; readonly epoch: number; readonly nonce: string }
  | { readonly call: 'lease'; readonly id: number; readonly act: LeaseAction }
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
  /** Runs a command with `bytes` as its stdin. The remote shell accepts no further calls afterwards. */
  | {
      readonly call: 'attach'
      readonly id: number
      readonly argv: readonly string[]
      readonly bytes: Pick<ByteSource, 'read'>
    }
  /** Writes one chunk of a large file, starting at block `from`. The bytes follow unescaped on stdin. */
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

/** The status words that a host prints when runbook polls a background job. */
export const JOB = { exited: 'rc', timedOut: 'late', lost: 'gone', notSeenYet: 'wait', unstarted: 'none' }

/**
 * Name of the script that undoes the failure that a disaster-recovery drill has injected. The failure may be a full disk, so the
 * host starts this script even if it cannot write the job's usual files.
 */
const DRILL_UNDO = 'runbook-drill-undo'

export function fenceCalls(fence: Fence | undefined): AgentCall[] {
  return fence === undefined ? [] : [{ call: 'fence', ...fence }]
}

/** @throws RangeError if an argument contains NUL, a variable name is invalid, or the command is empty */
export function encodeCall(call: AgentCall | RunnerCall): string {
  const name = shellFunctionName(call)
  return `{ rb_${name} ${callArguments(call).map(String).map(quote).join(' ')}; }\n`
}

function shellFunctionName(call: AgentCall | RunnerCall): string {
  if (call.call === 'audit') return 'lease'
  return call.call === 'effect' && !call.renews && isChildlessProgram(call.line) ? 'plain' : call.call
}

function callArguments(call: AgentCall | RunnerCall): (string | number)[] {
  switch (call.call) {
    case 'hello':
      return [
        call.nonce,
        ...Object.entries(call.env ?? {}).map(([name, value]) => `${name}=${value}`),
        ...(call.probeGuard === undefined ? [] : [`rb_guard=${call.probeGuard}`]),
      ]
    case 'more':
      return [call.text]
    case 'probe':
    case 'joint':
    case 'fallback':
      return [call.id, call.seconds, ...encodeCommandAsShellArguments(call.line)]
    case 'paths':
      return [call.id, call.seconds, call.files, ...call.paths]
    case 'job': {
      const steps = encodeCall({ call: 'act', always: true }) + encodeCall({ ...call, call: 'effect' })
      return [
        call.id,
        jobFolderName(call.name),
        steps,
        ...(call.line.argv[3] === DRILL_UNDO ? ['urgent'] : []),
      ]
    }
    case 'recall':
      return [call.id, jobFolderName(call.name)]
    case 'follow':
      return [call.id, jobFolderName(call.name), call.out, call.err, ...call.delays]
    case 'open':
      return [call.id, call.path, call.mode]
    case 'sequence':
      return [
        jobFolderName(call.name),
        call.steps.map(encodeCall).join(''),
        ...call.steps.filter(step => step.call === 'effect').map(({ name }) => jobFolderName(name)),
      ]
    case 'there':
      return [call.role, call.path]
    case 'see':
      return [call.role, call.asks, call.holds, call.known.join(';'), call.path]
    case 'glance':
      return [
        call.role,
        call.seconds,
        call.holds,
        call.known.join(';'),
        ...encodeCommandAsShellArguments(call.line),
      ]
    case 'act':
      return call.always === true ? ['always'] : []
    case 'step':
    case 'silent':
      return []
    case 'effect':
      return [
        jobFolderName(call.name),
        `${call.renews ? '+' : ''}${call.seconds}`,
        ...encodeCommandAsShellArguments(call.line),
      ]
    case 'put':
      return [call.path, call.mode, escapeBytes(call.bytes)]
    case 'data':
      return [escapeBytes(call.bytes)]
    case 'close':
      return [call.id, call.size]
    case 'fence':
      return [call.epoch, validateNonce(call.nonce)]
    case 'lease':
      return [call.id, call.act.verb, ...encodeLockRequestArgs(call.act)]
    case 'audit':
      return [call.id, 'audit', call.lines]
    case 'keep':
      return [call.id, call.act.verb, ...encodeRunFileRequestArgs(call.act)]
    case 'read':
      return [call.id, call.path, call.from, call.blocks]
    case 'attach':
      return [call.id, ...call.argv]
    case 'take':
      return [call.id, call.path, call.from, call.mode, call.bytes.length]
  }
}

function encodeLockRequestArgs(action: LeaseAction): (string | number)[] {
  switch (action.verb) {
    case 'look':
      return []
    case 'take':
      return [
        action.over,
        validateNonce(action.nonce),
        escapeSingleLine(action.record),
        escapeSingleLine(action.audit),
      ]
    case 'beat':
      return [action.epoch]
    case 'end':
      return [
        action.epoch,
        action.nonce === undefined ? NO_VALUE : validateNonce(action.nonce),
        escapeSingleLine(action.record),
        escapeSingleLine(action.audit),
      ]
  }
}

const RUN_FILE_PATH = /^[A-Za-z0-9][A-Za-z0-9._-]*\/[a-z]+\.[a-z]+$/

function encodeRunFileRequestArgs(action: RunStoreAction): (string | number)[] {
  if (action.verb === 'list') return ['-']
  if (!RUN_FILE_PATH.test(action.path))
    throw new RangeError(`invalid path for a stored run record: ${JSON.stringify(action.path)}`)
  if (action.verb === 'new') return [action.path]
  const bytes = action.verb === 'put' ? [escapeBytes(action.bytes), action.bytes.length] : []
  return [action.path, action.offset, ...bytes]
}

function validateNonce(nonce: string): string {
  if (!/^[a-z0-9]+$/i.test(nonce)) throw new RangeError('a nonce must contain only letters and digits')
  return nonce
}

function escapeSingleLine(text: string): string {
  if (text.includes('\n')) throw new RangeError('the text stored with a host lock must be a single line')
  return escapeBytes(new TextEncoder().encode(text))
}

const NO_VALUE = '-'
const OCTAL_ESCAPED_DASH = '\\0055'

function encodeCommandAsShellArguments(line: CommandLine): string[] {
  if (line.argv.length === 0 || line.argv[0] === '') throw new RangeError('a command needs at least one word')
  const env = Object.entries(line.env)
  for (const [name] of env) {
    if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(name) || name.startsWith('rb_')) {
      throw new RangeError(
        `${JSON.stringify(name)} cannot be the name of an environment variable (letters, digits, _; not rb_…)`,
      )
    }
  }
  const stdin = line.stdin === undefined ? NO_VALUE : escapeBytes(new TextEncoder().encode(line.stdin))
  const isLiteralDash = line.stdin === NO_VALUE
  return [isLiteralDash ? OCTAL_ESCAPED_DASH : stdin, String(env.length), ...env.flat(), ...line.argv]
}

/** Longer job folder names are shortened with a hash, because file and systemd unit names allow only 255 bytes. */
const MAX_FOLDER_NAME_LENGTH = 200

export function jobFolderName(jobName: string): string {
  const encodedName = jobName.replaceAll(/[^A-Za-z0-9._@-]/gu, percentEncode).replace(/^\./, '%2E')
  if (encodedName === '') throw new RangeError('a job name must not be empty')
  if (encodedName.length <= MAX_FOLDER_NAME_LENGTH) return encodedName
  const readableStart = encodedName.slice(0, 130).replaceAll('%', '_')
  return `${readableStart}_${createHash('sha256').update(jobName).digest('hex')}`
}

function percentEncode(char: string): string {
  const encoded = encodeURIComponent(char)
  return encoded === char ? `%${char.charCodeAt(0).toString(16).toUpperCase()}` : encoded
}

const BACKSLASH_OR_UNPRINTABLE = /\\|[^\t\n -~]/g

/** Escapes bytes for `printf %b`. */
export function escapeBytes(bytes: Uint8Array): string {
  const toOctalEscape = (char: string): string => `\\0${char.charCodeAt(0).toString(8).padStart(3, '0')}`
  return Buffer.from(bytes).toString('latin1').replaceAll(BACKSLASH_OR_UNPRINTABLE, toOctalEscape)
}

export function unescapeBytes(text: string): Uint8Array {
  const plain = text.replaceAll(/\\0([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  )
  return Uint8Array.from(Buffer.from(plain, 'latin1'))
}
