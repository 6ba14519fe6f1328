import { type Document, isAlias, isMap, isScalar, isSeq, type Node, type Pair } from 'yaml'
import type { Code } from '../findings/registry.ts'
import { type Lines, offsetToPosition } from './lines.ts'
import type { LocatedNode, Range } from './placed.ts'
import type { Problem } from './problem.ts'
import { depthMax, createInvalidKeyProblem, createTooDeepProblem } from './syntax.ts'

/** Limit on nodes created by alias expansion, as protection against YAML bombs. Normal playbooks need a few hundred. */
const aliasedNodesMax = 20_000
const problemsMax = 1000
const plainTags = new Set(
  ['str', 'int', 'float', 'bool', 'null', 'map', 'seq'].map(name => `tag:yaml.org,2002:${name}`),
)

/** A YAML node converted to a plain value, and the number of values nested in it. */
interface Converted {
  readonly placed: LocatedNode
  readonly size: number
}

type Members = Map<string, { key: Range; node: LocatedNode }>
type Report = (code: Code, range: Range, message: string, help: string) => void

export interface Parsed {
  /** The parsed value. Absent if the text is empty or not valid YAML. */
  readonly root?: LocatedNode
  readonly problems: readonly Problem[]
}

export function convertYamlDocument(document: Document, text: string, lines: Lines): Parsed {
  const problems: Problem[] = []
  const anchors = new Map<string, Node>()
  const converted = new Map<Node, Converted>()
  const ancestors = new Set<Node>()
  const budget = { aliased: 0, isSpent: false }

  const report: Report = (code, range, message, help) => {
    if (!budget.isSpent && problems.length < problemsMax) problems.push({ code, range, message, help })
  }

  function visit(node: Node | null, fallback: Range, depth: number): Converted {
    if (node === null) return leafNode(null, fallback)
    const range = getNodeRange(node, fallback)
    if (isAlias(node)) return expandAlias(node.source, range, depth)
    if (depth > depthMax) {
      if (!budget.isSpent) problems.push(createTooDeepProblem(range))
      budget.isSpent = true
      return leafNode(null, range)
    }
    const cached = converted.get(node)
    if (cached !== undefined) return cached
    if (node.anchor !== undefined) anchors.set(node.anchor, node)
    if (node.tag !== undefined && !plainTags.has(node.tag)) {
      const start = Math.max(0, text.lastIndexOf('!', range.start))
      const help = 'delete the tag; a playbook is plain data'
      report('RB0110', { start, end: range.start }, `unknown tag ${node.tag}`, help)
    }
    ancestors.add(node)
    const result = convertByType(node, range, depth)
    ancestors.delete(node)
    converted.set(node, result)
    return result
  }

  function convertByType(node: Node, range: Range, depth: number): Converted {
    if (isMap(node)) return convertMap(node.items as Pair<Node, Node | null>[], range, depth)
    if (isSeq(node)) return convertList(node.items as (Node | null)[], range, depth)
    return convertScalar(node, range, text, report)
  }

  function expandAlias(name: string, range: Range, depth: number): Converted {
    const target = anchors.get(name)
    if (target === undefined) {
      const help = `put '&${name}' before the value that the alias refers to, or write the value out`
      report('RB0113', range, `alias *${name} has no anchor &${name} above it`, help)
      return leafNode(null, range)
    }
    if (ancestors.has(target)) {
      const help = 'write the value out; a playbook cannot contain itself'
      report('RB0111', range, `alias *${name} is inside the value that it refers to`, help)
      return leafNode(null, range)
    }
    const result = visit(target, range, depth)
    budget.aliased += result.size
    if (budget.aliased > aliasedNodesMax && !budget.isSpent) {
      const help = 'write the values out, or use aliases for smaller values'
      report('RB0112', range, `aliases expand the file to more than ${aliasedNodesMax} values`, help)
      budget.isSpent = true
    }
    return budget.isSpent
      ? leafNode(null, range)
      : { placed: { ...result.placed, by: range }, size: result.size }
  }

  function convertList(items: (Node | null)[], range: Range, depth: number): Converted {
    const children = items.map(item => visit(item, range, depth + 1))
    const nodes = children.map(child => child.placed)
    const placed = { value: nodes.map(node => node.value), range, items: nodes }
    return { placed, size: children.reduce((sum, child) => sum + child.size, 1) }
  }

  function convertMap(pairs: Pair<Node, Node | null>[], range: Range, depth: number): Converted {
    const members: Members = new Map()
    const merged: Members = new Map()
    let size = 1
    for (const pair of pairs) {
      const keyRange = getNodeRange(pair.key, range)
      if (!isScalar(pair.key)) {
        problems.push(createInvalidKeyProblem(keyRange))
        continue
      }
      const key = typeof pair.key.value === 'string' ? pair.key.value : '' // the parser yields null for an empty key
      const child = visit(pair.value, keyRange, depth + 1)
      size += child.size
      if (key === '<<' && pair.key.type === 'PLAIN') {
        applyYamlMergeKey(merged, child.placed.items ?? [child.placed], keyRange, report)
        continue
      }
      const before = members.get(key)
      if (before !== undefined) {
        const message = `key '${key}' appears twice; the first is on line ${offsetToPosition(lines, before.key.start).line}`
        report('RB0109', keyRange, message, 'keep one of the two')
        continue
      }
      members.set(key, { key: keyRange, node: child.placed })
    }
    for (const [name, member] of merged) if (!members.has(name)) members.set(name, member)
    const value = Object.fromEntries([...members].map(([name, member]) => [name, member.node.value]))
    return { placed: { value, range, members }, size }
  }

  const { placed } = visit(document.contents, { start: 0, end: 0 }, 0)
  return budget.isSpent ? { problems } : { root: placed, problems }
}

function applyYamlMergeKey(
  members: Members,
  maps: readonly LocatedNode[],
  mergeKey: Range,
  report: Report,
): void {
  const help = 'give it an alias of a map, as in `<<: *defaults`'
  for (const map of maps) {
    if (map.members === undefined) report('RB0116', mergeKey, "'<<' takes a map, or a list of maps", help)
    for (const [name, { key, node }] of map.members ?? [])
      if (!members.has(name)) members.set(name, { key, node: { ...node, by: mergeKey } })
  }
}

/** Converts a scalar node, and reports values that YAML would read differently than the author probably intends. */
function convertScalar(node: Node, range: Range, text: string, report: Report): Converted {
  const value: unknown = isScalar(node) ? node.value : null
  const written = text.slice(range.start, range.end)
  const isPlain = isScalar(node) && node.type === 'PLAIN'
  if (isPlain && /^[-+]?0\d+$/.test(written)) {
    const help = `quote it ('${written}') to keep the leading zero, or write ${String(value)}`
    report('RB0114', range, `${written} is read as the number ${String(value)}`, help)
  }
  // Detect unquoted text that changes when YAML reads it as a number, such as the version 1.10 or the commit hash 12345e1.
  const losesDigits = String(value) !== written && !/^[-+]?0(?:[ox]|\d+$)/.test(written)
  if (isPlain && typeof value === 'number' && losesDigits) {
    const help = `quote it ('${written}') to keep every digit, or write ${String(value)}`
    report('RB0114', range, `${written} is read as the number ${String(value)}`, help)
  }
  if (typeof value === 'string' && value.includes('\0')) {
    const message = 'this text contains a NUL character, which is not allowed in a command, path or name'
    const help = `delete it ("\\0"); to send a file with such content, use 'file.source'`
    report('RB0119', range, message, help)
  }
  return leafNode(value, range)
}

function leafNode(value: unknown, range: Range): Converted {
  return { placed: { value, range }, size: 1 }
}

function getNodeRange(node: Node | null | undefined, fallback: Range): Range {
  const range = node?.range
  return range ? { start: range[0], end: Math.max(range[0], range[1]) } : fallback
}
