import type { Json } from '../../plan/step.ts'
import type { ParseError } from '../leaves.ts'
import { splitWordsBeforeComment } from '../shellWords.ts'
import {
  emptyInventory,
  expandHostRanges,
  getOrCreateGroup,
  getOrCreateHost,
  type Inventory,
  type InventoryValues,
} from './inventory.ts'
import { parseVarsFile } from './yamlValues.ts'

type ErrorMessage = string

const SECTION = /^\[([^:\]\s]+)(?::(\w+))?\]\s*(?:#.*)?$/

/** Parses Ansible's INI inventory format, documented as "ansible.builtin.ini inventory" on docs.ansible.com. */
export function parseIniInventory(text: string): Inventory | ParseError {
  const inventory = emptyInventory()
  let section = 'ungrouped'
  let sectionKind = 'hosts'
  for (const [i, raw] of text.split(/\r?\n/).entries()) {
    const line = i + 1
    const content = raw.trim()
    if (content === '' || content.startsWith('#') || content.startsWith(';')) continue
    const head = SECTION.exec(content)
    if (head !== null) {
      section = head[1] ?? ''
      sectionKind = head[2] ?? 'hosts'
      if (!['hosts', 'children', 'vars'].includes(sectionKind))
        return {
          line,
          message: `[${section}:${sectionKind}] is not a valid section: only :children and :vars are allowed`,
        }
      // Ansible orders child groups by where their own sections appear in the file. So move this group to the end in each parent.
      if (!inventory.groups.has(section))
        for (const { children } of inventory.groups.values())
          if (children.delete(section)) children.add(section)
      getOrCreateGroup(inventory, section)
      continue
    }
    if (/^\[.*\]$/.test(content)) return { line, message: `'${content}' is not a valid section header` }
    let error: ErrorMessage | undefined
    if (sectionKind === 'hosts') error = addHostsFromLine(content, line, section, inventory)
    else if (sectionKind === 'children') error = addChildGroupFromLine(content, section, inventory)
    else error = addVariableFromLine(content, line, getOrCreateGroup(inventory, section).vars)
    if (error !== undefined) return { line, message: error }
  }
  return inventory
}

function addChildGroupFromLine(
  content: string,
  parent: string,
  inventory: Inventory,
): ErrorMessage | undefined {
  const [, name] = /^([^\s#]+)\s*(?:#.*)?$/.exec(content) ?? []
  if (name === undefined) return `'${content}' is not a valid group name`
  getOrCreateGroup(inventory, parent).children.add(name)
  return undefined
}

function addVariableFromLine(content: string, line: number, vars: InventoryValues): ErrorMessage | undefined {
  const equalsAt = content.indexOf('=')
  if (equalsAt < 0) return `'${content}' does not have the form NAME=VALUE`
  const value = parsePythonLiteral(content.slice(equalsAt + 1).trim())
  vars.set(content.slice(0, equalsAt).trim(), { value, line })
  return undefined
}

function addHostsFromLine(
  content: string,
  line: number,
  section: string,
  inventory: Inventory,
): ErrorMessage | undefined {
  const pieces = splitWordsBeforeComment(content)
  if (pieces === undefined) return 'a quote is not closed'
  const [pattern = '', ...settings] = pieces
  const [, bare = pattern, port] = /^([^:[\]]*(?:\[[^\]]*\][^:[\]]*)*):(\d+)$/.exec(pattern) ?? []
  const names = expandHostRanges(bare)
  if (names === undefined) return `'${bare}' is not a valid host range`
  const malformed = settings.find(setting => !/^[^=]+=/.test(setting))
  if (malformed !== undefined) return `'${malformed}' does not have the form NAME=VALUE`
  for (const name of names) {
    const vars = getOrCreateHost(inventory, name)
    getOrCreateGroup(inventory, section).hosts.add(name)
    if (port !== undefined) vars.set('ansible_port', { value: Number(port), line })
    for (const setting of settings) {
      const equalsAt = setting.indexOf('=')
      vars.set(setting.slice(0, equalsAt), { value: parsePythonLiteral(setting.slice(equalsAt + 1)), line })
    }
  }
  return undefined
}

/** Like Ansible, falls back to the plain string if the text is not a valid Python literal. */
function parsePythonLiteral(text: string): Json {
  if (text === 'True') return true
  if (text === 'False') return false
  if (text === 'None') return null
  // A number such as 2.0 must stay a string: Python prints the fraction, but a JavaScript number would lose it.
  if (/^[+-]?(0|[1-9][0-9_]*)(\.\d*[1-9]0*)?$/.test(text)) return Number(text.replaceAll('_', ''))
  // Python ignores a comment after a literal.
  const [, quoted] = /^('(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*")\s*(?:#.*)?$/.exec(text) ?? []
  if (quoted !== undefined)
    return quoted.slice(1, -1).replaceAll(/\\([\\'"nt])/g, (_, char: string) => ESCAPES[char] ?? char)
  const [, uncommented] = /^(True|False|None|[+-]?[\d.]+)\s*#/.exec(text) ?? []
  if (uncommented !== undefined && typeof parsePythonLiteral(uncommented) !== 'string')
    return parsePythonLiteral(uncommented)
  // Python list and dict literals are close enough to YAML's `[…]` and `{…}` syntax to reuse the YAML parser.
  if (!/^(\[.*\]|\{.*\})$/s.test(text)) return text
  const parsedAsYaml = parseVarsFile(
    `x: ${text.replaceAll(/\b(True|False|None)\b/g, word => YAML_BY_PYTHON_CONSTANT[word] ?? word)}`,
  )
  return 'message' in parsedAsYaml ? text : (parsedAsYaml.get('x')?.value ?? text)
}

const ESCAPES: { readonly [char: string]: string } = { n: '\n', t: '\t' }

const YAML_BY_PYTHON_CONSTANT: { readonly [word: string]: string } = {
  True: 'true',
  False: 'false',
  None: 'null',
}
