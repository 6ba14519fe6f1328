import type { Exit } from '../../plan/fact.ts'
import { judgeAnswer, type ShellCheck, type ShellVerdict } from '../../plan/shellCheck.ts'
import type { Fence } from '../agent/lease.ts'
import type { CommandLine, Session } from '../session.ts'

/** A read-only command and the rule by which the host evaluates its result. */
export interface BatchCheck {
  readonly line: CommandLine
  readonly check: ShellCheck
}

/** A short command or a file write. A host never starts the same job name twice. */
export type BatchEffect =
  | { readonly exec: CommandLine; readonly job: string; readonly timeoutSeconds: number }
  | { readonly write: string; readonly content: Uint8Array; readonly mode: string }

/**
 * One step of a batch.
 * Its commands run if all `needs` checks pass and the `goal` checks do not all pass yet (or there are none).
 * The `goal` checks are run again afterwards.
 */
export interface BatchStep {
  readonly needs: readonly BatchCheck[]
  readonly goal: readonly BatchCheck[]
  readonly effects: readonly BatchEffect[]
}

/**
 * Receives the progress of a batch. `results` are the latest results of the goal checks.
 * - already: the goal was met beforehand. If `lost` is true, an earlier, disconnected attempt may have met the goal.
 * - begun, line, ended: start, output and exit of the effects.
 * - done: all effects succeeded and the goal is met.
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
  /** Job names of upcoming batches, so that the host can create all their job folders in one go. */
  readonly soon?: readonly string[]
  readonly fence?: Fence
  readonly listener: BatchListener
}

/**
 * Where a batch stopped: in a step's initial checks ('look'), in an effect, or in the final check ('goal'). 'unable'
 * means that the host does not support batches.
 */
export interface BatchStop {
  readonly index: number
  readonly at: 'look' | 'effect' | 'goal' | 'unable'
  /** True if the connection was lost during the batch, so unreported steps may have started. */
  readonly lost?: true
}

export const CHECK_TIMEOUT_SECONDS = 30

/** Runs a batch through ordinary session calls. Simulated hosts use this in place of agent/batch.sh. */
export async function runBatchSequentially(
  session: Pick<Session, 'probe' | 'exec' | 'write'>,
  { steps, fence, listener }: Batch,
): Promise<BatchStop | undefined> {
  const runChecks = async (
    checks: readonly BatchCheck[],
  ): Promise<{ readonly results: readonly Exit[]; readonly verdicts: readonly ShellVerdict[] }> => {
    const results = await session.probe(
      checks.map(({ line }) => line),
      { timeoutMs: CHECK_TIMEOUT_SECONDS * 1000 },
    )
    const verdicts = checks.map(({ check }, i) =>
      judgeAnswer(check, results[i] ?? { code: undefined, stdout: '', stderr: '' }),
    )
    return { results, verdicts }
  }
  for (const [index, { needs, goal, effects }] of steps.entries()) {
    const before = await runChecks([...needs, ...goal])
    const needed = before.verdicts.slice(0, needs.length)
    const wanted = before.verdicts.slice(needs.length)
    if (needed.some(verdict => verdict !== 'holds') || wanted.includes('unknown'))
      return { index, at: 'look' }
    if (goal.length > 0 && wanted.every(verdict => verdict === 'holds')) {
      listener.already(index, before.results.slice(needs.length), false)
      continue
    }
    listener.begun(index)
    for (const [at, effect] of effects.entries()) {
      const exit =
        'write' in effect
          ? await session.write(effect.write, effect.content, effect.mode, fence)
          : await session.exec(effect.exec, {
              job: effect.job,
              timeoutMs: effect.timeoutSeconds * 1000,
              onLine: (stream, text) => {
                listener.line(index, stream, text)
              },
              ...(fence && { fence }),
            })
      listener.ended(index, at, exit)
      if (exit.code !== 0 || exit.timedOut) return { index, at: 'effect' }
    }
    const after = await runChecks(goal)
    if (after.verdicts.some(verdict => verdict !== 'holds')) return { index, at: 'goal' }
    listener.done(index, after.results)
  }
  return undefined
}
