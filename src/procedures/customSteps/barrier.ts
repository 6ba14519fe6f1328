import type { Step, StepId } from '../../plan/step.ts'
import type { ExpandedEntry } from './expansion.ts'

/** Creates a step that only waits for `needs`. Many later steps can depend on it instead of on every earlier step. */
export function createBarrierStep(
  side: 'before' | 'after',
  { spec, slug, steps }: ExpandedEntry,
  needs: readonly StepId[],
): Step {
  const [first] = steps
  if (first === undefined) throw new Error(`'${spec.name}' has no steps`)
  const action = first.kind.slice(first.kind.indexOf('.') + 1)
  return {
    id: `steps.barrier@${first.host}:${side}-${action}-${slug}`,
    kind: 'steps.barrier',
    title: `all ${needs.length} steps ${side === 'before' ? 'before' : 'of'} '${spec.name}'`,
    section: first.section,
    host: first.host,
    needs,
    requires: [],
    during: [],
    goal: [],
    run: [],
    withinSeconds: 0,
    takes: { p50Seconds: 0, p90Seconds: 0 },
    risk: 'none',
    inDoubt: 'repeat',
    barrier: true,
  }
}
