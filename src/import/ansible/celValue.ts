import type { Json } from '../../plan/step.ts'
import { splitExpressions } from '../../steps/language/reader.ts'
import { isObject } from '../../plan/check.ts'
import { UnsupportedError } from './unsupported.ts'

export type ValueKind = 'text' | 'number' | 'float' | 'truth' | 'list' | 'map'

/** A Jinja expression translated to CEL, the expression language of runbook playbooks. */
export interface CelValue {
  /** The CEL source, such as 'vars.port'. */
  readonly cel: string
  readonly needsParentheses?: true
  /** The type of the result, if it is the same for all values of the variables. */
  readonly kind?: ValueKind
  /** The value, if it is the same everywhere and depends on no variable. */
  readonly constant?: Json
  /** For a value that may be undefined: a CEL condition that is true if it is defined. */
  readonly definedIf?: string
  /** For a value that may be undefined: the CEL optional, such as 'item.?port'. */
  readonly optional?: string
  /** A shorter form for use as a condition, such as `a || b` for Jinja's `a or b`. */
  readonly condition?: string
  /** True if the value may be Ansible's `omit`. The CEL expression then gives null. */
  readonly mayBeOmitted?: true
  /**
   * True for a list of Python tuples.
   * CEL uses lists instead, which loops can unpack the same way but which print differently.
   */
  readonly hasTuples?: true
  /** True if the expression reads a secret from the environment. */
  readonly isSecret?: true
  /** Translates a field access. Set for values that cannot be used as a whole, such as a task's registered result. */
  readonly member?: (key: CelValue) => CelValue
  /** Set for an undefined variable. Called on each use, with whether the value is read or only tested for existence. */
  readonly onUse?: (use: 'read' | 'test') => void
}

export function stringifyValue(value: Json | undefined): string {
  return typeof value === 'string' ? value : value === undefined ? '' : JSON.stringify(value)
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
    cel: printStructure(value, text => JSON.stringify(text)),
    constant: value,
    ...(kind !== undefined && { kind }),
    ...(typeof value === 'number' && value < 0 && { needsParentheses: true }),
  }
}

/** Creates a value from CEL source whose outermost element is an operator, so that it may need parentheses. */
export function createCompound(cel: string, kind?: ValueKind): CelValue {
  return { cel, needsParentheses: true, ...(kind !== undefined && { kind }) }
}

export function createCall(name: string, args: readonly (CelValue | string)[], kind?: ValueKind): CelValue {
  const sources = args.map(arg => (typeof arg === 'string' ? arg : arg.cel))
  return { cel: `${name}(${sources.join(', ')})`, ...(kind !== undefined && { kind }) }
}

/** Creates `condition ? yes : no`. CEL requires both branches to have the same type, so `dyn` is used to unify them. */
export function createChoice(condition: string, yes: CelValue, no: CelValue): CelValue {
  if (condition === 'true' || yes.cel === no.cel) return yes
  if (condition === 'false') return no
  const kind = yes.kind === no.kind ? yes.kind : undefined
  const isUniform = kind !== undefined && kind !== 'list' && kind !== 'map'
  const first = isUniform || no.cel.startsWith('refuse(') ? asOperand(yes) : `dyn(${yes.cel})`
  return {
    ...createCompound(`${asTerm(condition, /\?/)} ? ${first} : ${no.cel}`, kind),
    ...((yes.mayBeOmitted ?? no.mayBeOmitted) && { mayBeOmitted: true }),
  }
}

function printStructure(value: Json, printText: (text: string) => string): string {
  if (typeof value === 'string') return printText(value)
  if (Array.isArray(value))
    return `[${value.map(item => printStructure(item as Json, printText)).join(', ')}]`
  if (!isObject(value)) return JSON.stringify(value)
  const members = Object.entries(value).map(
    ([key, item]) => `${JSON.stringify(key)}: ${printStructure(item, printText)}`,
  )
  return `{${members.join(', ')}}`
}

/** Converts a playbook value, whose strings may contain `${{ … }}`, into one CEL expression. */
export function fromPlaybookValue(value: Json): CelValue {
  if (!JSON.stringify(value).includes('${{')) return createLiteral(value)
  if (typeof value !== 'string')
    return {
      cel: printStructure(value, text => fromPlaybookValue(text).cel),
      kind: Array.isArray(value) ? 'list' : 'map',
    }
  const pieces = splitExpressions(value, [])
  const [only] = pieces
  if (pieces.length === 1 && typeof only === 'object')
    return /^[\w.]+$/.test(only.expression) ? { cel: only.expression } : createCompound(only.expression)
  const texts = pieces.map(piece =>
    typeof piece === 'string' ? JSON.stringify(piece) : `string(${piece.expression})`,
  )
  return createCompound(texts.join(' + '), 'text')
}

export function asOperand({ cel, needsParentheses }: CelValue): string {
  return needsParentheses ? `(${cel})` : cel
}

/** Adds parentheses if the source has one of these operators outside of brackets and strings. */
function asTerm(cel: string, operators: RegExp): string {
  let outline = cel.replaceAll(/"(?:[^"\\]|\\.)*"|[.[]\?/g, found => (found === '[?' ? '[' : ''))
  for (let before = ''; before !== outline;) {
    before = outline
    outline = outline.replaceAll(/[([][^()[\]]*[)\]]/g, '')
  }
  return operators.test(outline) ? `(${cel})` : cel
}

/** Joins CEL conditions that must all hold. */
export function allOf(conditions: readonly string[]): string {
  return joinConditions(conditions, '&&', 'true', 'false')
}

export function anyOf(conditions: readonly string[]): string {
  return joinConditions(conditions, '||', 'false', 'true')
}

function joinConditions(all: readonly string[], operator: string, neutral: string, decisive: string): string {
  if (all.includes(decisive)) return decisive
  const terms = [...new Set(all)].filter(condition => condition !== neutral)
  if (terms.length < 2) return terms[0] ?? neutral
  return terms.map(term => asTerm(term, operator === '&&' ? /\|\||\?/ : /\?/)).join(` ${operator} `)
}

export function negate(condition: string): string {
  if (condition === 'true' || condition === 'false') return String(condition === 'false')
  return `!${asTerm(condition, / |^!/)}`
}

export function createCondition(cel: string): CelValue {
  if (cel === 'true' || cel === 'false') return createLiteral(cel === 'true')
  return asTerm(cel, / /) === cel ? { cel, kind: 'truth' } : createCompound(cel, 'truth')
}

/** Records that the value is read. @throws UnsupportedError if the value cannot be used in a computation */
export function requireValue(value: CelValue): CelValue {
  if (value.mayBeOmitted) throw new UnsupportedError("'omit' must be the whole value")
  if (value.isSecret) throw new UnsupportedError('an expression computes with a secret')
  return requireWhole(value)
}

/** Like `requireValue`, but also accepts a secret or Ansible's `omit`, which can be passed on but not computed with. */
export function requireWhole(value: CelValue): CelValue {
  if (value.cel === '')
    throw new UnsupportedError('facts and results of tasks can only be read member by member')
  if (value.hasTuples) throw new UnsupportedError("the pairs of 'items()' or 'dictsort' outside of a 'for'")
  value.onUse?.('read')
  return value
}
