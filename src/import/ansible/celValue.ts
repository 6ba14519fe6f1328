import type { Json } from '../../plan/step.ts'
import { MAX_EXPRESSION_CHARS } from '../../steps/language/expression.ts'
import { splitExpressions } from '../../steps/language/reader.ts'
import { isObject } from '../../plan/check.ts'
import { UnsupportedError } from './unsupported.ts'

export type ValueKind = 'text' | 'number' | 'float' | 'truth' | 'list' | 'map'

/** A Jinja expression translated to CEL, the expression language of runbook playbooks. */
export interface CelValue {
  readonly cel: string
  readonly needsParentheses?: true
  /** The expression's result type, if it is known at import time. */
  readonly kind?: ValueKind
  readonly constant?: Json
  /** For a value that may be undefined: a CEL condition that is true if it is defined. */
  readonly definedIf?: string
  /** The same expression in CEL's optional syntax, such as 'item.?port'. Set only if the value may be undefined. */
  readonly optional?: string
  /** Simpler CEL code to use when only the truth of the value matters, such as `a || b` for Jinja's `a or b`. */
  readonly condition?: string
  /** True if the value may be Ansible's `omit` placeholder, which is translated to null. */
  readonly mayBeOmitted?: true
  /** True for a list of Python tuples. CEL has no tuples, so such a list can be looped over but not printed. */
  readonly hasTuples?: true
  readonly isSecret?: true
  /**
   * The parts of a string that contains a secret, such as "user:{{ password }}".
   * Such a string can only be printed, part by part.
   */
  readonly pieces?: readonly CelValue[]
  /**
   * Tells the user why an ordinary setting is treated as a secret: an Ansible Vault file may override it.
   * Unlike a password, such a setting may be empty or false.
   */
  readonly whyTreatedAsSecret?: string
  /** Translates `value.field` for objects that have no CEL equivalent, such as an Ansible task's registered result. */
  readonly readField?: (key: CelValue) => CelValue
  /**
   * Set for a variable that is not defined anywhere, and called whenever an expression uses the variable.
   * The argument is 'guarded' if the expression tolerates a missing value, as with `is defined` or `default(…)`.
   */
  readonly onUse?: (use: 'read' | 'guarded') => void
}

export function stringifyValue(value: Json | undefined): string {
  if (value === undefined) return ''
  return typeof value === 'string' ? value : JSON.stringify(value)
}

export function getJsonKind(value: Json): ValueKind | undefined {
  if (value === null) return undefined
  if (typeof value === 'number') return Number.isInteger(value) ? 'number' : 'float'
  if (typeof value === 'object') return Array.isArray(value) ? 'list' : 'map'
  return typeof value === 'string' ? 'text' : 'truth'
}

export function createLiteral(value: Json): CelValue {
  const kind = getJsonKind(value)
  return {
    cel: formatAsCelLiteral(value, text => JSON.stringify(text)),
    constant: value,
    ...(kind !== undefined && { kind }),
    ...(typeof value === 'number' && value < 0 && { needsParentheses: true }),
  }
}

/** Wraps a CEL expression such as `a + b`, which needs parentheses when used as an operand. */
export function createCompound(cel: string, kind?: ValueKind): CelValue {
  return { cel, needsParentheses: true, ...(kind !== undefined && { kind }) }
}

export function createCall(name: string, args: readonly (CelValue | string)[], kind?: ValueKind): CelValue {
  const sources = args.map(arg => (typeof arg === 'string' ? arg : arg.cel))
  return { cel: `${name}(${sources.join(', ')})`, ...(kind !== undefined && { kind }) }
}

export const createRefusal = (message: string): CelValue => createCall('refuse', [createLiteral(message)])

/** Creates `condition ? yes : no`. CEL requires both branches to have the same type, so `dyn` is used to unify them. */
export function createCelTernary(condition: string, ifTrue: CelValue, ifFalse: CelValue): CelValue {
  if (condition === 'true' || ifTrue.cel === ifFalse.cel) return ifTrue
  if (condition === 'false') return ifFalse
  const kind = ifTrue.kind === ifFalse.kind ? ifTrue.kind : undefined
  // CEL gives secrets their own type, so `condition ? secret : "text"` would fail the type check.
  const hasSecretType = ifTrue.isSecret === true || ifFalse.isSecret === true
  const haveSameScalarType = kind !== undefined && kind !== 'list' && kind !== 'map' && !hasSecretType
  const elseThrowsAndFitsAnyType = ifFalse.cel.startsWith('refuse(')
  const passesCelTypeCheck = haveSameScalarType || elseThrowsAndFitsAnyType
  const castToFitElseType = `dyn(${ifTrue.cel})`
  const thenBranch = passesCelTypeCheck ? asOperand(ifTrue) : castToFitElseType
  const test = parenthesizeIfHasOperator(condition, /\?/)
  const ternary = createCompound(`${test} ? ${thenBranch} : ${ifFalse.cel}`, kind)
  return ifTrue.mayBeOmitted || ifFalse.mayBeOmitted ? { ...ternary, mayBeOmitted: true } : ternary
}

function formatAsCelLiteral(value: Json, printText: (text: string) => string): string {
  if (typeof value === 'string') return printText(value)
  if (Array.isArray(value))
    return `[${value.map(item => formatAsCelLiteral(item as Json, printText)).join(', ')}]`
  if (!isObject(value)) return JSON.stringify(value)
  const members = Object.entries(value).map(
    ([key, item]) => `${JSON.stringify(key)}: ${formatAsCelLiteral(item, printText)}`,
  )
  return `{${members.join(', ')}}`
}

/** Converts a playbook value, whose strings may contain `${{ … }}`, into one CEL expression. */
export function fromPlaybookValue(value: Json): CelValue {
  if (!JSON.stringify(value).includes('${{')) return createLiteral(value)
  if (typeof value !== 'string')
    return {
      cel: formatAsCelLiteral(value, text => fromPlaybookValue(text).cel),
      kind: Array.isArray(value) ? 'list' : 'map',
    }
  const pieces = splitExpressions(value, [])
  const [firstPiece] = pieces
  if (pieces.length === 1 && typeof firstPiece === 'object')
    return /^[\w.]+$/.test(firstPiece.expression)
      ? { cel: firstPiece.expression }
      : createCompound(firstPiece.expression)
  const stringOperands = pieces.map(piece =>
    typeof piece === 'string' ? JSON.stringify(piece) : `string(${piece.expression})`,
  )
  return createCompound(stringOperands.join(' + '), 'text')
}

/** Applies `edit` to a playbook string. Its `${{ … }}` expressions are swapped for placeholders first, so they stay unchanged. */
export function editAroundExpressions(text: string, edit: (masked: string) => string): string {
  const pieces = splitExpressions(text, [])
  const masked = pieces.map((piece, i) => (typeof piece === 'string' ? piece : `\u0001${i}\u0001`)).join('')
  return edit(masked).replaceAll(/\u0001(\d+)\u0001/g, (_, index: string) => {
    const piece = pieces[Number(index)]
    return typeof piece === 'object' ? `\${{ ${piece.expression} }}` : ''
  })
}

export function rejectOverlongExpressions(value: unknown): void {
  if (typeof value === 'object' && value !== null) Object.values(value).forEach(rejectOverlongExpressions)
  if (typeof value !== 'string' || value.length <= MAX_EXPRESSION_CHARS) return
  const pieces = splitExpressions(value, [])
  if (pieces.some(piece => typeof piece === 'object' && piece.expression.length > MAX_EXPRESSION_CHARS))
    throw new UnsupportedError(`an expression becomes longer than ${MAX_EXPRESSION_CHARS} characters`)
}

const STRING_OR_FIELD_OR_ITEM = /"(?:[^"\\]|\\.)*"|\.\??\w+|\bitem\b/g

export function replaceLoopItem(cel: string, replacement: string): string {
  return cel.replaceAll(STRING_OR_FIELD_OR_ITEM, token => (token === 'item' ? replacement : token))
}

export function usesLoopItem(cel: string): boolean {
  return replaceLoopItem(cel, '') !== cel
}

export const getDefinedCondition = (value: CelValue): string => value.definedIf ?? 'true'

export const NO_CEL_FOR_WHOLE_VALUE = ''

export const hasOnlyFields = (value: CelValue): boolean => value.cel === NO_CEL_FOR_WHOLE_VALUE

export function asAlwaysDefined({ definedIf, optional, ...value }: CelValue): CelValue {
  return value
}

export function asOperand({ cel, needsParentheses }: CelValue): string {
  return needsParentheses ? `(${cel})` : cel
}

const STRING_OR_OPTIONAL_ACCESS = /"(?:[^"\\]|\\.)*"|[.[]\?/g
const INNERMOST_BRACKETS = /[([][^()[\]]*[)\]]/g

function parenthesizeIfHasOperator(cel: string, operators: RegExp): string {
  let topLevelText = cel.replaceAll(STRING_OR_OPTIONAL_ACCESS, token => (token === '[?' ? '[' : ''))
  for (let previousText = ''; previousText !== topLevelText;) {
    previousText = topLevelText
    topLevelText = topLevelText.replaceAll(INNERMOST_BRACKETS, '')
  }
  return operators.test(topLevelText) ? `(${cel})` : cel
}

export const allOf = (conditions: readonly string[]): string => joinConditions(conditions, '&&')
export const anyOf = (conditions: readonly string[]): string => joinConditions(conditions, '||')

function joinConditions(conditions: readonly string[], operator: '&&' | '||'): string {
  const [neutralTerm, decidingTerm] = operator === '&&' ? ['true', 'false'] : ['false', 'true']
  if (conditions.includes(decidingTerm)) return decidingTerm
  const terms = [...new Set(conditions)].filter(condition => condition !== neutralTerm)
  if (terms.length < 2) return terms[0] ?? neutralTerm
  const weakerOperators = operator === '&&' ? /\|\||\?/ : /\?/
  return terms.map(term => parenthesizeIfHasOperator(term, weakerOperators)).join(` ${operator} `)
}

export function negate(condition: string): string {
  if (condition === 'true' || condition === 'false') return String(condition === 'false')
  return `!${parenthesizeIfHasOperator(condition, / |^!/)}`
}

export function createCondition(cel: string): CelValue {
  if (cel === 'true' || cel === 'false') return createLiteral(cel === 'true')
  return parenthesizeIfHasOperator(cel, / /) === cel ? { cel, kind: 'truth' } : createCompound(cel, 'truth')
}

export function requireOperand(value: CelValue): CelValue {
  if (value.mayBeOmitted) throw new UnsupportedError("'omit' must be the whole value")
  if (value.isSecret)
    throw new UnsupportedError(
      `an expression cannot compute with a secret${value.whyTreatedAsSecret === undefined ? '' : `: ${value.whyTreatedAsSecret}`}`,
    )
  return requireStandaloneValue(value)
}

/** Throws for values that have no CEL expression of their own, such as an Ansible task's whole result. */
export function requireStandaloneValue(value: CelValue): CelValue {
  if (hasOnlyFields(value))
    throw new UnsupportedError('facts and task results can only be read field by field, not as a whole')
  if (value.hasTuples)
    throw new UnsupportedError("'items()' and 'dictsort' are supported only in a 'for' loop")
  value.onUse?.('read')
  return value
}
