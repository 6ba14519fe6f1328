import type { Json } from '../../../plan/step.ts'
import { Untold } from './untold.ts'

/** A Jinja expression translated to CEL, with what is known about its value at import time. */
export interface Meaning {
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
export type Names = (name: string) => Meaning

export type Kind = 'text' | 'number' | 'truth' | 'list' | 'map' | 'nothing' | 'open' | 'mixed'

export function shown(value: Json | undefined): string {
  return typeof value === 'string' ? value : value === undefined ? '' : JSON.stringify(value)
}

/** Returns the kind shared by all possible values: 'open' if unknown, 'mixed' if they differ. */
export function kindOf({ values }: Meaning): Kind {
  if (values === undefined) return 'open'
  const [first = 'open', ...others] = new Set(values.map(kindOfValue))
  return others.length === 0 ? first : others.includes('open') || first === 'open' ? 'open' : 'mixed'
}

function kindOfValue(value: Json): Kind {
  if (value === null) return 'nothing'
  // A string that consists of a single expression can evaluate to any type.
  if (typeof value === 'string') return /^\s*\$?\{\{(?:(?!\}\})[^])*\}\}\s*$/.test(value) ? 'open' : 'text'
  if (typeof value === 'number') return 'number'
  if (typeof value === 'boolean') return 'truth'
  return Array.isArray(value) ? 'list' : 'map'
}

export function literal(value: Json): Meaning {
  return { cel: celOf(value), values: [value], ...(typeof value === 'number' && value < 0 && LOOSE) }
}

export const LOOSE = { needsParentheses: true } as const

function celOf(value: Json): string {
  if (Array.isArray(value)) return `[${value.map(item => celOf(item as Json)).join(', ')}]`
  if (typeof value === 'object' && value !== null)
    return `{${Object.entries(value)
      .map(([key, item]) => `${JSON.stringify(key)}: ${celOf(item)}`)
      .join(', ')}}`
  return JSON.stringify(value)
}

export function operand({ cel, needsParentheses }: Meaning): string {
  return needsParentheses ? `(${cel})` : cel
}

/** Adds parentheses where an operand of `&&` or `||` needs them. Comparisons need none. */
export function term(cel: string): string {
  return /&&|\|\||\?/.test(cel) ? `(${cel})` : cel
}

/** Applies Python's truthiness rules: false, 0 and empty values are false. */
export function truthOf(value: Meaning): Meaning {
  told(value)
  const truth = (cel: string): Meaning => ({ cel, ...LOOSE, values: [true, false] })
  switch (kindOf(value)) {
    case 'truth':
    case 'open':
      return value
    case 'text':
      return truth(`${operand(value)} != ""`)
    case 'number':
      return truth(`${operand(value)} != 0`)
    case 'list':
    case 'map':
      return truth(`size(${value.cel}) > 0`)
    default:
      throw new Untold(`whether '${value.cel}' is true depends on the host`)
  }
}

/** Converts a value for use in a string the way Python prints it, so a boolean becomes `True` or `False`. */
export function printed(value: Meaning): Meaning {
  told(value)
  const kind = kindOf(value)
  if (kind === 'truth') return { cel: `${operand(value)} ? "True" : "False"`, ...LOOSE, values: ['True'] }
  if (kind === 'text' || kind === 'number' || kind === 'open') return value
  throw new Untold(
    `'${value.cel}' is ${kind === 'mixed' ? 'not the same everywhere' : `a ${kind}`} in a text`,
  )
}

export function there(value: Meaning): Meaning {
  if (value.isOmitted) throw new Untold("'omit' must be the whole value")
  if (value.ask !== undefined) value.ask()
  else if (value.missing !== undefined) throw new Untold(`'${value.cel}' is not defined on every host`)
  return value
}

function told(value: Meaning): void {
  there(value)
  if (value.testMachineType !== undefined)
    throw new Untold(
      'the OS family or distribution can only be compared, because runbook uses different names for them',
    )
}
