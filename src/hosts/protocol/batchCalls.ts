import { parsePathProbe } from '../../plan/pathProbe.ts'
import { type BatchCheck, type BatchEffect, type BatchStep, CHECK_TIMEOUT_SECONDS } from './batch.ts'
import type { CommandLine } from '../session.ts'

/**
 * When a check runs: as a precondition, before the step's commands to see if they are needed, or after them to
 * verify the result.
 */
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
  /** Ends the initial checks of a step. With `always`, the step's commands run whatever the checks found. */
  | { readonly call: 'act'; readonly always?: true }
  | { readonly call: 'effect'; readonly name: string; readonly seconds: number; readonly line: CommandLine }
  | { readonly call: 'put'; readonly path: string; readonly mode: string; readonly bytes: Uint8Array }
  | { readonly call: 'over' }

/**
 * The progress events that a host prints during a batch:
 * - `there`, `seen CODE`: a goal check passed. Stdout follows `seen`; the first line of stderr follows `noted`.
 * - `already`: the step had nothing to do.
 * - `begun`, then `out`, `err` and `ended STATE [CODE]` for each effect, then `done`.
 * - `halt look|goal`, `fenced`, `unable`: the batch stopped (failed check, lost lease, or batches unsupported).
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
      ...needs.map(check => toAgentCallForCheck('needs', check)),
      ...goal.map(check => toAgentCallForCheck('goal', check)),
      { call: 'act', ...(goal.length === 0 && { always: true }) },
      ...effects.map(toEffectCall),
      ...goal.map(check => toAgentCallForCheck('after', check)),
    ]),
    { call: 'over' },
  ]
}

function toAgentCallForCheck(role: CheckRole, { line, check }: BatchCheck): BatchCall {
  const pathQuery = parsePathProbe(line.argv)
  if (pathQuery?.asks === 'there') return { call: 'there', role, path: pathQuery.path }
  const { holds, known } = check
  if (pathQuery !== undefined)
    return { call: 'see', role, asks: pathQuery.asks, holds, known, path: pathQuery.path }
  return { call: 'glance', role, seconds: check.quick ? 0 : CHECK_TIMEOUT_SECONDS, holds, known, line }
}

function toEffectCall(effect: BatchEffect): BatchCall {
  if ('write' in effect) return { call: 'put', path: effect.write, mode: effect.mode, bytes: effect.content }
  return { call: 'effect', name: effect.job, seconds: effect.timeoutSeconds, line: effect.exec }
}
