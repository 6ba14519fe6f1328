import { parse, Scalar, stringify } from 'yaml'
import { DeferredValue } from './data.ts'

/** Conversions for the custom CEL functions. CEL passes integers as bigint, and maps as plain objects or as Map. */

export function isMapValue(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !isSecret(value)
}

export function isSecret(value: unknown): value is DeferredValue {
  return value instanceof DeferredValue
}

export function listEntries(map: unknown): readonly (readonly [string, unknown])[] {
  if (!isMapValue(map)) throw new Error(`expected a map, but got ${getTypeNameOfValue(map)}`)
  return map instanceof Map ? [...(map as Map<string, unknown>)] : Object.entries(map)
}

/** Returns the items of a list, the keys of a map, or the characters of a text. */
export function listItems(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value
  return typeof value === 'string' ? Array.from(value) : listEntries(value).map(([key]) => key)
}

export function getTypeNameOfValue(value: unknown): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'list'
  if (typeof value === 'bigint') return 'number'
  return isSecret(value) ? 'string' : typeof value === 'object' ? 'map' : typeof value
}

export function isTruthy(value: unknown): boolean {
  return Array.isArray(value) || isMapValue(value) ? listItems(value).length > 0 : Boolean(value)
}

/** Prints a value as Python's `str` does, which is what Jinja templates write. */
export function printValue(value: unknown): string {
  return typeof value === 'string' ? value : toPythonRepr(value)
}

function toPythonRepr(value: unknown): string {
  if (isSecret(value))
    throw new Error('a secret is not known during planning, so it can only be passed on unchanged')
  if (value === null) return 'None'
  if (typeof value === 'boolean') return value ? 'True' : 'False'
  if (typeof value === 'bigint') return String(value)
  if (typeof value === 'number') return Number.isInteger(value) ? value.toFixed(1) : String(value)
  if (Array.isArray(value)) return `[${value.map(toPythonRepr).join(', ')}]`
  const formatEntry = (entry: readonly unknown[]): string => entry.map(toPythonRepr).join(': ')
  if (typeof value !== 'string') return `{${listEntries(value).map(formatEntry).join(', ')}}`
  const escaped = JSON.stringify(value).slice(1, -1).replaceAll('\\"', '"')
  return value.includes("'") && !value.includes('"') ? `"${escaped}"` : `'${escaped.replaceAll("'", "\\'")}'`
}

/** Prints YAML 1.1 in block style, much as Ansible's `to_nice_yaml` does. */
export function printYaml(value: unknown, indent: number, sortMapEntries: boolean): string {
  const data: unknown = parse(printJson(value), { intAsBigInt: true })
  const style = { indent, indentSeq: false, singleQuote: true, lineWidth: 0 }
  const keepFraction = (_: unknown, item: unknown): unknown =>
    typeof item === 'number' ? Object.assign(new Scalar(item), { minFractionDigits: 1 }) : item
  return stringify(data, keepFraction, { ...style, sortMapEntries, version: '1.1' })
}

/** Prints JSON as Python's `json.dumps` does. With `indent`, the keys are sorted. */
export function printJson(value: unknown, indent?: number, depth = 0): string {
  if (isSecret(value) || typeof value === 'bigint' || typeof value === 'number') return toPythonRepr(value)
  if (!Array.isArray(value) && !isMapValue(value))
    return JSON.stringify(value).replaceAll(
      /[\u0080-\uffff]/g,
      char => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
    )
  const print = (inner: unknown): string => printJson(inner, indent, depth + 1)
  const members = Array.isArray(value)
    ? value.map(print)
    : listEntries(value)
        .toSorted(([a], [b]) => (indent === undefined ? 0 : compareValues(a, b)))
        .map(([key, member]) => `${print(key)}: ${print(member)}`)
  const [open, close] = Array.isArray(value) ? '[]' : '{}'
  if (indent === undefined || members.length === 0) return `${open}${members.join(', ')}${close}`
  const newLine = (level: number): string => `\n${' '.repeat(indent * level)}`
  return `${open}${members.map(member => newLine(depth + 1) + member).join(',')}${newLine(depth)}${close}`
}

/** Parses JSON. Integers become BigInt, so that 1 and 1.0 stay distinct. */
export function parseJson(text: string): unknown {
  // The YAML parser alone would accept more than JSON.
  JSON.parse(text)
  return parse(text, { intAsBigInt: true, uniqueKeys: false })
}

/** Rounds as Jinja's `round` does: up, down, or to the nearest number, and in a tie to the even one. */
export function roundNumber(value: unknown, precision: bigint, method: string): unknown {
  if (getTypeNameOfValue(value) !== 'number' || precision < 0n || !/^(common|ceil|floor)$/.test(method))
    throw new Error(
      `round(${printValue(value)}, ${precision}, '${method}') is invalid: it takes a number, 0 or more digits, and 'common', 'ceil' or 'floor'`,
    )
  const [number, digits] = [Number(value), Number(precision)]
  const scale = 10 ** digits
  if (method === 'ceil' || method === 'floor') return Math[method](number * scale) / scale
  if (typeof value === 'bigint') return value
  if (isRoundingTie(number, digits)) return roundToEvenInteger(number * scale) / scale
  return Number(number.toFixed(digits))
}

const roundToEvenInteger = (number: number): number => 2 * Math.round(number / 2)

/**
 * True if the number lies exactly halfway between two rounded results, as 0.25 does when rounding to one digit. In binary
 * floating point, such ties are the odd multiples of 1/2 (for 0 digits), 1/4 (1 digit), 1/8 (2 digits) and so on. Multiplying by
 * a power of 2 is exact, so this test has no rounding error of its own.
 */
function isRoundingTie(float: number, decimalDigits: number): boolean {
  const binaryDigitsOfAnyExactTie = decimalDigits + 1
  return Math.abs((float * 2 ** binaryDigitsOfAnyExactTie) % 2) === 1
}

export function compareValues(a: unknown, b: unknown): number {
  const kind = getTypeNameOfValue(a)
  if (kind !== getTypeNameOfValue(b) || (kind !== 'number' && typeof a !== 'string'))
    throw new Error(`cannot compare ${kind} with ${getTypeNameOfValue(b)}`)
  return Number((a as string) > (b as string)) - Number((a as string) < (b as string))
}

export function missingTrailingNewlines(text: string, count: number): string {
  const present = /\n*$/.exec(text.slice(-count))?.[0].length ?? 0
  return '\n'.repeat(Math.max(0, count - present))
}
