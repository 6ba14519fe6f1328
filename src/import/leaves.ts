import { findLineStarts, offsetToPosition } from '../playbook/lines.ts'
import type { LocatedNode } from '../playbook/placed.ts'
import { parseNonPlaybookYaml } from '../playbook/yaml.ts'

/** One value of an imported YAML file, with its path and line. */
export interface Leaf {
  readonly path: readonly (string | number)[]
  /** The value's YAML path, joined with dots, in which every list index is replaced by an asterisk. */
  readonly pattern: string
  /** Line number, starting at 1. A value copied by a YAML alias gets the line of the alias. */
  readonly line: number
  readonly value: unknown
}

export interface ParseError {
  readonly line: number
  readonly message: string
}

/** Lists every value of a YAML document with its line, in file order. */
export function flattenYaml(text: string, opaqueSections: RegExp): Leaf[] | ParseError {
  const parsed = parseNonPlaybookYaml(text)
  if ('message' in parsed) return parsed
  const lines = findLineStarts(text)
  const lineAt = (offset: number): number => offsetToPosition(lines, offset).line
  const leaves: Leaf[] = []
  const visit = (node: LocatedNode, path: Leaf['path'], keyLine: number, parentAliasLine?: number): void => {
    const aliasLine = parentAliasLine ?? (node.by && lineAt(node.by.start))
    const pattern = path.map(part => (typeof part === 'number' ? '*' : part)).join('.')
    if (opaqueSections.test(pattern) || (node.members === undefined && node.items === undefined)) {
      leaves.push({ path, pattern, line: aliasLine ?? keyLine, value: preserveNumberText(node, text) })
      return
    }
    for (const [key, member] of node.members ?? [])
      visit(member.node, [...path, key], aliasLine ?? lineAt(member.key.start), aliasLine)
    for (const [i, item] of (node.items ?? []).entries())
      visit(item, [...path, i], aliasLine ?? lineAt(item.range.start), aliasLine)
  }
  if (parsed.root !== undefined) visit(parsed.root, [], 1)
  return leaves
}

/** Keeps `version: 20.10` as the string '20.10', which YAML would parse as the number 20.1. */
function preserveNumberText({ value, range }: LocatedNode, text: string): unknown {
  if (typeof value !== 'number') return value
  const sourceText = text.slice(range.start, range.end)
  return sourceText === String(value) ? value : sourceText
}
