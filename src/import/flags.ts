import { parseJson } from '../os/text.ts'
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

/** Matches a TOML table header or a key with its value. Strings and arrays may span lines. */
const STATEMENT =
  /^[ \t]*(?:(\[[^\n]*)|([\w.-]+|"[^"\n]*"|'[^'\n]*')[ \t]*=[ \t]*("""[^]*?(?:"""|$(?![^]))|'''[^]*?(?:'''|$(?![^]))|\[(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|#[^\n]*|[^\]"'#])*\]|[^\n]*)[^\n]*)$/gm

/** Extracts the scalars and the lists of strings of a TOML file. Skipped settings are listed by name only, as their values may be passwords. */
export function parseTomlSettings(text: string): {
  readonly settings: { readonly [section: string]: { readonly [key: string]: TomlValue } }
  readonly left: readonly string[]
} {
  const settings: { [section: string]: { [key: string]: TomlValue } } = {}
  const left: string[] = []
  let section: string | undefined = ''
  for (const [, head, key = '', value = ''] of text.replaceAll('\r\n', '\n').matchAll(STATEMENT)) {
    if (head !== undefined) {
      section = /^\[[ \t]*([A-Za-z]\w*(?:\.[A-Za-z]\w*)*)[ \t]*\][ \t]*(?:#.*)?$/.exec(head)?.[1]
      if (section === undefined) left.push('a section that is a list, or has an unusual name')
      continue
    }
    const plain = parseTomlValue(value)
    const index = section === undefined || section === '' ? key : `${section}.${key}`
    if (isSecretName(key) || containsSecret(value)) left.push(`${index} (a secret is not copied)`)
    else if (plain === undefined || section === undefined || section === '' || !/^[A-Za-z]\w*$/.test(key))
      left.push(index)
    else settings[section] = { ...settings[section], [key]: plain }
  }
  return { settings, left }
}

function parseTomlValue(text: string): TomlValue | undefined {
  const list = parseJson(text.replace(/,\s*\]$/, ']'))
  if (Array.isArray(list)) return list.every(entry => typeof entry === 'string') ? list : undefined
  const [, unquoted, doubleQuoted, singleQuoted] =
    /^(?:([\w+-]+)|"([^"\\]*)"|'([^'"\\]*)')[ \t]*(?:#.*)?$/.exec(text) ?? []
  if (unquoted === 'true' || unquoted === 'false') return unquoted === 'true'
  if (unquoted !== undefined)
    return /^[+-]?\d+(_\d+)*$/.test(unquoted) ? Number(unquoted.replaceAll('_', '')) : undefined
  return doubleQuoted ?? singleQuoted
}
