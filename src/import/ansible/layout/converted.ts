/** A converted playbook before it is divided into files. */
import { canonicalJson } from '../../../plan/canonical.ts'
import type { CustomStep, Playbook } from '../../../playbook/generated/schema.gen.ts'
import type { VariableMap } from '../samples.ts'
import { STEP_LISTS } from '../task.ts'

/**
 * The steps, variables, facts and templates that were generated from one Ansible playbook. The inventory is not included.
 * Names are unique across the whole playbook.
 */
export interface Converted {
  readonly steps: readonly CustomStep[]
  readonly vars: VariableMap
  readonly facts: NonNullable<Playbook['facts']>
  readonly templates: { readonly [path: string]: string }
}

export function areEqual(values: readonly unknown[]): boolean {
  return new Set(values.map(value => canonicalJson(value ?? null))).size <= 1
}

/** Applies `replace` to a list of steps and to all nested lists, innermost first. Returns a copy. */
export function mapStepLists(
  steps: readonly CustomStep[],
  replace: (steps: readonly CustomStep[]) => readonly CustomStep[],
): CustomStep[] {
  const mapChildren = (step: CustomStep): CustomStep => {
    const lists = STEP_LISTS.filter(key => step[key]).map(key => [
      key,
      mapStepLists(step[key] ?? [], replace),
    ])
    return { ...step, ...Object.fromEntries(lists) } as CustomStep
  }
  return [...replace(steps.map(mapChildren))]
}

export const mapSteps = (steps: readonly CustomStep[], replace: (step: CustomStep) => CustomStep) =>
  mapStepLists(steps, list => list.map(replace))

export function getTemplateSource({ template }: CustomStep): string | undefined {
  return typeof template === 'object' ? template.source : undefined
}
