import { visitNestedObjects } from './collections.ts'
import type { Command, Step, StepId } from './step.ts'
import { readsRegisteredOutput } from './wrapped.ts'

/**
 * True if resuming cannot help a failed `assert` step, because the step would test the same values again.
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
