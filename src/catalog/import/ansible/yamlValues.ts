import { type Document, parseDocument, type ScalarTag, type Tags } from 'yaml'
import type { Json } from '../../../plan/step.ts'
import { linesOf, positionOf } from '../../../playbook/lines.ts'
import { type Path, placeOf } from '../../../playbook/placed.ts'
import { parseForeign } from '../../../playbook/yaml.ts'
import type { Broken } from '../leaves.ts'
import type { Values } from './inventory.ts'

/** Placeholder for a vault-encrypted value, which is reported but never copied. */
export const VAULTED = '\0vault'

const tags: ScalarTag[] = [
  { tag: '!vault', resolve: () => VAULTED },
  { tag: '!unsafe', resolve: text => text },
]

const TEXT = 'tag:yaml.org,2002:str'

/** Keeps some scalars as strings to match Ansible: 'y' is not a boolean there, and 2.0 is not printed as 2. */
const plainTexts: ScalarTag[] = [
  { tag: TEXT, default: true, test: /^[yYnN]$/, resolve: text => text },
  { tag: TEXT, default: true, test: /^[-+]?\d+\.0$/, resolve: text => text },
]

/** Keeps file modes such as 0644 as strings. */
const octal: ScalarTag = { tag: TEXT, default: true, test: /^0[0-7]{3,4}$/, resolve: text => text }

export interface Read {
  readonly value: Json
  /** The YAML document with source positions. Undefined for an empty file. */
  readonly document?: Document
  readonly lineOf: (path: Path) => number
}

/**
 * Parses YAML 1.1 like Ansible, so `yes` is true. A first pass with `parseForeign` enforces size limits and provides
 * line numbers.
 * @param areTasks true for task files, where numbers with a leading 0 are file modes
 */
export function readYaml(text: string, areTasks = false): Read | Broken {
  const placed = parseForeign(text)
  if ('message' in placed) return placed
  const { root } = placed
  if (root === undefined) return { value: null, lineOf: () => 1 }
  const lines = linesOf(text)
  const customTags = (known: Tags): Tags => [...plainTexts, ...(areTasks ? [octal] : []), ...known, ...tags]
  const document = parseDocument(text, { version: '1.1', customTags, logLevel: 'error', stringKeys: true })
  return {
    value: plain(document.toJS()),
    document,
    lineOf: path => positionOf(lines, placeOf(root, path).start).line,
  }
}

/** Parses a file from `group_vars` or `host_vars`. */
export function readValues(text: string, file?: string): Values | Broken {
  const from = file === undefined ? {} : { file }
  if (text.startsWith('$ANSIBLE_VAULT')) return new Map([['*', { value: VAULTED, line: 1, ...from }]])
  const parsed = readYaml(text)
  if ('message' in parsed) return parsed
  if (parsed.value === null) return new Map()
  if (typeof parsed.value !== 'object' || Array.isArray(parsed.value))
    return { line: 1, message: 'expected a map of variable names to values' }
  return new Map(
    Object.entries(parsed.value).map(([name, value]) => [
      name,
      { value, line: parsed.lineOf([name]), ...from },
    ]),
  )
}

/** Converts parsed YAML to JSON, turning dates back into strings. */
function plain(value: unknown): Json {
  if (value instanceof Date) return value.toISOString().replace(/T00:00:00\.000Z$/, '')
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value === 'object' && value !== null)
    return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, plain(member)]))
  return value === undefined ? null : (value as Json)
}
