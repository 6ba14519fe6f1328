import { joinFirstNames } from '../../plan/collections.ts'
import type { Facts } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import { pickByPath } from '../../plan/itemValues.ts'
import type { FactName, KindName } from '../../plan/names.gen.ts'
import type { HostName, Json, Plan, Step } from '../../plan/step.ts'

/** Returns helpers for searching the steps that will change something, and the query results that the plan is based on. */
export function viewWork(plan: Plan, facts: Facts, steps: readonly Step[]) {
  const select = (...kinds: readonly KindName[]) => steps.filter(({ kind }) => kinds.includes(kind))
  const hostsOf = (...kinds: readonly KindName[]) => listHosts(select(...kinds))
  /** Lists all results of one kind of query, from the given hosts or by default from all hosts. */
  const answers = (fact: FactName, hosts?: readonly HostName[]): readonly Json[] =>
    [...facts]
      .filter(([key]) => key.startsWith(`${fact}@`) && (hosts?.includes(parseFactKey(key).host) ?? true))
      .map(([, answer]) => answer)
  return { plan, facts, steps, select, hostsOf, answers }
}

export type Work = ReturnType<typeof viewWork>

export const listHosts = (steps: readonly Step[]) => [...new Set(steps.map(({ host }) => host))]

export function pickText(value: Json | undefined, path: string): string | undefined {
  const picked = pickByPath(value, path)
  return typeof picked === 'string' ? picked : undefined
}

const MAX_NAMES = 5

/** Joins names as 'a, b and c', and shortens a long list. */
export function joinWithAnd(names: readonly string[]): string {
  if (names.length < 2 || names.length > MAX_NAMES) return joinFirstNames(names, MAX_NAMES - 1)
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

export const addPlural = (noun: string, count: number): string => (count === 1 ? noun : `${noun}s`)
export const countNouns = (noun: string, count: number): string => `${count} ${addPlural(noun, count)}`
