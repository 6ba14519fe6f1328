import type { Check, Json, Step } from './step.ts'
import { factKey, type Facts } from './fact.ts'

/** True if `actual` contains every member of `expected`, recursively. Arrays must have the same length and match item by item. */
export function matchesSubset(expected: Json, actual: Json | undefined): boolean {
  if (Array.isArray(expected))
    return (
      Array.isArray(actual) &&
      expected.length === actual.length &&
      expected.every((item, i) => matchesSubset(item as Json, actual[i] as Json))
    )
  if (!isObject(expected)) return actual !== undefined && expected === actual
  if (!isObject(actual)) return false
  for (const key of Object.keys(expected))
    if (!Object.hasOwn(actual, key) || !matchesSubset(expected[key] as Json, actual[key])) return false
  return true
}

/** True if `actual` has a value that conflicts with `expected`. A missing property is not a conflict. */
export function contradictsExpectedJson(expected: Json, actual: Json | undefined): boolean {
  if (actual === undefined) return false
  if (!isObject(expected) || !isObject(actual)) return !matchesSubset(expected, actual)
  return Object.entries(expected).some(
    ([key, value]) => Object.hasOwn(actual, key) && contradictsExpectedJson(value, actual[key]),
  )
}

export function isObject(value: Json | undefined): value is { readonly [key: string]: Json }
export function isObject(value: unknown): value is { readonly [key: string]: unknown }
export function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** True if the host's answer matches what the check expects. False if the answer is unknown. */
export function checkHolds(check: Check, facts: Facts): boolean {
  return matchesSubset(check.is, facts.get(factKey(check)))
}

/** True if the host has answered, and its answer is not what the check expects. */
export function checkFails(check: Check, facts: Facts): boolean {
  return facts.has(factKey(check)) && !checkHolds(check, facts)
}

/** True if the hosts are already in the step's desired state. False for a step without checks, which always runs. */
export function isGoalMet({ goal }: Step, facts: Facts): boolean {
  return goal.length > 0 && goal.every(check => checkHolds(check, facts))
}
