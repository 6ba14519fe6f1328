import type { Json } from '../../plan/step.ts'
import { UnsupportedError } from './unsupported.ts'

/** A Jinja expression translated to CEL, with what is known about its value at import time. */
export interface CelValue {
  /** The CEL source, such as 'vars.port'. */
  readonly cel: string
  readonly needsParentheses?: true
  /** Possible values across all hosts and loop items. Undefined if they are unknown. */
  readonly values?: readonly Json[]
  /** Set if the variable is undefined on some or on all hosts or loop items. */
  readonly missing?: 'some' | 'all'
  /** True if the expression reads a secret from the environment. */
  readonly isSecret?: true
  /** For an undefined variable: records that the user must supply a value. */
  readonly ask?: () => void
  /** For the OS family or distribution: builds the CEL test for one of Ansible's names, such as 'Debian'. */
  readonly testMachineType?: (value: string) => string | undefined
  /** True for Ansible's `omit`, which leaves a module argument unset. */
  readonly isOmitted?: true
}

/** Resolves an Ansible variable name in the current scope. Throws if the variable cannot be translated. */
export type NameResolver = (name: string) => CelValue

export type ValueKind = 'text' | 'number' | 'truth' | 'list' | 'map' | 'nothing' | 'open' | 'mixed'

export function stringifyValue(value: Json | undefined): string {
  return typeof value === 'string' ? value : value === undefined ? '' : JSON.stringify(value)
}

/** Returns the kind shared by all possible values: 'open' if unknown, 'mixed' if they differ. */
export function inferKind({ values }: CelValue): ValueKind {
  if (values === undefined) return 'open'
  const [first = 'open', ...others] = new Set(values.map(getJsonKind))
  return others.length === 0 ? first : others.includes('open') || first === 'open' ? 'open' : 'mixed'
}

function getJsonKind(value: Json): ValueKind {
  if (value === null) return 'nothing'
  // A string that consists of a single expression can evaluate to any type.
  if (typeof value === 'string') return /^\s*\$?\{\{(?:(?!\}\})[^])*\}\}\s*$/.test(value) ? 'open' : 'text'
  if (typeof value === 'number') return 'number'
  if (typeof value === 'boolean') return 'truth'
  return Array.isArray(value) ? 'list' : 'map'
}

export function createLiteral(value: Json): CelValue {
  return {
    cel: toCelLiteral(value),
    values: [value],
    ...(typeof value === 'number' && value < 0 && COMPOUND),
  }
}

export const COMPOUND = { needsParentheses: true } as const

function toCelLiteral(value: Json): string {
  if (Array.isArray(value)) return `[${value.map(item => toCelLiteral(item as Json)).join(', ')}]`
  if (typeof value === 'object' && value !== null)
    return `{${Object.entries(value)
      .map(([key, item]) => `${JSON.stringify(key)}: ${toCelLiteral(item)}`)
      .join(', ')}}`
  return JSON.stringify(value)
}

export function asOperand({ cel, needsParentheses }: CelValue): string {
  return needsParentheses ? `(${cel})` : cel
}

/** Adds parentheses where an operand of `&&` or `||` needs them. Comparisons need none. */
export function asLogicalTerm(cel: string): string {
  return /&&|\|\||\?/.test(cel) ? `(${cel})` : cel
}

/** Applies Python's truthiness rules: false, 0 and empty values are false. */
export function toBoolean(value: CelValue): CelValue {
  requirePlainValue(value)
  const truth = (cel: string): CelValue => ({ cel, ...COMPOUND, values: [true, false] })
  switch (inferKind(value)) {
    case 'truth':
    case 'open':
      return value
    case 'text':
      return truth(`${asOperand(value)} != ""`)
    case 'number':
      return truth(`${asOperand(value)} != 0`)
    case 'list':
    case 'map':
      return truth(`size(${value.cel}) > 0`)
    default:
      throw new UnsupportedError(`whether '${value.cel}' is true depends on the host`)
  }
}

/** Converts a value for use in a string the way Python prints it, so a boolean becomes `True` or `False`. */
export function toPrintable(value: CelValue): CelValue {
  requirePlainValue(value)
  const kind = inferKind(value)
  if (kind === 'truth')
    return { cel: `${asOperand(value)} ? "True" : "False"`, ...COMPOUND, values: ['True'] }
  if (kind === 'text' || kind === 'number' || kind === 'open') return value
  throw new UnsupportedError(
    `'${value.cel}' is ${kind === 'mixed' ? 'not the same everywhere' : `a ${kind}`} in a text`,
  )
}

export function requireDefined(value: CelValue): CelValue {
  if (value.isOmitted) throw new UnsupportedError("'omit' must be the whole value")
  if (value.ask !== undefined) value.ask()
  else if (value.missing !== undefined)
    throw new UnsupportedError(`'${value.cel}' is not defined on every host`)
  return value
}

function requirePlainValue(value: CelValue): void {
  requireDefined(value)
  if (value.testMachineType !== undefined)
    throw new UnsupportedError(
      'the OS family or distribution can only be compared, because runbook uses different names for them',
    )
}
