import { parsePathQueryCommand } from '../../plan/pathProbe.ts'
import type { BatchCheck, BatchEffect, BatchStep } from '../batch.ts'
import type { CommandLine } from '../commandLine.ts'
import { CHECK_TIMEOUT_SECONDS } from './batch.ts'

/** The purpose of a check: 'needs' is a precondition, 'goal' detects work already done, 'after' verifies a change. */
export type CheckRole = 'needs' | 'goal' | 'after'

/** The remote calls that make up a batch. The host answers with a stream of progress events, not once per call. */
export type BatchCall =
  /** Starts a batch and creates the folders for the named jobs. */
  | { readonly call: 'batch'; readonly names: readonly string[] }
  | { readonly call: 'step' }
  /** Checks whether a path exists, without starting a process. */
  | { readonly call: 'there'; readonly role: CheckRole; readonly path: string }
  /** Checks the metadata of a path and, for a file, its checksum. */
  | {
      readonly call: 'see'
      readonly role: CheckRole
      readonly asks: 'path' | 'file'
      readonly holds: string
      readonly known: readonly [string, string]
      readonly path: string
    }
  /** Runs a check command. `seconds: 0` means no timeout. */
  | {
      readonly call: 'glance'
      readonly role: CheckRole
      readonly seconds: number
      readonly holds: string
      readonly known: readonly [string, string]
      readonly line: CommandLine
    }
  /**
   * Tells the host that all checks of a step have been sent and that the step's commands follow.
   * `always` is set if the step has no checks that could show the commands to be unnecessary.
   */
  | { readonly call: 'act'; readonly always?: true }
  | { readonly call: 'effect'; readonly name: string; readonly seconds: number; readonly line: CommandLine }
  | { readonly call: 'put'; readonly path: string; readonly mode: string; readonly bytes: Uint8Array }
  | { readonly call: 'over' }

/**
 * The progress events that a host prints while it runs a batch of steps:
 * - `there`, `seen`, `noted`: a check passed (`seen` carries its stdout, `noted` its stderr).
 * - `already`, `begun`, `done`: a step needed no change, started, or finished.
 * - `out`, `err`, `ended`: the output and exit of one command.
 * - `halt`: a check failed. `fenced`: the run lost its lock. `unable`: the host cannot run batches.
 */
export type BatchEventWord =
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
  | 'fenced'
  | 'unable'

export function buildBatchCalls(
  steps: readonly BatchStep[],
  upcomingJobs: readonly string[] = [],
): readonly BatchCall[] {
  const names = steps.flatMap(({ effects }) =>
    effects.flatMap(effect => ('job' in effect ? [effect.job] : [])),
  )
  return [
    { call: 'batch', names: [...names, ...upcomingJobs] },
    ...steps.flatMap(({ needs, goal, effects }): readonly BatchCall[] => [
      { call: 'step' },
      ...needs.map(check => encodeCheckAsRemoteCall('needs', check)),
      ...goal.map(check => encodeCheckAsRemoteCall('goal', check)),
      { call: 'act', ...(goal.length === 0 && { always: true }) },
      ...effects.map(toEffectCall),
      ...goal.map(check => encodeCheckAsRemoteCall('after', check)),
    ]),
    { call: 'over' },
  ]
}

/** The names of the host's shell functions for checks. */
const CHECK_CALLS = { runCommand: 'glance', testPathExists: 'there', inspectPath: 'see' } as const
const NO_TIMEOUT = 0
const pickPassAndFailGlobs = ({ holds, known }: BatchCheck['check']) => ({ holds, known })

function encodeCheckAsRemoteCall(role: CheckRole, { line, check }: BatchCheck): BatchCall {
  const pathQuery = parsePathQueryCommand(line.argv)
  const globs = pickPassAndFailGlobs(check)
  const seconds = check.quick ? NO_TIMEOUT : CHECK_TIMEOUT_SECONDS
  if (pathQuery === undefined) return { call: CHECK_CALLS.runCommand, role, seconds, ...globs, line }
  const { asks, path } = pathQuery
  const asksOnlyForExistence = asks === 'there'
  if (asksOnlyForExistence) return { call: CHECK_CALLS.testPathExists, role, path }
  return { call: CHECK_CALLS.inspectPath, role, asks, ...globs, path }
}

function toEffectCall(effect: BatchEffect): BatchCall {
  if ('write' in effect) return { call: 'put', path: effect.write, mode: effect.mode, bytes: effect.content }
  return { call: 'effect', name: effect.job, seconds: effect.timeoutSeconds, line: effect.exec }
}
