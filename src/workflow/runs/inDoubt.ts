import type { Run } from '../../run/fold.ts'

/** Returns the operator's options after a run in which it is unknown whether a step completed. */
export function formatInDoubtAdvice({ steps }: Pick<Run, 'steps'>, id: string): string {
  const [step = '', stepRun] = [...steps].find(([, run]) => run.state === 'in-doubt' && run.failure) ?? []
  const failure = stepRun?.failure
  // An interrupted step has no command still running, so the usual advice to resume is enough.
  if (failure?.why === 'interrupted') return ''
  const choices = [
    'Look at the host, then one of:',
    `  runbook resume ${id} --assume ${step}=done       the step completed`,
    `  runbook resume ${id} --assume ${step}=not-done   it did not: run it again`,
    `  runbook rollback ${id}   undo what this run changed`,
    `  runbook abandon ${id}    leave it as it is\n`,
  ].join('\n')
  if (failure?.why !== 'unreachable') return choices
  return `When ${failure.host} is reachable again, a resume can ask it for the step's result:\n  runbook resume ${id}\n${choices}`
}
