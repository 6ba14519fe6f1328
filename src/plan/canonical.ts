import { hash } from 'node:crypto'
import type { Digest, Json, Plan } from './step.ts'

/**
 * Serializes JSON with sorted keys and no whitespace, so that equal values give equal bytes. Omits undefined members.
 * @throws TypeError for values that JSON would silently lose, such as a function, a Map or NaN
 */
export function canonicalJson(value: unknown): string {
  if (typeof value === 'string') return quoteJson(value)
  // Use `join`, which builds one flat string. With `+=`, V8 would keep millions of small pieces alive, which slows down the
  // garbage collector.
  if (Array.isArray(value)) return `[${Array.from(value, canonicalJson).join(',')}]`
  if (typeof value === 'object' && value !== null) {
    const prototype: unknown = Object.getPrototypeOf(value)
    if (prototype !== Object.prototype && prototype !== null) throw createNotJsonError(value)
    let members = ''
    for (const key of Object.keys(value).sort()) {
      const member = (value as { readonly [key: string]: unknown })[key]
      if (member !== undefined)
        members += `${members === '' ? '' : ','}${quoteJson(key)}:${canonicalJson(member)}`
    }
    return `{${members}}`
  }
  if (typeof value === 'boolean' || value === null) return JSON.stringify(value)
  if (typeof value === 'number' && Number.isFinite(value)) return JSON.stringify(value)
  throw createNotJsonError(value)
}

const MAY_NEED_ESCAPE = /["\\\u0000-\u001F\uD800-\uDFFF]/

/**
 * Quotes a string for JSON.
 * It calls `JSON.stringify` only if escaping may be needed, because that is slow for many short strings.
 */
function quoteJson(text: string): string {
  return MAY_NEED_ESCAPE.test(text) ? JSON.stringify(text) : `"${text}"`
}

function createNotJsonError(value: unknown): TypeError {
  return new TypeError(`cannot serialize a value that is not JSON: ${String(value)}`)
}

export function digest(value: Json | object): Digest {
  return sha256Hex(canonicalJson(value))
}

export function sha256Hex(data: string | Buffer): string {
  return hash('sha256', data)
}

const planDigestCache = new WeakMap<Plan, Digest>()

/** Returns the digest of a plan. Cached, because a simulation with injected failures needs it thousands of times. */
export function planDigest(plan: Plan): Digest {
  return planDigestCache.getOrInsertComputed(plan, () => digest(plan))
}

/** Makes a converted plan keep the digest of the original plan, such as a plan that an older version of runbook stored. */
export function withDigestOf(stored: Plan, upgraded: Plan): Plan {
  planDigestCache.set(upgraded, planDigest(stored))
  return upgraded
}
