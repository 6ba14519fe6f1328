import type { Exit } from '../plan/exit.ts'
import type { ShellCheck } from '../plan/shellCheck.ts'
import type { Fence } from './agent/lease.ts'
import type { CommandLine } from './commandLine.ts'

/** A read-only command and the rule by which the host evaluates its result. */
export interface SequenceCheck {
  readonly line: CommandLine
  readonly check: ShellCheck
}

/** A change that a sequence makes on a host: a command or a file write. */
export type SequenceEffect =
  | {
      readonly exec: CommandLine
      readonly job: string
      readonly timeoutSeconds: number
      /**
       * True if the command's output may indicate a failure despite exit code 0. If such a command prints anything, the host does
       * not start the next step, and runbook fetches and inspects the output.
       */
      readonly isOutputJudged?: boolean
    }
  | { readonly write: string; readonly content: Uint8Array; readonly mode: string }

/** A step whose commands run only if its preconditions (`needs`) pass and its desired state (`goal`) is not met yet. */
export interface SequenceStep {
  readonly needs: readonly SequenceCheck[]
  readonly goal: readonly SequenceCheck[]
  readonly effects: readonly SequenceEffect[]
}

/** Callbacks that report the progress of each step. `already` is called for a step that needed no change. */
export interface SequenceListener {
  already(index: number, results: readonly Exit[]): void
  begun(index: number): void
  line(index: number, stream: 'out' | 'err', text: string): void
  ended(index: number, effect: number, exit: Exit): void
  done(index: number, results: readonly Exit[]): void
}

/** Several steps that a host runs in order as one job, to save round trips. The job ends early if a step fails or is slow. */
export interface Sequence {
  /** The job's name, which must never have been used on this host before. */
  readonly name: string
  readonly steps: readonly SequenceStep[]
  readonly fence?: Fence
  /** When this signal is aborted, the host finishes the current step and starts no further steps. */
  readonly stop?: AbortSignal
  readonly listener: SequenceListener
}

/** A host's log of a multi-step job, read after the job was told not to start any further command. */
export interface SequenceLog {
  /** The result of each finished step, in order. 'already' means that the step needed no change. */
  readonly finished: readonly ('already' | 'changed')[]
  /** Number of commands and file writes that the first unfinished step has started. */
  readonly begunEffects: number
  /**
   * How complete the log is:
   * - 'whole': the log lists everything that has started
   * - 'none': there is no log. This means that nothing has started, unless the host has rebooted or been restored since
   * - 'partial': more may have started than the log shows
   */
  readonly extent: 'whole' | 'none' | 'partial'
}

/**
 * Where a multi-step job ended early: `index` is the step, and `at` says how far that step got.
 * - 'start': the step has not started, and nothing is wrong with it
 * - 'look': the host stopped at the checks that run before the step's changes
 * - 'effect': a command or file write failed, or the host did not start it and runbook has to
 * - 'running': a command may still be running
 * - 'goal': the host stopped at the checks that verify the step's changes
 * - 'lost': the connection was lost, and `log` shows what the host did
 * Except in the case 'lost', no later step has started.
 */
export type SequenceStop =
  | { readonly index: number; readonly at: 'start' | 'look' | 'effect' | 'running' | 'goal' }
  | { readonly index: number; readonly at: 'lost'; readonly log: SequenceLog }

export const CHECK_TIMEOUT_SECONDS = 30

/** Parses a host's log of a multi-step job. Stops at the first garbled line, which a power loss can leave behind. */
export function parseSequenceLog(lines: readonly string[], extent: SequenceLog['extent']): SequenceLog {
  const finished: ('already' | 'changed')[] = []
  let begunEffects = 0
  for (const line of lines) {
    if (line === 'begun') begunEffects += 1
    else if (line === 'done') {
      finished.push(begunEffects > 0 ? 'changed' : 'already')
      begunEffects = 0
    } else return { finished, begunEffects, extent: 'partial' }
  }
  return { finished, begunEffects, extent }
}
