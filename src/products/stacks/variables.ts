import type { StackSpec } from '../../playbook/stacks.ts'
import { filterByName, type Texts } from './compose/spec.ts'

export const isSetNow = ({ given = {} }: StackSpec, name: string): boolean => Object.hasOwn(given, name)

export const isUnderKeep = ({ keep }: StackSpec, name: string): boolean =>
  keep?.variables?.includes(name) === true

/** Returns the variables that neither `--set` nor `keep` decides, with the playbook's values. */
export function selectUnkeptVariables(spec: StackSpec): Texts {
  return filterByName(spec.variables, name => !isSetNow(spec, name) && !isUnderKeep(spec, name))
}
