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

/** Returns the operator's options after a run in which it is unknown whether a step completed. */
export function formatInDoubtAdvice({ steps }: Pick<Run, 'steps'>, id: string): string {
  const [step = '', stepRun] = [...steps].find(([, run]) => run.state === 'in-doubt' && run.failure) ?? []
  const failure = stepRun?.failure
  // An interrupted step has no command still running, so the usual advice to resume is enough.
  if (failure?.why === 'interrupted') return ''
  const requests = [...steps].flatMap(([key, run]) =>
    run.failure && 'hasEnded' in run.failure ? { id: key } : [],
  )
  const resume = (isDone: boolean): string =>
    `  runbook resume ${id} --assume ${formatAssumptions(new Map(), requests.length > 0 ? requests : [{ id: step }], isDone)}`
  const choices = [
    ...(requests.length > 0
      ? [
          'The request may have reached the server, so a plain resume does not repeat it. Choose one of:',
          `${resume(false)}   send it again`,
          `${resume(true)}       go on without sending it again`,
        ]
      : [
          'Look at the host, then one of:',
          `${resume(true)}       the step completed`,
          `${resume(false)}   it did not: run it again`,
          `  runbook rollback ${id}   undo what this run changed`,
        ]),
    `  runbook abandon ${id}    leave it as it is\n`,
  ].join('\n')
  if (failure?.why !== 'unreachable') return choices
  return `When ${failure.host} is reachable again, a resume can ask it for the step's result:\n  runbook resume ${id}\n${choices}`
}
