import type { Exit } from '../plan/exit.ts'
import type { ShellCheck } from '../plan/shellCheck.ts'
import type { Fence } from './agent/lease.ts'
import type { CommandLine } from './commandLine.ts'

/** A read-only command and the rule by which the host evaluates its result. */
export interface BatchCheck {
  readonly line: CommandLine
  readonly check: ShellCheck
}

/** A change that a batch makes on a host: a short command or a file write. */
export type BatchEffect =
  | { readonly exec: CommandLine; readonly job: string; readonly timeoutSeconds: number }
  | { readonly write: string; readonly content: Uint8Array; readonly mode: string }

/** A step whose commands run only if its preconditions (`needs`) pass and its desired state (`goal`) is not met yet. */
export interface BatchStep {
  readonly needs: readonly BatchCheck[]
  readonly goal: readonly BatchCheck[]
  readonly effects: readonly BatchEffect[]
}

/**
 * Callbacks that report the progress of each step in a batch.
 * `already` is called for a step that needed no change. If `lost` is true, the connection dropped earlier, so the step may have
 * made its change before the drop.
 */
export interface BatchListener {
  already(index: number, results: readonly Exit[], lost: boolean): void
  begun(index: number): void
  line(index: number, stream: 'out' | 'err', text: string): void
  ended(index: number, effect: number, exit: Exit): void
  done(index: number, results: readonly Exit[]): void
}

/** Steps that run in order until the first failure. */
export interface Batch {
  readonly steps: readonly BatchStep[]
  /** Names of upcoming background jobs. The host creates their working folders in advance, to save time later. */
  readonly soon?: readonly string[]
  readonly fence?: Fence
  readonly listener: BatchListener
}

/**
 * The point at which a batch of steps stopped: the index of the step, and its phase.
 * - 'look': the checks before the change
 * - 'effect': the change itself
 * - 'goal': the checks after the change
 * - 'unable': the host cannot run batches
 */
export interface BatchStop {
  readonly index: number
  readonly at: 'look' | 'effect' | 'goal' | 'unable'
  /** True if the connection was lost during the batch, so unreported steps may have started. */
  readonly lost?: true
}
