import { hash } from 'node:crypto'
import type { Environment } from '@marcbachmann/cel-js'
import { ENCODERS } from '../../plan/secretEncodings.ts'
import { StepError } from '../errors.ts'
import { type DeferredValue, encodeSecret } from './data.ts'
import {
  compareValues,
  getTypeNameOfValue,
  isMapValue,
  isSecret,
  isTruthy,
  listEntries,
  listItems,
  missingTrailingNewlines,
  parseJson,
  printJson,
  printValue,
  printYaml,
  roundNumber,
} from './functionValues.ts'
import { getLoadedInterpreter } from './interpreters.ts'
import { replaceAllMatches } from './replaceText.ts'
import { countAgainstItemLimit } from './size.ts'
import { buildStartTimePlaceholder } from '../../plan/startTime.ts'

const MAX_RANGE = 10_000
const MAX_LABEL_CHARS = 40

/** Custom CEL functions, by signature. Most behave like the corresponding Jinja filter in Ansible. */
const FUNCTIONS: { readonly [signature: string]: (...args: never[]) => unknown } = {
  'refuse(string): dyn': refuse,
  'startTime(): string': () => formatStartTime('%Y%m%d-%H%M%S'),
  'startTime(string): string': formatStartTime,
  'oneOf(dyn, list): dyn': (value: unknown, allowed: unknown[]) =>
    allowed.includes(value)
      ? value
      : refuse(
          `no step handles the value '${printValue(value)}': the playbook has steps only for ${printJson(allowed)}`,
        ),
  'kindOf(dyn): string': getTypeNameOfValue,
  'label(dyn): string': buildUniqueLoopItemLabel,
  'truthy(dyn): bool': isTruthy,
  'isYes(dyn): bool': (value: unknown) =>
    value === true || value === 1n || (typeof value === 'string' && /^(yes|on|1|true)$/i.test(value)),
  'toInt(dyn): int': toInteger,
  'text(dyn): dyn': (value: unknown) => (isSecret(value) ? value : value === null ? '' : printValue(value)),
  'toText(dyn): string': printValue,
  'toJson(dyn): string': (value: unknown) =>
    isSecret(value) ? encodeSecret(value, 'json') : printJson(value),
  'toJson(dyn, int): string': (value: unknown, indent: bigint) => printJson(value, Number(indent)),
  'toYaml(dyn, int, bool): string': (value: unknown, indent: bigint, sortsKeys: boolean) =>
    printYaml(value, Number(indent), sortsKeys),
  'replace(string, string, string): string': (text: string, old: string, by: string) =>
    text.replaceAll(old, () => by),
  'replaceMatches(string, string, string): string': replaceMatches,
  'trimStart(string, string): string': (text: string, chars: string) =>
    text.slice(countLeading(Array.from(text), chars)),
  'trimEnd(string, string): string': (text: string, chars: string) =>
    text.slice(0, text.length - countLeading(Array.from(text).toReversed(), chars)),
  'endLines(string, int): string': (text: string, count: bigint) =>
    text + missingTrailingNewlines(text, Number(count)),
  'findMatch(string, string): dyn': (text: string, pattern: string) => {
    const matcher = compileRe2(pattern).matcher(text)
    return matcher.find() ? matcher.group() : null
  },
  'findMatches(string, string): list<string>': findMatches,
  'indent(string, int, bool): string': (text: string, width: bigint, first: boolean) =>
    (first ? ' '.repeat(Number(width)) : '') +
    text.replaceAll(/\n(?=[^\n])/g, `\n${' '.repeat(Number(width))}`),
  'words(string): list<string>': (text: string) => text.split(/\s+/).filter(word => word !== ''),
  'lines(string): list<string>': (text: string) => (text === '' ? [] : text.replace(/\n$/, '').split('\n')),
  'quote(string): string': (text: string) =>
    /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'"'"'`)}'`,
  'quote(Secret): Secret': (secret: DeferredValue) => encodeSecret(secret, 'shell'),
  'urlEncode(string): string': ENCODERS.url,
  'urlEncode(Secret): Secret': (secret: DeferredValue) => encodeSecret(secret, 'url'),
  'toBase64(string): string': ENCODERS.base64,
  'toBase64(Secret): Secret': (secret: DeferredValue) => encodeSecret(secret, 'base64'),
  'fromBase64(string): string': (text: string) => Buffer.from(text, 'base64').toString(),
  'fromJson(string): dyn': parseJson,
  'digest(string, string): string': (text: string, algorithm: string) => hash(algorithm, text),
  'round(dyn, int, string): dyn': roundNumber,
  'compareVersions(string, string): int': (a: string, b: string) => BigInt(compareVersions(a, b)),
  'items(dyn): list<dyn>': listItems,
  'entries(dyn): list<dyn>': (map: unknown) => listEntries(map).map(([key, value]) => ({ key, value })),
  'toMap(list): dyn': (pairs: (readonly [string, unknown])[]) => Object.fromEntries(pairs),
  'merge(dyn, dyn, bool): dyn': mergeMaps,
  'flatten(list, int): list<dyn>': (list: unknown[], levels: bigint) => list.flat(Number(levels)),
  'unique(list): list<dyn>': (list: unknown[]) =>
    list.filter((item, i) => list.findIndex(other => printJson(other) === printJson(item)) === i),
  'sortBy(list, list): list<dyn>': (list: unknown[], keys: unknown[]) =>
    [...list.keys()].sort((a, b) => compareValues(foldCase(keys[a]), foldCase(keys[b]))).map(i => list[i]),
  'slice(dyn, dyn, dyn): dyn': (value: string | unknown[], from: bigint | null, to: bigint | null) =>
    value.slice(Number(from ?? 0), to === null ? undefined : Number(to)),
  'range(int, int): list<int>': (from: bigint, to: bigint) =>
    to - from > MAX_RANGE
      ? refuse(`a range has at most ${MAX_RANGE} numbers`)
      : Array.from({ length: Number(to - from) }, (_, i) => from + BigInt(i)),
}

export function registerFunctions(environment: Environment): void {
  for (const [signature, handler] of Object.entries(FUNCTIONS))
    environment.registerFunction(signature, (...args: unknown[]) =>
      countAgainstItemLimit(handler(...(args as never[]))),
    )
}

function refuse(message: string): never {
  throw new StepError('RB0962', [], message, 'change the value, or write the step that this case needs')
}

/**
 * Returns a label for a `forEach` item, which becomes part of the step's id. A simple item such as `web-1` is its own label.
 * Other items get a hash appended, to keep the ids unique.
 */
function buildUniqueLoopItemLabel(item: unknown): string {
  const flattenToTexts = (value: unknown): readonly string[] => {
    if (isSecret(value)) return []
    if (Array.isArray(value)) return value.flatMap(flattenToTexts)
    return isMapValue(value) ? listEntries(value).flatMap(flattenToTexts) : [printValue(value)]
  }
  const texts = flattenToTexts(item)
  const itemWithoutKeys = isMapValue(item) ? listEntries(item).map(([, value]) => value) : item
  const [firstValue = ''] = flattenToTexts(itemWithoutKeys)
  if (texts.length === 1 && /^[a-z0-9]+(-[a-z0-9]+)*$/.test(firstValue)) return firstValue
  const digest = hash('sha256', JSON.stringify(texts)).slice(0, 6)
  return `${firstValue.replaceAll(/\s+/g, ' ').slice(0, MAX_LABEL_CHARS)} (${digest})`
}

/** Returns 0 for a value that is not a number, like Jinja's `int` filter. */
function toInteger(value: unknown): bigint {
  if (typeof value === 'bigint') return value
  const isNumeric =
    typeof value === 'string' ? /^\s*[-+]?\d+(\.\d*)?\s*$/.test(value) : typeof value !== 'object'
  return isNumeric ? BigInt(Math.trunc(Number(value))) : 0n
}

function countLeading(chars: readonly string[], wanted: string): number {
  const index = chars.findIndex(char => !wanted.includes(char))
  return index < 0 ? chars.length : index
}

function foldCase(value: unknown): unknown {
  return typeof value === 'string' ? value.toLowerCase() : value
}

const compileRe2 = (pattern: string) => getLoadedInterpreter('re2js').RE2JS.compile(pattern)

/** Replaces every match of an RE2 pattern. The replacement may name groups as `\1` or `\g<1>`. */
function replaceMatches(text: string, pattern: string, replacement: string): string {
  const escapeSyntax = /\\(?:g<(\d+)>|(\d)|([nt\\]))/g
  return replaceAllMatches(text, compileRe2(pattern), replacement, escapeSyntax)
}

/** Returns every match of an RE2 pattern, or the text of its group if it has one. */
function findMatches(text: string, pattern: string): string[] {
  const matcher = compileRe2(pattern).matcher(text)
  if (matcher.groupCount() > 1) throw new Error(`the pattern '${pattern}' may have at most one capture group`)
  const matches: string[] = []
  while (matcher.find()) matches.push(matcher.group(matcher.groupCount()) ?? '')
  return matches
}

/** Compares runs of digits as numbers and all else as text, like Python's LooseVersion. */
function compareVersions(a: string, b: string): number {
  const [left = [], right = []] = [a, b].map(version =>
    (version.match(/\d+|[a-z]+|[^\da-z.]+/g) ?? []).map(part => (/^\d/.test(part) ? BigInt(part) : part)),
  )
  const firstDifference = left.findIndex((part, i) => i < right.length && part !== right[i])
  return firstDifference < 0
    ? Math.sign(left.length - right.length)
    : compareValues(left[firstDifference], right[firstDifference])
}

function mergeMaps(base: unknown, overrides: unknown, isDeep: boolean): object {
  const merged = new Map(listEntries(base))
  for (const [key, value] of listEntries(overrides)) {
    const baseValue = merged.get(key)
    const mergesNestedMaps = isDeep && isMapValue(baseValue) && isMapValue(value)
    merged.set(key, mergesNestedMaps ? mergeMaps(baseValue, value, true) : value)
  }
  return Object.fromEntries(merged)
}

const TIME_PARTS: { readonly [directive: string]: string } = {
  '%Y': 'YYYY',
  '%m': 'MM',
  '%d': 'DD',
  '%H': 'hh',
  '%M': 'mm',
  '%S': 'ss',
  '%F': 'YYYY-MM-DD',
  '%T': 'hh:mm:ss',
}

/** @param format as for date(1) */
function formatStartTime(format: string): string {
  if (/^(?:%[YmdHMSFT]|[-_.:TZ])+$/.test(format))
    return buildStartTimePlaceholder(format.replaceAll(/%./g, directive => TIME_PARTS[directive] ?? ''))
  const help = `use ${Object.keys(TIME_PARTS).join(' ')} and the characters - _ . : T Z`
  throw new StepError('RB0905', [], `'${format}' is not a valid format for the run's start time`, help)
}
