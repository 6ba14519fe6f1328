import { mapValues } from '../../plan/collections.ts'
import { isPlainObject } from './data.ts'

/**
 * Parses JSON without rounding integers beyond 2^53, such as the id of an etcd member.
 * @param convert receives the digits of each such integer, and returns the value that stands for it
 */
export function parseWithLargeIntegers(text: string, convert: (digits: string) => unknown): unknown {
  return JSON.parse(text, (_, value: unknown, { source = '' }: { source?: string } = {}) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source)
      ? convert(source)
      : value,
  )
}

/** Converts large integers in an expression's result to strings, because the JSON journal cannot store them as numbers. */
export function withLargeIntegersAsText(value: unknown): unknown {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? value : String(value)
  if (Array.isArray(value)) return value.map(withLargeIntegersAsText)
  if (value instanceof Map)
    return new Map([...value].map(([key, one]) => [key, withLargeIntegersAsText(one)]))
  return isPlainObject(value) ? mapValues({ ...value }, withLargeIntegersAsText) : value
}
