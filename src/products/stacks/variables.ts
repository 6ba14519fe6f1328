import type { StackSpec } from '../../playbook/stacks.ts'
import { filterByName, type Texts } from './compose/spec.ts'

export const isSetNow = ({ given = {} }: StackSpec, name: string): boolean => Object.hasOwn(given, name)

export const isUnderKeep = ({ keep }: StackSpec, name: string): boolean =>
  keep?.variables?.includes(name) === true

/** Returns the playbook's variables, except for variables that are given by `--set` or listed under `keep.variables`. */
export function selectUnkeptVariables(spec: StackSpec): Texts {
  return filterByName(spec.variables, name => !isSetNow(spec, name) && !isUnderKeep(spec, name))
}
