import { joinFirstNames } from '../../plan/collections.ts'
import type { Facts } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { FactName, KindName } from '../../plan/names.gen.ts'
import type { HostName, Json, Plan, Step } from '../../plan/step.ts'

/** The steps of a plan that act, with the facts from which the plan was made. */
export interface PlannedWork {
  readonly plan: Plan
  readonly facts: Facts
  readonly steps: readonly Step[]
}

export const selectSteps = ({ steps }: PlannedWork, ...kinds: readonly KindName[]): readonly Step[] =>
  steps.filter(({ kind }) => kinds.includes(kind))

export const listHosts = (steps: readonly Step[]): readonly HostName[] => [
  ...new Set(steps.map(({ host }) => host)),
]

/** Lists the answers to a fact, whatever its host and arguments. */
export function listAnswers(
  { facts }: PlannedWork,
  name: FactName,
): readonly { host: HostName; answer: Json }[] {
  const entries = [...facts].filter(([key]) => key.startsWith(`${name}@`))
  return entries.map(([key, answer]) => ({ host: parseFactKey(key).host, answer }))
}

const MAX_NAMES = 5

/** Joins names as 'a, b and c', and shortens a long list. */
export function joinWithAnd(names: readonly string[]): string {
  if (names.length < 2 || names.length > MAX_NAMES) return joinFirstNames(names, MAX_NAMES - 1)
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

export const addPlural = (noun: string, count: number): string => (count === 1 ? noun : `${noun}s`)
export const countNouns = (noun: string, count: number): string => `${count} ${addPlural(noun, count)}`
