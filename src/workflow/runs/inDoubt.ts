import type { Step, StepId } from '../../plan/step.ts'
import type { Run } from '../../run/fold.ts'

/** The parsed `--assume` flag: for each step id, whether the user says that the step is done. */
export type Assumptions = ReadonlyMap<StepId, boolean>

/** Formats a value for `--assume`, such as `a=done,b=not-done`. It keeps the `given` entries and adds an entry for each step. */
export function formatAssumptions(
  given: Assumptions,
  steps: readonly Pick<Step, 'id'>[],
  isDone: boolean,
): string {
  const all = [...given, ...steps.map(({ id }) => [id, isDone] as const)]
  return all.map(([id, done]) => `${id}=${done ? 'done' : 'not-done'}`).join()
}

/** Returns the alternatives to a plain resume, after a run in which it is unknown whether a step completed. */
export function formatInDoubtAdvice({ steps }: Pick<Run, 'steps'>, id: string): string {
  const [step = '', stepRun] = [...steps].find(([, run]) => run.state === 'in-doubt' && run.failure) ?? []
  const failure = stepRun?.failure
  // An interrupted step has no command still running, so the usual advice to resume is enough.
  if (failure?.why === 'interrupted') return ''
  // No `--assume` advice is needed yet, because `runbook resume` first asks the host how the step has ended.
  if (failure?.why === 'unreachable')
    return `Resume when ${failure.host} is back. If it is gone for good, \`runbook status\` shows what to do.\n`
  const requests = [...steps].flatMap(([key, run]) =>
    run.failure && 'hasEnded' in run.failure ? { id: key } : [],
  )
  const resume = (isDone: boolean): string =>
    `  runbook resume ${id} --assume ${formatAssumptions(new Map(), requests.length > 0 ? requests : [{ id: step }], isDone)}`
  const lines =
    requests.length > 0
      ? [
          'The request may have reached the server, so a plain resume does not repeat it. To send it again:',
          resume(false),
          'To continue without sending it again:',
          resume(true),
        ]
      : [
          'If a resume cannot tell either, check the host. If the step has completed:',
          resume(true),
          'If it has not, run it again:',
          resume(false),
        ]
  return `${lines.join('\n')}\n`
}
