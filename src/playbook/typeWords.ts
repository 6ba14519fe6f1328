import { suggestName } from '../plan/nearest.ts'
import { suggestStateForAnsibleWord } from './ansibleWords.ts'
import type { LocatedNode, Path, Range } from './placed.ts'
import { resolveSchemaRef, type Schema, type SchemaNode } from './schemaAt.ts'
import { IMPLIED_KEY_BY_SCHEMA, WHOLE_EXPRESSION } from './shortForms.ts'

const YES = /^(true|yes|on|y)$/i
const NO = /^(false|no|off|n)$/i

/** If a user writes true or false for a setting that takes one of several words, we suggest a word from these lists. */
const CHOICES_FOR_YES = ['nopasswd', 'strict', 'present', 'running', 'mounted', 'open', 'all']
const CHOICES_FOR_NO = ['none', 'accept-new', 'absent', 'stopped']

export function suggestChoice(written: string, choices: readonly string[]): string {
  const isBoolean = YES.test(written) || NO.test(written)
  const likely = (YES.test(written) ? CHOICES_FOR_YES : CHOICES_FOR_NO).find(word => choices.includes(word))
  if (isBoolean && likely !== undefined)
    return `did you mean '${likely}'? Allowed values: ${choices.join(', ')}`
  return suggestStateForAnsibleWord(written, choices) ?? suggestName(written, choices, 'allowed values')
}

/** True if a string satisfies the `enum`, `minLength` and `pattern` of a JSON schema. */
export function allowsText(
  { enum: choices, minLength = 0, pattern = '' }: SchemaNode = {},
  text: string,
): boolean {
  return (choices?.includes(text) ?? true) && text.length >= minLength && new RegExp(pattern, 'u').test(text)
}

/**
 * Returns help text for a value of the wrong type. A conversion such as "make it a list" is suggested only if the schema would
 * accept the result.
 */
export function suggestFixForWrongType(
  expectedType: string,
  { value, schema = {}, sourceText, exampleHint }: InvalidValue,
  rootSchema: Schema,
): string {
  if (value === null) return `give it a value${exampleHint}, or delete the key`
  if (expectedType === 'string' && (typeof value === 'number' || typeof value === 'boolean'))
    return `quote it: '${sourceText}'`
  const { minimum = -Infinity, maximum = Infinity, items } = schema
  if (typeof value === 'string') {
    if (expectedType === 'boolean' && (YES.test(value) || NO.test(value))) return `write ${YES.test(value)}`
    const isIntegerInRange = /^\d+$/.test(value) && Number(value) >= minimum && Number(value) <= maximum
    if (expectedType === 'integer' && isIntegerInRange) return `write it without quotes: ${value}`
    const fitsInList = (item: string): boolean => canSuggestAsListItem(item, items, rootSchema)
    if (expectedType === 'array' && WHOLE_EXPRESSION.test(value) && items && fitsInList('${{x}}'))
      return `make it a list: [${JSON.stringify(value)}]`
    if (expectedType === 'array' && value.split(/, */).every(fitsInList)) return `make it a list: [${value}]`
  }
  const range = `${minimum > -Infinity ? ` from ${minimum}` : ''}${maximum < Infinity ? ` to ${maximum}` : ''}`
  return `write ${describeSchemaType(expectedType)}${range}${exampleHint}`
}

/** A value that failed schema validation, with the details needed to build its error message. */
export interface InvalidValue {
  readonly root: LocatedNode
  readonly path: Path
  readonly schema: SchemaNode | undefined
  readonly subject: string
  readonly value: unknown
  readonly range: Range
  readonly sourceText: string
  readonly exampleHint: string
}

function canSuggestAsListItem(text: string, itemSchema: SchemaNode | undefined, rootSchema: Schema): boolean {
  const isLikelySeveralItems = /\s/.test(text)
  if (isLikelySeveralItems) return false
  const schemaName = itemSchema?.$ref?.replace('#/$defs/', '') ?? ''
  const acceptsTextInPlaceOfMap = Object.hasOwn(IMPLIED_KEY_BY_SCHEMA, schemaName)
  const resolvedSchema = resolveSchemaRef(itemSchema, rootSchema)
  const acceptsStrings = resolvedSchema?.type?.includes('string') ?? true
  return acceptsTextInPlaceOfMap || (acceptsStrings && allowsText(resolvedSchema, text))
}

/** Translates a JSON Schema type for messages, for example 'array' to 'a list'. */
export function describeSchemaType(type: string): string {
  const names: { [type: string]: string } = {
    string: 'a string',
    integer: 'a whole number',
    number: 'a number',
    boolean: 'true or false',
    array: 'a list',
    object: 'a map',
  }
  // If the schema allows several types, `type` is a comma-separated list such as 'integer,string'.
  return type
    .split(',')
    .map(name => names[name] ?? name)
    .join(' or ')
}

export function describeValueType(value: unknown): string {
  if (value === null || value === undefined) return 'empty'
  if (Array.isArray(value)) return 'a list'
  if (typeof value === 'object') return 'a map'
  if (typeof value === 'string') return 'a string'
  return typeof value === 'number' ? `the number ${value}` : `the boolean ${value === true}`
}
