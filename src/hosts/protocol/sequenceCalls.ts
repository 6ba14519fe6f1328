import { parsePathQueryCommand } from '../../plan/pathProbe.ts'
import {
  CHECK_TIMEOUT_SECONDS,
  type SequenceCheck,
  type SequenceEffect,
  type SequenceStep,
} from '../sequence.ts'
import type { CommandLine } from '../commandLine.ts'

/**
 * Why a check runs:
 * - 'needs': it is a precondition of the step
 * - 'goal': it runs before the step's commands, which are skipped if the host is already in the desired state
 * - 'after': it runs after the step's commands, to verify that they worked
 */
export type CheckRole = 'needs' | 'goal' | 'after'

/**
 * The shell function calls that make up a multi-step job. The host does not reply to each call. Instead, it prints a stream of
 * progress events.
 */
export type RunnerCall =
  | { readonly call: 'step' }
  /** Checks whether a path exists, without starting a process. */
  | { readonly call: 'there'; readonly role: CheckRole; readonly path: string }
  /** Checks the metadata of a path and, for a file, its checksum. */
  | {
      readonly call: 'see'
      readonly role: CheckRole
      readonly asks: 'path' | 'file'
      readonly holds: string
      readonly known: readonly string[]
      readonly path: string
    }
  /** Runs a check command. `seconds: 0` means no timeout. */
  | {
      readonly call: 'glance'
      readonly role: CheckRole
      readonly seconds: number
      readonly holds: string
      readonly known: readonly string[]
      readonly line: CommandLine
    }
  /**
   * Marks the end of a step's checks. The host now uses their results to decide whether to run the step's commands. With
   * `always`, the commands run even though the step has no checks of the desired state.
   */
  | { readonly call: 'act'; readonly always?: true }
  /** If the next command prints anything, the host stops the job there, so that runbook can inspect the output for errors. */
  | { readonly call: 'silent' }
  | ({ readonly call: 'effect' } & JobCommand)
  | { readonly call: 'put'; readonly path: string; readonly mode: string; readonly bytes: Uint8Array }

export interface JobCommand {
  readonly name: string
  readonly seconds: number
  /** True if the timeout restarts as long as the command keeps reading or writing data. Sent to the host as `+SECONDS`. */
  readonly renews?: boolean
  readonly line: CommandLine
}

/**
 * The progress events that a host prints while it runs several steps as one job:
 * - `there`: a check found that a path exists.
 * - `seen`, `noted`: a check passed. Its stdout follows `seen`, and its stderr follows `noted`.
 * - `already`, `begun`, `done`: a step needed no change, started, or finished.
 * - `out`, `err`, `ended`: the stdout, stderr and exit code of a command.
 * - `halt`: the job stops. The next word is a phase (see `SequenceStop`), or `fenced` if the run has lost the host's lock.
 */
export type SequenceEventWord =
  | 'there'
  | 'seen'
  | 'noted'
  | 'already'
  | 'begun'
  | 'out'
  | 'err'
  | 'ended'
  | 'done'
  | 'halt'

export function buildRunnerCalls({ needs, goal, effects }: SequenceStep): readonly RunnerCall[] {
  return [
    { call: 'step' },
    ...needs.map(check => encodeCheckAsRemoteCall('needs', check)),
    ...goal.map(check => encodeCheckAsRemoteCall('goal', check)),
    { call: 'act', ...(goal.length === 0 && { always: true }) },
    ...effects.flatMap(toEffectCalls),
    ...goal.map(check => encodeCheckAsRemoteCall('after', check)),
  ]
}

/** The names of the host's shell functions for checks. */
const CHECK_CALLS = { runCommand: 'glance', testPathExists: 'there', inspectPath: 'see' } as const
const NO_TIMEOUT = 0
const pickPassAndFailGlobs = ({ holds, known }: SequenceCheck['check']) => ({ holds, known })

function encodeCheckAsRemoteCall(role: CheckRole, { line, check }: SequenceCheck): RunnerCall {
  const pathQuery = parsePathQueryCommand(line.argv)
  const globs = pickPassAndFailGlobs(check)
  const seconds = check.quick ? NO_TIMEOUT : CHECK_TIMEOUT_SECONDS
  if (pathQuery === undefined) return { call: CHECK_CALLS.runCommand, role, seconds, ...globs, line }
  const { asks, path } = pathQuery
  const asksOnlyForExistence = asks === 'there'
  if (asksOnlyForExistence) return { call: CHECK_CALLS.testPathExists, role, path }
  return { call: CHECK_CALLS.inspectPath, role, asks, ...globs, path }
}

function toEffectCalls(effect: SequenceEffect): readonly RunnerCall[] {
  if ('write' in effect)
    return [{ call: 'put', path: effect.write, mode: effect.mode, bytes: effect.content }]
  const call = {
    call: 'effect',
    name: effect.job,
    seconds: effect.timeoutSeconds,
    line: effect.exec,
  } as const
  return effect.isOutputJudged ? [{ call: 'silent' }, call] : [call]
}
