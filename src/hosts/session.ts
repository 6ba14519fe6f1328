import type { Writable } from 'node:stream'
import type { Exit } from '../plan/exit.ts'
import type { Host } from '../plan/step.ts'
import type { Fence, RunStoreAction, LeaseAction, LeaseStatus } from './agent/lease.ts'
import type { Sequence, SequenceLog, SequenceStop } from './sequence.ts'
import type { CommandLine } from './commandLine.ts'

export interface ExecOptions {
  /** Unique name of the job. If the host has already run this job, `exec` returns its result without rerunning it. */
  readonly job: string
  /** If true, only fetches the result of a job started earlier. If there is no such job, `code` is undefined. */
  readonly attachOnly?: true
  /** The run's lock on the host. If another run has taken the lock, the job does not start and `exec` throws Fenced. */
  readonly fence?: Fence
  readonly timeoutMs: number
  /** True to restart the timeout while the command is making progress, meaning that it reads or writes at least 25 kB a second. */
  readonly renewsTimeout?: boolean
  readonly onLine: (stream: 'out' | 'err', text: string) => void
}

export interface ProbeOptions {
  readonly timeoutMs: number
  /** Receives the state of the host's lock, which is read in the same round trip just before the commands run. */
  readonly onLease?: (lease: LeaseStatus) => void
}

/** The standard streams of a command. */
export interface Attachment {
  readonly input: AsyncIterable<Uint8Array>
  readonly out: Writable
  readonly err: Writable
}

/** The exit code of `timeout`. A command can also exit with 124 by itself, so check `timedOut` to be sure. */
export const TIMED_OUT = 124
export const NOT_STARTED_CODE = 126

/** An open session with one host. Methods may be called concurrently, and throw Unreachable if the host is lost. */
export interface Session {
  /** Runs read-only commands in one round trip and returns their results in the same order. */
  probe(lines: readonly CommandLine[], options: ProbeOptions): Promise<readonly Exit[]>
  /**
   * Runs a read-only command that blocks until something happens (a long poll).
   * Returns 'ended' on exit code 0, 'expired' after the timeout, and 'failed' if the host cannot run such a command.
   */
  hold?(line: CommandLine, timeoutMs: number): Promise<'ended' | 'expired' | 'failed'>
  /** Runs a command that changes the host, as a background job. The result has `code: undefined` if the outcome is unknown. */
  exec(line: CommandLine, options: ExecOptions): Promise<Exit>
  /** Writes a file atomically, by renaming a temporary file that already has the right mode. */
  write(path: string, content: Uint8Array, mode: string, fence?: Fence): Promise<Exit>
  /**
   * Runs several steps as one job, in one round trip. The host runs each step's checks before and after the step's commands.
   * Returns the step at which the job stopped early, or undefined if all steps succeeded.
   * @throws Fenced
   */
  sequence?(sequence: Sequence): Promise<SequenceStop | undefined>
  /** Stops a multi-step job from starting any further command, and returns the job's log. */
  recall?(name: string): Promise<SequenceLog>
  /** Reads, takes, renews or ends the host's lease. Absent if the session does not support leases. */
  lease?(act: LeaseAction): Promise<LeaseStatus>
  /** Reads or writes run records stored on the host. Returns undefined if the file is missing or not writable. */
  runStore?(act: RunStoreAction): Promise<Uint8Array | undefined>
  audit?(lines: number): Promise<string>
  /** Returns the host key as 'ssh-ed25519 SHA256:…', or undefined if the transport has no host key. */
  hostKey?(): Promise<string | undefined>
  /** Reads part of a file, measured in 64 KiB blocks. Returns undefined if the file is missing. */
  read?(path: string, from: number, blocks: number): Promise<FileChunk | undefined>
  /**
   * Runs a command and streams its stdout to `output`, with backpressure. The command is ended if `output` is destroyed, or if
   * the command prints nothing for `timeoutMs`. Unlike with `exec`, we cannot reattach after a lost connection, so the result
   * then has `code: undefined`.
   * @param onErrorLine receives each line of stderr as it arrives. The result still contains those lines.
   */
  stream?(
    line: CommandLine,
    output: Writable,
    timeoutMs: number,
    onErrorLine?: (text: string) => void,
  ): Promise<Exit>
  /** Runs a command without a time limit, connected to these streams. Returns its exit code, or undefined if the connection is lost. */
  attach?(argv: readonly string[], streams: Attachment): Promise<number | undefined>
  /** Writes one chunk of a large file at block offset `from`, discarding anything after that offset. Safe to retry. */
  take?(
    path: string,
    from: number,
    bytes: Uint8Array | ByteSource,
    mode: string,
    fence?: Fence,
  ): Promise<Exit>
  close(): Promise<void>
}

/** A stream of bytes that can be read again from the start after a lost connection. */
export interface ByteSource {
  readonly length: number
  readonly read: () => AsyncIterable<Uint8Array>
}

export interface FileChunk {
  readonly bytes: Uint8Array
  /** Size of the whole file in bytes. */
  readonly size: number
}

/** @throws Unreachable */
export type Connect = (host: Host) => Promise<Session>

export type UnreachableReason = 'connect' | 'hostkey' | 'auth' | 'sudo' | 'lost' | 'timeout'

/** The connection or login to a host failed. `help` tells the user what to do next. */
export class Unreachable extends Error {
  override readonly name = 'Unreachable'
  readonly host: string
  readonly reason: UnreachableReason
  readonly help: string
  constructor(host: string, reason: UnreachableReason, message: string, help: string) {
    super(message)
    this.host = host
    this.reason = reason
    this.help = help
  }
}

/** The SSH server closed the connection before sending its banner, as sshd does under too many logins. Safe to retry. */
export class DroppedBeforeBanner extends Unreachable {}

/** True if the host is up, but runbook could not log in. */
export function isLoginRefused({ reason }: Unreachable): boolean {
  return reason === 'hostkey' || reason === 'auth' || reason === 'sudo'
}
