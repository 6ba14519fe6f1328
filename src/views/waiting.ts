import { isObject, matchesSubset } from '../plan/check.ts'
import type { Fact } from '../plan/fact.ts'
import type { Check, Json } from '../plan/step.ts'

/** Definitions of the host queries, by name. Used to describe in plain language what a step is waiting for. */
export type FactDescriptions = ReadonlyMap<string, Pick<Fact, 'subject' | 'reason'>>

const MAX_MISMATCHES = 2

/** Describes the awaited and the current state, as in 'waits for UCP on m2: nothing seen yet'. */
export function describeWhatStepWaitsFor(check: Check, actual: Json, descriptions: FactDescriptions): string {
  const subject =
    descriptions.get(check.fact)?.subject?.(check.args, check.host) ?? `${check.fact} on ${check.host}`
  // Prefer the host's own explanation of why it is not ready, which is more useful than a list of differing fields.
  const reason = descriptions.get(check.fact)?.reason?.(actual, check.host)
  const problem =
    reason ?? describeUnmetExpectations(check.is, actual, '').slice(0, MAX_MISMATCHES).join(', ')
  return `waits for ${subject}: ${problem}`
}

function describeUnmetExpectations(expected: Json, actual: Json, field: string): readonly string[] {
  const prefix = field === '' ? '' : `${field} `
  if (expected === null) return [`${prefix}still there`]
  if (actual === null) return [field === '' ? 'nothing seen yet' : `no ${field} yet`]
  if (!isObject(expected) || !isObject(actual)) return [describeWrongValue(expected, actual, field)]
  const [seen, wanted] = [actual, expected].map(({ status, code }) => status ?? code)
  if (isHttpStatus(seen) && isHttpStatus(wanted) && seen !== wanted)
    return [`${prefix}answers with HTTP ${seen}; waiting for ${wanted}`]
  return Object.entries(expected).flatMap(([name, value]) => {
    const current = Object.hasOwn(actual, name) ? (actual[name] ?? null) : null
    if (matchesSubset(value, current)) return []
    if (typeof value === 'boolean') return [prefix + (value ? `not ${name} yet` : `still ${name}`)]
    return describeUnmetExpectations(value, current, name)
  })
}

const isHttpStatus = (value: Json | undefined): value is number => typeof value === 'number' && value >= 200

function describeWrongValue(expected: Json, actual: Json, field: string): string {
  const subject = field === '' ? 'the answer' : field
  if (!isShort(expected) || !isShort(actual)) return `${subject} is not as planned yet`
  const [wanted, seen] = [formatScalar(expected), formatScalar(actual)]
  if (['state', 'reachability'].includes(field)) return `not ${wanted} yet (now ${seen})`
  return `${subject} is ${seen} instead of ${wanted}`
}

function isShort(value: Json): boolean {
  return typeof value !== 'object' && formatScalar(value).length <= 30
}

export function formatScalar(value: Json): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  return typeof value === 'string' ? value : JSON.stringify(value)
}
