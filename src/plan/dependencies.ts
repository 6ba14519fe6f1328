import type { KindName } from './names.gen.ts'
import type { Step, StepId } from './step.ts'

export function chainSteps(needsOfFirstStep: readonly StepId[], steps: readonly Step[]): readonly Step[] {
  return steps.map((step, i) => {
    const previous = steps[i - 1]
    return { ...step, needs: previous === undefined ? needsOfFirstStep : [previous.id] }
  })
}

/** Returns the dependencies for a step that must run after `steps`: the last step's id, or `otherwise` if `steps` is empty. */
export function afterLast(steps: readonly Step[], otherwise: readonly StepId[] = []): readonly StepId[] {
  const last = steps.at(-1)
  return last ? [last.id] : otherwise
}

/** Filters steps. A step that depended on a dropped step inherits that step's dependencies. */
export function filterStepsKeepingDependencies(
  steps: readonly Step[],
  shouldKeep: (step: Step) => boolean,
): readonly Step[] {
  const needsOfDroppedSteps = new Map<StepId, readonly StepId[]>()
  return steps.flatMap(step => {
    const needs = [...new Set(step.needs.flatMap(need => needsOfDroppedSteps.get(need) ?? [need]))]
    if (shouldKeep(step)) return [{ ...step, needs }]
    needsOfDroppedSteps.set(step.id, needs)
    return []
  })
}

export function filterStepsByKind(steps: readonly Step[], kinds: readonly KindName[]): readonly Step[] {
  return filterStepsKeepingDependencies(steps, ({ kind }) => kinds.includes(kind))
}
