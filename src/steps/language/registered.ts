/**
 * A step can save its output under a name with `register`. This module makes those outputs available to later steps while loops
 * and included files are expanded. Inside a loop, each item has a separate output.
 */
import { sha256Hex } from '../../plan/canonical.ts'
import { mapValues } from '../../plan/collections.ts'
import type { FactRef, HostName, Json } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import { StepError } from '../errors.ts'
import type { Data } from './data.ts'
import type { Scope } from './scope.ts'
import { ITEM_NAME_PREFIX } from '../../plan/itemValues.ts'

/** Maps each `register` name to a function that returns its value for a given host. */
export type Results = ReadonlyMap<string, (host: HostName) => Data | Error>

/**
 * Used in place of a loop item's label when the loop's items are unknown until run time. Real labels never contain a NUL
 * character.
 */
export const RUNTIME_ITEM = '\0'

export const isInRuntimeLoop = (items: readonly string[]): boolean => items.includes(RUNTIME_ITEM)

/**
 * Returns the name under which the host stores a command's output. In a loop, each item gets a separate name, so that an
 * iteration whose command was skipped cannot read the output of another iteration.
 */
function nameOutputOfItem(name: string, items: readonly string[]): string {
  if (items.length === 0) return name
  return `${isInRuntimeLoop(items) ? ITEM_NAME_PREFIX : ''}${sha256Hex(JSON.stringify(items)).slice(0, 16)}-${name}`
}

export function registerForItem(action: ActionSpec, items: readonly string[]): ActionSpec {
  if (!('register' in action)) return action
  return { ...action, register: { ...action.register, name: nameOutputOfItem(action.register.name, items) } }
}

/** Adapts the query for a command's saved output to one loop iteration. It replaces the output's name, the last argument. */
export function queryForItem(query: FactRef, items: readonly string[]): FactRef {
  const args = query.args as { readonly [name: string]: Json } & { readonly argv: readonly string[] }
  const argv = args.argv.with(-1, nameOutputOfItem(args.argv.at(-1) ?? '', items))
  return { ...query, args: { ...args, argv } }
}

export function getRegisteredFactName({ actions: [action] }: StepSpec): string | undefined {
  return action && 'register' in action ? action.register.name : undefined
}

/** Lists the names that a step, or the steps in a group, define with `register`. Names inside included files are left out. */
export function listRegisteredNames({ register, uses, steps = [] }: StepSpec): readonly string[] {
  return [...(register === undefined ? [] : [register]), ...(uses ? [] : steps.flatMap(listRegisteredNames))]
}

/**
 * Returns the host whose `register` output the host `reader` sees.
 * Each host sees its own output, unless the step runs on a single host.
 */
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

/** Returns the first error among the map's values, or the map itself if it contains no error. */
export function collectValues(values: { readonly [key: string]: Data | Error }): Data | Error {
  return (
    Object.values(values).find(value => value instanceof Error) ?? mapValues(values, value => value as Data)
  )
}
