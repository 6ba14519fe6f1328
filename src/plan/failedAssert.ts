import { visitNestedObjects } from './collections.ts'
import type { Command, Step, StepId } from './step.ts'
import { readsRegisteredOutput } from './wrapped.ts'

/**
 * True if a failed `assert` step is bound to fail again on a resume, because none of the values that it tests would be refreshed.
 * @param repeated the steps that the resume runs again
 */
export function wouldAssertFailAgain(step: Step, repeated: readonly StepId[] = []): boolean {
  let readsAnew = step.retryGroups !== undefined || repeated.some(id => step.knownAfter?.includes(id))
  visitNestedObjects([step.goal, step.onlyFor], object => {
    const { argv } = object as Partial<Command>
    readsAnew ||= Array.isArray(argv) && !readsRegisteredOutput(argv)
  })
  return step.kind === 'step.assert' && !readsAnew
}
