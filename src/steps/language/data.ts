import { mapValues } from '../../plan/collections.ts'
import { type Encoding, withEncoding } from '../../plan/secretEncodings.ts'
import type { FactRef, Value } from '../../plan/step.ts'
import { getFileChoice } from '../../plan/valuesByFile.ts'
import { invalidValue, StepError, type KeyPath } from '../errors.ts'

interface Deferred {
  readonly reference: string
  readonly value: Value
}

/** Name of the query that reads a `facts:` entry with `after`. Such an entry is read during the run, not during planning. */
export const LATER_FACT = 'step.later'
export const CONDITION_FACT = 'step.condition'
export const COMPUTED_FACT = 'step.computed'

/** Stands for a secret or a value read during the run. Expressions can pass it on, but cannot compute with it. */
export class DeferredValue implements Deferred {
  readonly reference: string
  readonly value: Value
  constructor(reference: string, value: Value = { secret: reference }) {
    this.reference = reference
    this.value = value
  }
  /** Throws to prevent implicit conversion to a string, as would happen if an expression used this value as a map key. */
  toString(): never {
    throw new Error(`'${this.reference}' is not known when the plan is made`)
  }
}

/**
 * True if the value stands for a secret. False for ordinary values, and for non-secret values that are known only at run time.
 */
export function isDeferredSecret(value: unknown): value is DeferredValue {
  return value instanceof DeferredValue && !isKnownOnlyAtRunTime(value.value)
}

export function encodeSecret(
  { reference, value }: DeferredValue,
  encoding: Encoding | 'json',
): DeferredValue {
  return new DeferredValue(`${encoding}(${reference})`, withEncoding(value, encoding))
}

/** The result of an expression, or a value under `vars`. */
export type Data =
  | null
  | boolean
  | number
  | string
  | Deferred
  | readonly Data[]
  | { readonly [name: string]: Data }

export type DataMap = { readonly [name: string]: Data }

export function isMap(value: Data): value is DataMap {
  return typeof value === 'object' && value !== null && !isList(value) && !isDeferred(value)
}

export function isDeferred(value: Data): value is Deferred {
  return value instanceof DeferredValue
}

const isReadDuringRun = (query: FactRef): boolean => query.fact === LATER_FACT

/** True if the value depends on a fact that is read during the run, and contains no secret. */
export function isKnownOnlyAtRunTime(value: Value): boolean {
  if (typeof value === 'string') return false
  if ('fact' in value && typeof value.default === 'object') return isKnownOnlyAtRunTime(value.default)
  if (!('join' in value)) return 'fact' in value && isReadDuringRun(value.fact)
  const insertedValues = value.join.filter(part => typeof part !== 'string')
  const insertsNoSecret = insertedValues.every(isKnownOnlyAtRunTime)
  return insertedValues.length > 0 && insertsNoSecret
}

export function isList(value: Data): value is readonly Data[] {
  return Array.isArray(value)
}

export function describeType(value: Data): string {
  if (value === null) return 'empty'
  if (isDeferred(value)) return isKnownOnlyAtRunTime(value.value) ? 'a runtime value' : 'a secret'
  if (typeof value === 'object') return isList(value) ? 'a list' : 'a map'
  return { string: 'a text', number: 'a number', boolean: 'a boolean' }[typeof value as 'string']
}

/** Returns the CEL type of a value. A string that starts with `${{` is `dyn`, because it is not evaluated yet. */
export function inferCelType(value: Data): string {
  if (typeof value === 'string') return value.startsWith('${{') ? 'dyn' : 'string'
  if (typeof value === 'boolean') return 'bool'
  if (typeof value === 'number') return Number.isInteger(value) ? 'int' : 'double'
  if (value === null || getFileChoice(value) !== undefined) return 'dyn'
  if (isDeferred(value)) return 'Secret'
  if (!isList(value)) return 'map<string, dyn>'
  return `list<${findCommonType(value.map(inferCelType))}>`
}

export function findCommonType(types: readonly string[]): string {
  const [first = 'dyn', ...others] = new Set(types)
  return others.length === 0 ? first : 'dyn'
}

/** Maps converted CEL lists and maps back to their originals, to preserve object identity. */
const originalByCelValue = new WeakMap<object, readonly Data[] | DataMap>()

const celValueByOriginal = new WeakMap<object, object>()

/** Converts a value for CEL. Integers become BigInt, because CEL treats a JavaScript number as a double. */
export function toCel(value: Data): unknown {
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : value
  if (typeof value !== 'object' || value === null || isDeferred(value)) return value
  const existing = celValueByOriginal.get(value)
  if (existing !== undefined) return existing
  const celValue = isList(value) ? value.map(toCel) : mapValues(value, toCel)
  originalByCelValue.set(celValue, value)
  celValueByOriginal.set(value, celValue)
  return celValue
}

/** @throws StepError if the result has no JSON equivalent */
export function fromCel(value: unknown, source: string, path: KeyPath): Data {
  if (typeof value === 'string' && value.includes('\0'))
    throw invalidValue(
      path,
      `'${abbreviateSource(source)}' contains a NUL character, which cannot be passed to a command`,
    )
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value
  if (value instanceof DeferredValue) return value
  if (typeof value === 'number' && Number.isFinite(value)) return value
  if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) return Number(value)
  const existing = typeof value === 'object' ? originalByCelValue.get(value) : undefined
  if (existing !== undefined) return existing
  if (Array.isArray(value)) return value.map(item => fromCel(item, source, path))
  if (!(value instanceof Map) && !isPlainObject(value))
    throw new StepError(
      'RB0905',
      path,
      `'${abbreviateSource(source)}' does not evaluate to a string, number, boolean, list or map`,
      'select a field or an item, as in host.name or vars.list[0]',
    )
  const entries: [unknown, unknown][] = value instanceof Map ? [...value] : Object.entries(value)
  return Object.fromEntries(entries.map(([name, item]) => [String(name), fromCel(item, source, path)]))
}

export function isPlainObject(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

export function abbreviateSource(source: string): string {
  const line = source.trim().replaceAll(/\s+/g, ' ')
  return line.length > 80 ? `${line.slice(0, 79)}…` : line
}
