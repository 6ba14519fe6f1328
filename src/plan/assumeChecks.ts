import { isObject } from './check.ts'
import { factKey, type Facts } from './fact.ts'
import type { Check, Json } from './step.ts'

/** Returns the facts as they would be once the checks hold. Members that the checks do not mention are kept. */
export function factsAfterChecksPass(facts: Facts, checks: readonly Check[]): Facts {
  if (checks.length === 0) return facts
  const updatedFacts = new Map(facts)
  updateFactsAsIfChecksPass(updatedFacts, checks)
  return updatedFacts
}

/** Updates the facts as if the checks had passed. In place, because a copy for every step would take quadratic time. */
export function updateFactsAsIfChecksPass(facts: Map<string, Json>, checks: readonly Check[]): void {
  for (const check of checks) {
    const key = factKey(check)
    facts.set(key, mergeJson(facts.get(key), check.is))
  }
}

function mergeJson(current: Json | undefined, wanted: Json): Json {
  if (!isObject(current) || !isObject(wanted)) return wanted
  const merged = new Map(Object.entries(current))
  for (const [key, value] of Object.entries(wanted)) merged.set(key, mergeJson(merged.get(key), value))
  return Object.fromEntries(merged)
}
