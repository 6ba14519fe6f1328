import { isObject } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import type { Check, Json } from './step.ts'

/** Returns the hosts' state as it would be if the checks passed. Fields that the checks do not mention are kept. */
export function factsAfterChecksPass(facts: Facts, checks: readonly Check[]): Facts {
  if (checks.length === 0) return facts
  const updatedFacts = new Map(facts)
  updateFactsAsIfChecksPass(updatedFacts, checks)
  return updatedFacts
}

/** Updates the hosts' state as if the checks had passed. The map is changed in place, because copying it is too slow. */
export function updateFactsAsIfChecksPass(facts: Map<string, Json>, checks: readonly Check[]): void {
  for (const check of checks) {
    const key = factKey(check)
    facts.set(key, deepMergeJson(facts.get(key), check.is))
  }
}

function deepMergeJson(base: Json | undefined, overrides: Json): Json {
  if (!isObject(base) || !isObject(overrides)) return overrides
  const merged = new Map(Object.entries(base))
  for (const [key, value] of Object.entries(overrides)) merged.set(key, deepMergeJson(merged.get(key), value))
  return Object.fromEntries(merged)
}
