/** The values that `register` gives to later steps while loops and files are expanded: outputs, and one output for each item. */
import { sha256Hex } from '../../plan/canonical.ts'
import { mapValues } from '../../plan/collections.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import { StepError } from '../errors.ts'
import type { Data } from './data.ts'
import type { Scope } from './scope.ts'
import { ITEM_NAME_PREFIX } from '../../plan/itemValues.ts'

/** For each registered name, its value as a host reads it. */
export type Results = ReadonlyMap<string, (host: HostName) => Data | Error>

/** Stands among the labels of the current items for that of a loop over a runtime value. No label has a NUL character. */
export const RUNTIME_ITEM = '\0'

export const isInRuntimeLoop = (items: readonly string[]): boolean => items.includes(RUNTIME_ITEM)

/** Each item of a loop has its own output on the host, so a skipped item never reads that of another. */
function nameOutputOfItem(name: string, items: readonly string[]): string {
  if (items.length === 0) return name
  return `${isInRuntimeLoop(items) ? ITEM_NAME_PREFIX : ''}${sha256Hex(JSON.stringify(items)).slice(0, 16)}-${name}`
}

export function registerForItem(action: ActionSpec, items: readonly string[]): ActionSpec {
  if (!('register' in action)) return action
  return { ...action, register: { ...action.register, name: nameOutputOfItem(action.register.name, items) } }
}

/** Turns the query of a registered output, whose last word is the output's name, into that of one item. */
export function queryForItem(query: FactRef, items: readonly string[]): FactRef {
  const args = query.args as { readonly [name: string]: Json } & { readonly argv: readonly string[] }
  const argv = args.argv.with(-1, nameOutputOfItem(args.argv.at(-1) ?? '', items))
  return { ...query, args: { ...args, argv } }
}

export function getRegisteredFactName({ actions: [action] }: StepSpec): string | undefined {
  return action && 'register' in action ? action.register.name : undefined
}

/** Lists the names that a step or group registers in its own file. */
export function listRegisteredNames({ register, uses, steps = [] }: StepSpec): readonly string[] {
  return [...(register === undefined ? [] : [register]), ...(uses ? [] : steps.flatMap(listRegisteredNames))]
}

/** What is registered on a single host can be read by all. Otherwise each host reads its own. */
export const chooseSourceHost = ({ hosts }: StepSpec, reader: HostName): HostName =>
  hosts.length === 1 ? (hosts[0] ?? reader) : reader

export class SkippedError extends StepError {}

export function createSkippedError(name: string, { name: step }: StepSpec, host: HostName): StepError {
  const message = `'facts.${name}' has no value on ${host}, where '${step}' does not run`
  return new SkippedError('RB0921', [], message, `give this step the same 'hosts' and 'when' as '${step}'`)
}

export function withResults(scope: Scope, results: Results): Scope {
  const [facts, failedFacts] = [{ ...scope.facts }, new Map(scope.failedFacts)]
  for (const [name, read] of results) {
    const value = read(scope.host.name)
    if (value instanceof Error) failedFacts.set(name, value)
    else {
      facts[name] = value
      failedFacts.delete(name)
    }
  }
  return { ...scope, facts, failedFacts }
}

/** Returns the map of the items' values, or the first error among them. */
export function collectValues(values: { readonly [key: string]: Data | Error }): Data | Error {
  return (
    Object.values(values).find(value => value instanceof Error) ?? mapValues(values, value => value as Data)
  )
}
