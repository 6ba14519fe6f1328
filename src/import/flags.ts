import { parse as parseToml, TomlError } from 'smol-toml'
import { isObject } from '../plan/check.ts'
import type { Leaf } from './leaves.ts'
import { containsSecret, isSecretName } from './secrets.ts'
import { splitShellWords } from './shellWords.ts'

/** A command-line flag of the UCP or DTR installer. */
export interface Flag {
  /** Normalised name: '-san' becomes '--san'. Empty for a stray word that belongs to no flag. */
  readonly name: string
  readonly value: string | undefined
  /** The YAML list entries that the flag came from: two if its name and value are separate entries. */
  readonly leaves: readonly Leaf[]
}

/** Parses Launchpad's `installFlags`. Launchpad joins the entries with spaces, so one entry may hold several flags. */
export function parseInstallFlags(list: readonly Leaf[]): readonly Flag[] {
  const toText = ({ value }: Leaf) =>
    typeof value === 'number' || typeof value === 'string' ? String(value) : ''
  const words = list.flatMap(leaf => splitShellWords(toText(leaf)).map(word => ({ word, leaf })))
  const flags: Flag[] = []
  for (let index = 0; index < words.length; index++) {
    const { word, leaf } = words[index] as (typeof words)[number]
    const [, bare, inlineValue] = /^--?([A-Za-z][\w-]*)(?:=([^]*))?$/.exec(word) ?? []
    if (bare === undefined) {
      flags.push({ name: '', value: undefined, leaves: [leaf] })
      continue
    }
    const name = `${bare.length === 1 ? '-' : '--'}${bare}`
    const next = inlineValue === undefined ? words[index + 1] : undefined
    // After a secret flag, always take the next word as its value, since a password may start with '-'.
    if (next === undefined || (next.word.startsWith('-') && !isSecretName(name)))
      flags.push({ name, value: inlineValue, leaves: [leaf] })
    else {
      flags.push({ name, value: next.word, leaves: [...new Set([leaf, next.leaf])] })
      index++
    }
  }
  return flags
}

type TomlValue = boolean | number | string | string[]

/** Extracts the scalars and the lists of strings of a TOML file. Skipped settings are listed by name only, as their values may be passwords. */
export function parseTomlSettings(text: string): {
  readonly settings: { readonly [section: string]: { readonly [key: string]: TomlValue } }
  readonly left: readonly string[]
} {
  const settings: { [section: string]: { [key: string]: TomlValue } } = {}
  const left: string[] = []
  const addTable = (table: object, parents: readonly string[]): void => {
    for (const [key, value] of Object.entries(table) as [string, unknown][]) {
      const path = [...parents, key]
      const plain = toPlainValue(value)
      const hasPlainName = parents.length > 0 && path.every(name => /^[A-Za-z]\w*$/.test(name))
      if (isObject(value) && !(value instanceof Date)) addTable(value, path)
      else if (isSecretName(key) || [plain].flat().some(one => containsSecret(String(one))))
        left.push(`${path.join('.')} (a secret is not copied)`)
      else if (plain === undefined || !hasPlainName) left.push(path.join('.'))
      else settings[parents.join('.')] = { ...settings[parents.join('.')], [key]: plain }
    }
  }
  try {
    addTable(parseToml(text, { integersAsBigInt: true }), [])
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    // Report just the line number. The parser's message quotes the surrounding lines, which may contain passwords.
    left.push(`all settings, since line ${error.line} of the text is not valid TOML`)
  }
  return { settings, left }
}

function toPlainValue(value: unknown): TomlValue | undefined {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : undefined
  if (Array.isArray(value)) return value.every(entry => typeof entry === 'string') ? value : undefined
  // Skip multi-line strings, because they may hold a private key or a certificate.
  if (typeof value === 'string') return value.includes('\n') ? undefined : value
  return typeof value === 'boolean' ? value : undefined
}
