import type { Json } from '../../plan/step.ts'
import { isObject } from '../../plan/check.ts'
import { translateJinja } from './cel.ts'
import { type NameResolver, requireDefined, stringifyValue } from './celValue.ts'
import { splitJinjaString, convertString } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

const TRUE = ['yes', 'on', '1', 'true', 't', 'y', '1.0']
const FALSE = ['no', 'off', '0', 'false', 'f', 'n', '0.0']

/** The arguments of an Ansible module call. Reading a key consumes it, and `end` rejects any key that was not read. */
export class ModuleArgs {
  readonly #values: Map<string, Json>
  readonly #names: NameResolver

  constructor(values: { readonly [key: string]: Json }, names: NameResolver) {
    // Treat a null value like a missing key.
    this.#values = new Map(Object.entries(values).filter(([, value]) => value !== null))
    this.#names = names
  }

  /** Consumes a key and its aliases, and returns the raw value of the first one that is present. */
  take(...keys: readonly string[]): Json | undefined {
    const key = keys.find(alias => this.#values.has(alias))
    const value = key === undefined ? undefined : this.#values.get(key)
    for (const alias of keys) this.#values.delete(alias)
    return value
  }

  text(...keys: readonly string[]): string | undefined {
    const value = this.take(...keys)
    if (value === undefined) return undefined
    if (typeof value === 'string') return convertString(value, this.#names)
    if (typeof value === 'number') return String(value)
    throw new UnsupportedError(`'${keys[0] ?? ''}' is not a string`)
  }

  requireText(...keys: readonly string[]): string {
    const value = this.text(...keys)
    if (value === undefined || value === '') throw new UnsupportedError(`there is no '${keys[0] ?? ''}'`)
    return value
  }

  /** Reads a boolean. Throws if the value is not the same constant on every host. */
  flag(...keys: readonly string[]): boolean | undefined {
    let value = this.take(...keys)
    if (value === undefined) return undefined
    if (typeof value === 'string' && value.includes('{{')) {
      const [firstPart, ...otherParts] = splitJinjaString(value)
      const translated =
        typeof firstPart === 'object' && otherParts.length === 0
          ? translateJinja(firstPart.expression, this.#names)
          : undefined
      if (translated?.isOmitted) return undefined
      const all = new Set(translated && requireDefined(translated).values)
      value = all.size === 1 ? ([...all][0] ?? null) : null
    }
    const word = stringifyValue(value).toLowerCase()
    if (TRUE.includes(word)) return true
    if (FALSE.includes(word)) return false
    throw new UnsupportedError(`'${keys[0] ?? ''}' must be the same true or false value on every host`)
  }

  /** Reads a list or a comma-separated string. An expression stays a single item, even if it yields a list. */
  list(...keys: readonly string[]): readonly string[] | undefined {
    const value = this.take(...keys)
    if (value === undefined) return undefined
    const items = Array.isArray(value) ? (value as readonly Json[]) : splitCommaList(stringifyValue(value))
    return items.flatMap(item => {
      if (typeof item !== 'string') return [stringifyValue(item)]
      const [firstPart, ...otherParts] = splitJinjaString(item)
      if (typeof firstPart !== 'object' || otherParts.length > 0)
        return convertString(item, this.#names) ?? []
      const translated = translateJinja(firstPart.expression, this.#names)
      return translated.isOmitted ? [] : `\${{ ${requireDefined(translated).cel} }}`
    })
  }

  /** True if every argument has the form `key: "{{ item.key }}"` with a key from `keys`. Then consumes all arguments. */
  areAllLoopItemFields(keys: readonly string[]): boolean {
    const all = [...this.#values]
    const isOfItem = ([key, value]: readonly [string, Json]): boolean => {
      const [, name = '', member] =
        /^\s*\{\{\s*(\w+)\.(\w+)\s*(?:\|\s*default\(\s*omit\s*\)\s*)?\}\}\s*$/.exec(stringifyValue(value)) ??
        []
      return member === key && keys.includes(key) && this.#names(name).cel === 'item'
    }
    if (all.length < 2 || !all.every(isOfItem)) return false
    const [, first] = all[0] ?? []
    const [, name = ''] = /(\w+)\./.exec(stringifyValue(first)) ?? []
    const items = this.#names(name).values ?? []
    const coversAllKeys = items.every(
      item => isObject(item) && Object.keys(item).every(key => this.#values.has(key)),
    )
    if (items.length > 0 && coversAllKeys) this.#values.clear()
    return items.length > 0 && coversAllKeys
  }

  /** Consumes keys that have no effect on the converted step. */
  ignore(...keys: readonly string[]): void {
    this.take(...keys)
  }

  /** Accepts these keys only with the given values, and throws for any other value. */
  requireDefaults(defaults: { readonly [key: string]: Json }): void {
    for (const [key, value] of Object.entries(defaults)) {
      const actual = this.#values.has(key)
        ? typeof value === 'boolean'
          ? this.flag(key)
          : this.take(key)
        : undefined
      if (actual !== undefined && stringifyValue(actual) !== stringifyValue(value))
        throw new UnsupportedError(
          `'${key}: ${isObject(actual) ? '…' : stringifyValue(actual)}' has no runbook equivalent`,
        )
    }
  }

  /** Throws if the task has an argument that the converter did not read. */
  end(): void {
    const [key] = this.#values.keys()
    if (key !== undefined) throw new UnsupportedError(`'${key}' has no runbook equivalent`)
  }
}

function splitCommaList(text: string): readonly string[] {
  return text.includes('{{')
    ? [text]
    : text
        .split(',')
        .map(item => item.trim())
        .filter(item => item !== '')
}

/** Extracts Ansible's `key=value key="a value"` pairs from a line. The remaining text is returned as `rest`. */
export function parseKeyValuePairs(
  text: string,
  isKey: (key: string) => boolean = () => true,
): { readonly pairs: { readonly [key: string]: string }; readonly rest: string } {
  const pairs: { [key: string]: string } = {}
  const rest = text.replaceAll(
    /(?<=^|\s)(\w+)=((?:\{\{[^]*?\}\}|"(?:[^"\\]|\\[^])*"|'(?:[^'\\]|\\[^])*'|\\[^]|[^\s'"])*)(?=\s|$)/g,
    (whole, key: string, value: string) => {
      if (!isKey(key)) return whole
      const [, quoted] = /^(?:"([^]*)"|'[^]*')$/.exec(value) ?? []
      pairs[key] = quoted ?? (/^'[^]*'$/.test(value) ? value.slice(1, -1) : value)
      return ''
    },
  )
  return { pairs, rest: rest.trim() }
}
