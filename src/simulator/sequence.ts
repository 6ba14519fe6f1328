import {
  CHECK_TIMEOUT_SECONDS,
  type Sequence,
  type SequenceCheck,
  type SequenceStop,
} from '../hosts/sequence.ts'
import type { Session } from '../hosts/session.ts'
import { classifyCommandResultByGlobs } from '../plan/shellCheck.ts'

/** A session to a simulated host. */
export interface SimulatedSession extends Session {
  /**
   * Appends to the progress log of a batch of steps ("sequence"). Returns false if runbook has told the host to stop that batch.
   */
  readonly appendToLog?: (name: string, lines: readonly ('begun' | 'done')[]) => boolean
}

/**
 * Simulates runner.sh, which runs a batch of steps ("sequence") on a host. Makes separate session calls for checks and commands.
 */
export async function simulateSequence(
  session: Pick<SimulatedSession, 'probe' | 'exec' | 'write' | 'appendToLog'>,
  { name, steps, fence, stop, listener }: Sequence,
): Promise<SequenceStop | undefined> {
  const log = (...lines: readonly ('begun' | 'done')[]): boolean => session.appendToLog?.(name, lines) ?? true
  const runChecks = async (checks: readonly SequenceCheck[]) => {
    const lines = checks.map(({ line }) => line)
    const results = await session.probe(lines, { timeoutMs: CHECK_TIMEOUT_SECONDS * 1000 })
    const verdicts = checks.map(({ check }, i) =>
      classifyCommandResultByGlobs(check, results[i] ?? { code: undefined, stdout: '', stderr: '' }),
    )
    return { results, verdicts }
  }
  for (const [index, { needs, goal, effects }] of steps.entries()) {
    if (!log() || stop?.aborted) return { index, at: 'start' }
    const before = await runChecks([...needs, ...goal])
    const preconditionVerdicts = before.verdicts.slice(0, needs.length)
    const goalVerdicts = before.verdicts.slice(needs.length)
    if (preconditionVerdicts.some(verdict => verdict !== 'holds') || goalVerdicts.includes('unknown'))
      return { index, at: 'look' }
    if (goal.length > 0 && goalVerdicts.every(verdict => verdict === 'holds')) {
      log('done')
      listener.already(index, before.results.slice(needs.length))
      continue
    }
    listener.begun(index)
    for (const [effectIndex, effect] of effects.entries()) {
      if (!log('begun')) return { index, at: 'effect' }
      const exit =
        'write' in effect
          ? await session.write(effect.write, effect.content, effect.mode, fence)
          : await session.exec(effect.exec, {
              job: effect.job,
              timeoutMs: effect.timeoutSeconds * 1000,
              onLine: (stream, text) =>
                effect.isOutputJudged ? undefined : listener.line(index, stream, text),
              ...(fence && { fence }),
            })
      const needsJudging =
        'exec' in effect && effect.isOutputJudged === true && exit.stdout + exit.stderr !== ''
      if (exit.code === undefined || exit.timedOut || needsJudging) return { index, at: 'running' }
      listener.ended(index, effectIndex, exit)
      if (exit.code !== 0) return { index, at: 'effect' }
    }
    const after = await runChecks(goal)
    if (after.verdicts.some(verdict => verdict !== 'holds')) return { index, at: 'goal' }
    log('done')
    listener.done(index, after.results)
  }
  return undefined
}
