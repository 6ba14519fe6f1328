import { MAX_EXPRESSION_ITEMS, MAX_VALUE_MB } from '../../plan/limits.ts'
import { StepError, type KeyPath } from '../errors.ts'
import { abbreviateSource } from './data.ts'

const BYTES_PER_ITEM = 8
/** Sizes above this are cached, because a nested value can refer to the same list a billion times. */
const MIN_CACHED_BYTES = 10_000
const sizeCache = new WeakMap<object, number>()

/** Estimates the size of a value if it were written out. */
export function measureBytes(value: unknown): number {
  if (typeof value === 'string') return BYTES_PER_ITEM + value.length
  if (typeof value !== 'object' || value === null) return BYTES_PER_ITEM
  let bytes = sizeCache.get(value)
  if (bytes !== undefined) return bytes
  bytes = BYTES_PER_ITEM
  for (const child of value instanceof Map ? value.values() : Object.values(value))
    bytes += measureBytes(child)
  if (bytes >= MIN_CACHED_BYTES) sizeCache.set(value, bytes)
  return bytes
}

export function createTooLargeError(path: KeyPath, message: string): StepError {
  return new StepError('RB0932', path, message, 'make it smaller; runbook explain RB0932 lists the limits')
}

export function requireSizeWithinLimit<T>(value: T, source: string, path: KeyPath): T {
  if (measureBytes(value) <= MAX_VALUE_MB * 1e6) return value
  throw createTooLargeError(
    path,
    `the result of '${abbreviateSource(source)}' is larger than ${MAX_VALUE_MB} MB`,
  )
}

/** The expression that is being evaluated. CEL passes no context to functions, so they find it here. */
let runningExpression = { source: '', items: 0 }

export function startCountingItems(source: string): void {
  runningExpression = { source, items: 0 }
}

/**
 * Adds the size of a list or string to the work done by the expression that is being evaluated. Throws if the total exceeds the
 * limit.
 */
export function countAgainstItemLimit<T>(value: T): T {
  if (Array.isArray(value)) runningExpression.items += value.length
  else if (typeof value === 'string') runningExpression.items += value.length / BYTES_PER_ITEM
  if (runningExpression.items <= MAX_EXPRESSION_ITEMS) return value
  const expression = abbreviateSource(runningExpression.source)
  throw createTooLargeError([], `'${expression}' iterates over more than ${MAX_EXPRESSION_ITEMS} items`)
}
