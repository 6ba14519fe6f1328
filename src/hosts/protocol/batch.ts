import { classifyCommandResultByGlobs } from '../../plan/shellCheck.ts'
import type { Batch, BatchStop, BatchCheck } from '../batch.ts'
import type { Session } from '../session.ts'

export const CHECK_TIMEOUT_SECONDS = 30

/** Runs a batch of steps with one call per check and command. Used for simulated hosts, which have no real shell. */
export async function runBatchSequentially(
  session: Pick<Session, 'probe' | 'exec' | 'write'>,
  { steps, fence, listener }: Batch,
): Promise<BatchStop | undefined> {
  const runChecks = async (checks: readonly BatchCheck[]) => {
    const lines = checks.map(({ line }) => line)
    const results = await session.probe(lines, { timeoutMs: CHECK_TIMEOUT_SECONDS * 1000 })
    const verdicts = checks.map(({ check }, i) =>
      classifyCommandResultByGlobs(check, results[i] ?? { code: undefined, stdout: '', stderr: '' }),
    )
    return { results, verdicts }
  }
  for (const [index, { needs, goal, effects }] of steps.entries()) {
    const before = await runChecks([...needs, ...goal])
    const preconditionVerdicts = before.verdicts.slice(0, needs.length)
    const goalVerdicts = before.verdicts.slice(needs.length)
    if (preconditionVerdicts.some(verdict => verdict !== 'holds') || goalVerdicts.includes('unknown'))
      return { index, at: 'look' }
    if (goal.length > 0 && goalVerdicts.every(verdict => verdict === 'holds')) {
      listener.already(index, before.results.slice(needs.length), false)
      continue
    }
    listener.begun(index)
    for (const [effectIndex, effect] of effects.entries()) {
      const exit =
        'write' in effect
          ? await session.write(effect.write, effect.content, effect.mode, fence)
          : await session.exec(effect.exec, {
              job: effect.job,
              timeoutMs: effect.timeoutSeconds * 1000,
              onLine: (stream, text) => listener.line(index, stream, text),
              ...(fence && { fence }),
            })
      listener.ended(index, effectIndex, exit)
      if (exit.code !== 0 || exit.timedOut) return { index, at: 'effect' }
    }
    const after = await runChecks(goal)
    if (after.verdicts.some(verdict => verdict !== 'holds')) return { index, at: 'goal' }
    listener.done(index, after.results)
  }
  return undefined
}
