import { getOrCompute } from '../../src/plan/cached.ts'
import type { Facts } from '../../src/plan/fact.ts'

/**
 * How an argument of a cached function is compared with that of an earlier call.
 * - 'value': as JSON
 * - 'identity': it is the same object
 * - 'facts': every fact that the earlier call looked up has the same answer now
 */
type Comparison = 'value' | 'identity' | 'facts'

interface Call {
  readonly result: unknown
  /** The facts that the call looked up, with their answers as JSON. */
  readonly lookups: ReadonlyMap<string, string | undefined>
}

const NO_FACTS: Facts = new Map()
const MOST_KEYS = 64
const MOST_CALLS_PER_KEY = 8

const jsonCache = new WeakMap<object, string>()
const identities = new WeakMap<object, number>()
let identityCount = 0

function toJson(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  return getOrCompute(jsonCache, value, () => JSON.stringify(value))
}

/** Stands in `lookups` for the list of all keys. */
const ALL_KEYS = ''

function readAsText(facts: Facts, key: string): string | undefined {
  return key === ALL_KEYS ? [...facts.keys()].join('\n') : toJson(facts.get(key))
}

/** Wraps facts to record their lookups. Any other use, such as a loop over all answers, sets `isComplete` to false. */
function recordLookups(facts: Facts) {
  const record = { lookups: new Map<string, string | undefined>(), isComplete: true }
  const get = (key: string): unknown => {
    if (!record.lookups.has(key)) record.lookups.set(key, readAsText(facts, key))
    return facts.get(key)
  }
  const watched = new Proxy(facts, {
    get(_, name) {
      if (name === 'get') return get
      if (name === 'has') return (key: string) => get(key) !== undefined
      if (name === 'size' || name === 'keys') get(ALL_KEYS)
      else record.isComplete = false
      const member: unknown = Reflect.get(facts, name)
      return typeof member === 'function' ? (member.bind(facts) as unknown) : member
    },
  })
  return { record, watched }
}

function hasSameAnswers({ lookups }: Call, facts: Facts): boolean {
  for (const [key, answer] of lookups) if (readAsText(facts, key) !== answer) return false
  return true
}

/** Returns a pure function with a cache of its latest results. */
export function cacheResults(compute: (...args: unknown[]) => unknown, comparisons: readonly Comparison[]) {
  const callsByKey = new Map<string, Call[]>()
  const factsIndex = comparisons.indexOf('facts')
  const toKey = (arg: unknown, i: number): string | number | undefined => {
    if (arg === undefined || comparisons[i] === 'value') return toJson(arg)
    if (comparisons[i] === undefined) throw new Error(`${compute.name} has a new argument: see rewrite.mjs`)
    return i === factsIndex ? 'facts' : getOrCompute(identities, arg as object, () => identityCount++)
  }
  return (args: unknown[]): unknown => {
    const key = args.map(toKey).join('\n')
    const calls = getOrCompute(callsByKey, key, () => [])
    if (callsByKey.size > MOST_KEYS) callsByKey.delete(callsByKey.keys().next().value ?? '')
    const facts = (args[factsIndex] ?? NO_FACTS) as Facts
    const earlier = calls.find(call => hasSameAnswers(call, facts))
    if (earlier) return earlier.result
    const { record, watched } = recordLookups(facts)
    const result = compute(...(facts === NO_FACTS ? args : args.with(factsIndex, watched)))
    if (record.isComplete && calls.unshift({ result, lookups: record.lookups }) > MOST_CALLS_PER_KEY)
      calls.pop()
    return result
  }
}
