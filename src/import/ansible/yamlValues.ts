import { type Document, parseDocument, type ScalarTag, type Tags } from 'yaml'
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import { findLineStarts, offsetToPosition } from '../../playbook/lines.ts'
import { type Path, findHighlightRangeForKeyPath } from '../../playbook/placed.ts'
import { parseNonPlaybookYaml } from '../../playbook/yaml.ts'
import type { ParseError } from '../leaves.ts'
import type { InventoryValues } from './inventory.ts'
import { relaxYaml } from './relaxYaml.ts'
import { createEncryptedFileMarker, isEncrypted, ENCRYPTED_FILE_KEY } from './vaultFiles.ts'

/** Placeholder for a vault-encrypted value, which is reported but never copied. */
export const ENCRYPTED_VALUE = '\0vault'

export const containsVaulted = (value: Json): boolean =>
  JSON.stringify(value).includes(JSON.stringify(ENCRYPTED_VALUE))

/** Internal marker for strings tagged `!unsafe` in Ansible, whose braces must not be evaluated as Jinja. */
export const UNSAFE = '\0unsafe'

const ansibleTags: ScalarTag[] = [
  { tag: '!vault', resolve: () => ENCRYPTED_VALUE },
  { tag: '!unsafe', resolve: text => (/\{[{%#]/.test(text) ? UNSAFE + text : text) },
]

function keepAsString(test: RegExp): ScalarTag {
  return { tag: 'tag:yaml.org,2002:str', default: true, test, resolve: text => text }
}

/**
 * Keeps 'y', 'n' and numbers such as 2.0 as strings. Unlike the YAML library, Ansible does not read 'y' and 'n' as booleans.
 * Ansible also prints 2.0 as "2.0", whereas a JavaScript number would print as "2".
 */
const keepAsStringTags = [keepAsString(/^[yYnN]$/), keepAsString(/^[-+]?\d+\.0$/)]

/**
 * The YAML library would parse 02:30, 08, 1e3, 1.5e3 and a lone dot as numbers. Ansible reads them as strings, so do the same.
 */
const textTag = keepAsString(
  /^[-+]?(0[\d_]*(:\d+)+|0[\d_]*[89][\d_]*|[\d_]*[eE][-+]?\d+|[\d_]*\.[\d_]*[eE]\d+|\.)$/,
)
const fileModeTag = keepAsString(/^0[0-7]{3,4}$/)

export interface ParsedYaml {
  readonly value: Json
  /** The YAML document with source positions. Undefined for an empty file. */
  readonly document?: Document
  /**
   * The text that the positions in `document` refer to. It may have been repaired for parsing, but line numbers match the file.
   */
  readonly text: string
  readonly lineOf: (path: Path) => number
}

/** Parses YAML 1.1 as Ansible does, so `yes` is true. If `areTasks` is true, file modes such as 0644 stay strings. */
export function parseAnsibleYaml(written: string, areTasks = false): ParsedYaml | ParseError {
  const asWritten = parseNonPlaybookYaml(written)
  const text = 'message' in asWritten ? relaxYaml(written) : written
  const placed = text === written ? asWritten : parseNonPlaybookYaml(text)
  if ('message' in placed) return placed
  const { root } = placed
  if (root === undefined) return { value: null, text, lineOf: () => 1 }
  const lines = findLineStarts(text)
  const customTags = (known: Tags): Tags => [
    ...keepAsStringTags,
    textTag,
    ...(areTasks ? [fileModeTag] : []),
    ...known,
    ...ansibleTags,
  ]
  const document = parseDocument(text, { version: '1.1', customTags, logLevel: 'error', stringKeys: true })
  return {
    value: toJson(document.toJS()),
    document,
    text,
    lineOf: path => offsetToPosition(lines, findHighlightRangeForKeyPath(root, path).start).line,
  }
}

/** Parses a file from `group_vars` or `host_vars`. */
export function parseVarsFile(text: string, file?: string): InventoryValues | ParseError {
  const origin = file === undefined ? {} : { file }
  if (isEncrypted(text))
    return new Map([
      [ENCRYPTED_FILE_KEY, { value: createEncryptedFileMarker(file ?? ''), line: 1, ...origin }],
    ])
  const parsed = parseAnsibleYaml(text)
  if ('message' in parsed) return parsed
  if (parsed.value === null) return new Map()
  if (!isObject(parsed.value)) return { line: 1, message: 'expected a map of variable names to values' }
  const variables = Object.entries(parsed.value)
  return new Map(variables.map(([name, value]) => [name, { value, line: parsed.lineOf([name]), ...origin }]))
}

/** Converts parsed YAML to JSON, turning dates back into strings. */
function toJson(value: unknown): Json {
  if (value instanceof Date) return value.toISOString().replace(/T00:00:00\.000Z$/, '')
  if (Array.isArray(value)) return value.map(toJson)
  if (isObject(value)) return mapValues(value, toJson)
  return value === undefined ? null : (value as Json)
}
