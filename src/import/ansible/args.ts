import type { Json } from '../../plan/step.ts'
import {
  type CelValue,
  createCall,
  fromPlaybookValue,
  requireStandaloneValue,
  stringifyValue,
} from './celValue.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { convertString, translateIfSingleExpression } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

const TRUE = /^(yes|on|1|true|t|y|1\.0)$/i
const FALSE = /^(no|off|0|false|f|n|0\.0)$/i

const ESCAPES: { readonly [char: string]: string } = { n: '\n', r: '\r', t: '\t' }
const UNESCAPED_QUOTE = /(?<!\\)["']/g

/** Thrown when an Ansible module argument depends on a variable. The importer then converts the task once per value. */
export class UndecidedArgumentError extends Error {
  readonly key: string
  readonly cel: string
  /** The argument's common values, such as 'present' and 'absent'. Each gets a step, even if no host uses that value yet. */
  readonly usual: readonly Json[]

  constructor(key: string, cel: string, usual: readonly Json[]) {
    super(`'${key}' must be a literal value, not a variable`)
    this.key = key
    this.cel = cel
    this.usual = usual
  }
}

/** The arguments of an Ansible module call. Reading a key consumes it, and `end` rejects any key that was not read. */
export class ModuleArgs {
  readonly #values: Map<string, Json>
  readonly #scope: Scope
  readonly #decided: ReadonlyMap<string, Json>

  constructor(values: VariableMap, scope: Scope, decided: ReadonlyMap<string, Json> = new Map()) {
    this.#values = new Map(Object.entries(values).filter(([, value]) => value !== null))
    this.#scope = scope
    this.#decided = decided
  }

  /** Returns the raw value of the first of these keys that is present, without consuming it. */
  peek(...keys: readonly string[]): Json | undefined {
    return keys.map(key => this.#values.get(key)).find(value => value !== undefined)
  }

  /** Consumes a key and its aliases, and returns the raw value of the first one that is present. */
  take(...keys: readonly string[]): Json | undefined {
    const value = this.peek(...keys)
    for (const alias of keys) this.#values.delete(alias)
    return value
  }

  /** Reads an optional string argument of an Ansible module. The result may evaluate to null, which stands for Ansible's `omit`. */
  optionalText(...keys: readonly string[]): string | undefined {
    const value = this.take(...keys)
    if (value === undefined) return undefined
    if (typeof value === 'object') throw new UnsupportedError(`'${keys[0] ?? ''}' is not a string`)
    if (typeof value === 'boolean') return value ? 'True' : 'False'
    if (typeof value === 'number') return String(value)
    const text = convertString(value, this.#scope)
    return text === '${{ null }}' ? undefined : text
  }

  text(...keys: readonly string[]): string | undefined {
    const expression = this.#peekSingleExpression(keys)
    const text = this.optionalText(...keys)
    if (expression?.mayBeOmitted !== true || text === undefined) return text
    return this.#decide(keys[0] ?? '', `dyn(${expression.cel}) != null`, []) === true ? text : undefined
  }

  requireText(...keys: readonly string[]): string {
    const value = this.text(...keys)
    if (value === undefined || value === '') throw new UnsupportedError(`'${keys[0] ?? ''}' is missing`)
    return value
  }

  /** Reads a string argument whose value must be known during the conversion, such as a state or a template name. */
  choice(
    keys: string | readonly string[],
    usual: readonly string[] = [],
    prepare?: (raw: string) => string,
  ): string | undefined {
    const [key = '', ...aliases] = [keys].flat()
    const raw = this.#values.get(key)
    if (prepare !== undefined && typeof raw === 'string') this.#values.set(key, prepare(raw))
    const text = this.optionalText(key, ...aliases)
    if (text?.includes('${{') !== true) return text
    const value = this.#decide(key, fromPlaybookValue(text).cel, usual)
    return value === null ? undefined : stringifyValue(value)
  }

  /**
   * Reads a boolean argument of an Ansible module.
   * @param coversBothValues if the argument is a variable, generates one step for true and another for false
   */
  flag(keys: string | readonly string[], coversBothValues = false): boolean | undefined {
    const [key = '', ...aliases] = [keys].flat()
    const expression = this.#peekSingleExpression([key, ...aliases])
    const word = this.optionalText(key, ...aliases)
    if (word === undefined) return undefined
    if (TRUE.test(word) || FALSE.test(word)) return TRUE.test(word)
    if (!word.includes('${{')) throw new UnsupportedError(`'${key}' is neither true nor false`)
    const value = expression ?? fromPlaybookValue(word)
    const isYes = this.#scope.kindOf(value) === 'truth' ? value.cel : createCall('isYes', [value]).cel
    const cel = value.mayBeOmitted ? `dyn(${value.cel}) == null ? null : dyn(isYes(${value.cel}))` : isYes
    return (this.#decide(key, cel, coversBothValues ? [true, false] : []) as boolean | null) ?? undefined
  }

  /** Reads a module argument that is a list or a comma-separated string. */
  list(...keys: readonly string[]): readonly string[] | undefined {
    const value = this.take(...keys)
    if (value === undefined) return undefined
    if (Array.isArray(value))
      return (value as readonly Json[]).map(item => this.#convertItem(stringifyValue(item), false))
    const text = stringifyValue(value)
    const expression = translateIfSingleExpression(text, this.#scope)
    if (
      expression?.mayBeOmitted &&
      this.#decide(keys[0] ?? '', `dyn(${expression.cel}) != null`, []) === false
    )
      return undefined
    const items = text.match(/(?:\{\{[^]*?\}\}|\{%[^]*%\}|[^,])+/g) ?? []
    return items.map(item => this.#convertItem(item.trim(), true)).filter(item => item !== '')
  }

  #convertItem(text: string, splitsCommas: boolean): string {
    const expression = translateIfSingleExpression(text, this.#scope)
    if (expression === undefined) return convertString(text, this.#scope)
    const kind = this.#scope.kindOf(expression)
    const { cel } = requireStandaloneValue(expression)
    const isPlain =
      kind === 'text' && this.#scope.listValues(cel).every(value => /^[^,]+$/.test(stringifyValue(value)))
    if (kind === 'list' || isPlain || !splitsCommas) return `\${{ ${cel} }}`
    const parts = `toText(${cel}).split(",").map(part, part.trim()).filter(part, part != "")`
    return `\${{ ${kind === 'text' ? parts : `kindOf(${cel}) == "list" ? dyn(${cel}) : ${parts}`} }}`
  }

  #peekSingleExpression(keys: readonly string[]): CelValue | undefined {
    const value = this.#values.get(keys.find(alias => this.#values.has(alias)) ?? '')
    return typeof value === 'string' ? translateIfSingleExpression(value, this.#scope) : undefined
  }

  #decide(key: string, cel: string, usual: readonly Json[]): Json {
    const value = this.#decided.get(key)
    if (value === undefined) throw new UndecidedArgumentError(key, cel, usual)
    return value
  }

  isStateAbsent(): boolean {
    const state = this.choice('state', ['present', 'absent']) ?? 'present'
    if (state !== 'present' && state !== 'absent') throw new UnsupportedError(`'state: ${state}'`)
    return state === 'absent'
  }

  ignore(...keys: readonly string[]): void {
    this.take(...keys)
  }

  requireDefaults(defaults: { readonly [key: string]: string | number | boolean }): void {
    for (const [key, value] of Object.entries(defaults)) {
      const actual = typeof value === 'boolean' ? this.flag(key) : this.choice(key)
      if (actual !== undefined && String(actual) !== String(value))
        throw new UnsupportedError(`'${key}: ${actual}' has no runbook equivalent`)
    }
  }

  /** Throws if the task has an argument that the converter did not read. */
  end(): void {
    const [key] = this.#values.keys()
    if (key !== undefined) throw new UnsupportedError(`'${key}' has no runbook equivalent`)
  }
}

/**
 * Joins a line that contains a lone, unquoted backslash with the next line, and removes the backslash.
 * Ansible does the same when it parses the arguments of a module.
 */
export function joinBackslashContinuedLines(text: string): string {
  let openQuote: string | undefined
  return text.replaceAll(/.*\n?/g, line => {
    const words = line.replace(/\n$/, '').split(' ')
    const keptWords: string[] = []
    for (const word of words) {
      openQuote = findQuoteStillOpenAfter(word, openQuote)
      const isContinuationMark = word === '\\' && openQuote === undefined
      if (!isContinuationMark) keptWords.push(word)
    }
    const continuesOnNextLine = keptWords.length < words.length
    return continuesOnNextLine ? `${keptWords.join(' ')} ` : line
  })
}

function findQuoteStillOpenAfter(word: string, openBefore: string | undefined): string | undefined {
  let openQuote = openBefore
  for (const [quote] of word.matchAll(UNESCAPED_QUOTE))
    openQuote = quote === openQuote ? undefined : (openQuote ?? quote)
  return openQuote
}

const KEY_VALUE_PAIR =
  /(?<=^|\s)([\w-]+)=((?:\{\{[^]*?\}\}|\{%[^]*?%\}|"(?:[^"\\]|\\[^])*"|'(?:[^'\\]|\\[^])*'|\\[^]|[^\s'"\\])*)(?=\s|$)/g

/** Extracts Ansible's `key=value key="a value"` pairs from a line. The remaining text is returned as `rest`. */
export function parseKeyValuePairs(
  text: string,
  isKey: (key: string) => boolean = () => true,
): { readonly pairs: { readonly [key: string]: string }; readonly rest: string } {
  const pairs: { [key: string]: string } = {}
  const rest = text.replaceAll(KEY_VALUE_PAIR, (pairText, key: string, value: string) => {
    if (!isKey(key)) return pairText
    const isQuoted = /^("[^]*"|'[^]*')$/.test(value)
    const unquoted = isQuoted ? value.slice(1, -1) : value
    pairs[key] = unquoted.replaceAll(/\\([\\'"nrt])/g, (_, char: string) => ESCAPES[char] ?? char)
    return ''
  })
  return { pairs, rest: rest.trim() }
}
