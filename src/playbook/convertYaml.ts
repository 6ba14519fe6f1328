import { type Document, isAlias, isMap, isScalar, isSeq, type Node, type Pair } from 'yaml'
import { type Lines, offsetToPosition } from './lines.ts'
import type { LocatedNode, Range } from './placed.ts'
import type { Problem } from './problem.ts'
import { depthMax, createInvalidKeyProblem, createTooDeepProblem } from './syntax.ts'

/** Limit on nodes created by alias expansion, as protection against YAML bombs. Normal playbooks need a few hundred. */
const aliasedNodesMax = 20_000
/** Maximum number of problems to report for one file. */
const problemsMax = 1000
const plainTags = new Set(
  ['str', 'int', 'float', 'bool', 'null', 'map', 'seq'].map(name => `tag:yaml.org,2002:${name}`),
)

/** A converted node and the number of values it contains. */
interface Converted {
  readonly placed: LocatedNode
  readonly size: number
}

type Report = (code: string, range: Range, message: string, help: string) => void

export interface Parsed {
  /** The parsed value. Absent if the text is empty or not valid YAML. */
  readonly root?: LocatedNode
  readonly problems: readonly Problem[]
}

/**
 * Converts a syntactically valid YAML document into values with source ranges, and reports constructs that playbooks
 * forbid.
 */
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
    const known = converted.get(node)
    if (known !== undefined) return known
    if (node.anchor !== undefined) anchors.set(node.anchor, node)
    if (node.tag !== undefined && !plainTags.has(node.tag)) {
      const start = Math.max(0, text.lastIndexOf('!', range.start))
      report(
        'RB0110',
        { start, end: range.start },
        `unknown tag ${node.tag}`,
        'delete the tag; a playbook is plain data',
      )
    }
    ancestors.add(node)
    const result = isMap(node)
      ? convertMap(node.items as Pair<Node, Node | null>[], range, depth)
      : isSeq(node)
        ? convertList(node.items as (Node | null)[], range, depth)
        : convertScalar(node, range, text, report)
    ancestors.delete(node)
    converted.set(node, result)
    return result
  }

  function expandAlias(name: string, range: Range, depth: number): Converted {
    const target = anchors.get(name)
    if (target === undefined) {
      report(
        'RB0113',
        range,
        `alias *${name} without an anchor &${name} above it`,
        `put '&${name}' before the value that the alias refers to, or write the value out`,
      )
      return leafNode(null, range)
    }
    if (ancestors.has(target)) {
      report(
        'RB0111',
        range,
        `alias *${name} stands inside the value it repeats`,
        'write the value out; a playbook cannot contain itself',
      )
      return leafNode(null, range)
    }
    const result = visit(target, range, depth)
    budget.aliased += result.size
    if (budget.aliased > aliasedNodesMax && !budget.isSpent) {
      report(
        'RB0112',
        range,
        `aliases expand the file to more than ${aliasedNodesMax} values`,
        'write the values out, or share smaller ones',
      )
      budget.isSpent = true
    }
    return budget.isSpent
      ? leafNode(null, range)
      : { placed: { ...result.placed, by: range }, size: result.size }
  }

  function convertList(items: (Node | null)[], range: Range, depth: number): Converted {
    const children = items.map(item => visit(item, range, depth + 1))
    const placed = {
      value: children.map(child => child.placed.value),
      range,
      items: children.map(child => child.placed),
    }
    return { placed, size: children.reduce((sum, child) => sum + child.size, 1) }
  }

  function convertMap(pairs: Pair<Node, Node | null>[], range: Range, depth: number): Converted {
    const own = new Map<string, { key: Range; node: LocatedNode }>()
    const merged = new Map<string, { key: Range; node: LocatedNode }>()
    let size = 1
    for (const pair of pairs) {
      const keyRange = getNodeRange(pair.key, range)
      const key = isScalar(pair.key) ? keyToString(pair.key.value) : undefined
      if (key === undefined) {
        problems.push(createInvalidKeyProblem(keyRange))
        continue
      }
      const child = visit(pair.value, keyRange, depth + 1)
      size += child.size
      if (key === '<<' && isScalar(pair.key) && pair.key.type === 'PLAIN') {
        const sources = child.placed.items ?? [child.placed]
        for (const source of sources) {
          if (source.members === undefined)
            report(
              'RB0116',
              keyRange,
              "'<<' takes a map, or a list of maps",
              'give it an alias of a map, as in `<<: *defaults`',
            )
          for (const [name, { key: place, node }] of source.members ?? [])
            if (!merged.has(name)) merged.set(name, { key: place, node: { ...node, by: keyRange } })
        }
        continue
      }
      const before = own.get(key)
      if (before !== undefined) {
        report(
          'RB0109',
          keyRange,
          `key '${key}' stands here twice; first on line ${offsetToPosition(lines, before.key.start).line}`,
          'keep one of the two',
        )
        continue
      }
      own.set(key, { key: keyRange, node: child.placed })
    }
    for (const [name, member] of merged) if (!own.has(name)) own.set(name, member)
    const value = {}
    for (const [name, member] of own) {
      Object.defineProperty(value, name, {
        value: member.node.value,
        enumerable: true,
        writable: true,
        configurable: true,
      })
    }
    return { placed: { value, range, members: own }, size }
  }

  const { placed } = visit(document.contents, { start: 0, end: 0 }, 0)
  return budget.isSpent ? { problems } : { root: placed, problems }
}

/** Converts a scalar node, and reports values that YAML would read differently than the author probably intends. */
function convertScalar(node: Node, range: Range, text: string, report: Report): Converted {
  const value: unknown = isScalar(node) ? node.value : null
  const written = text.slice(range.start, range.end)
  const isPlain = isScalar(node) && node.type === 'PLAIN'
  if (isPlain && /^[-+]?0\d+$/.test(written)) {
    report(
      'RB0114',
      range,
      `${written} is read as the number ${String(value)}`,
      `quote it ('${written}') when the zero belongs to it; write ${String(value)} when it does not`,
    )
  }
  // Catch numbers that lose digits when parsed, such as the version 1.10 or the commit hash 12345e1.
  const isOther = String(value) !== written && !/^[-+]?0(?:[ox]|\d+$)/.test(written)
  if (isPlain && typeof value === 'number' && isOther) {
    report(
      'RB0114',
      range,
      `${written} is read as the number ${String(value)}`,
      `quote it ('${written}') when each digit counts; write ${String(value)} when not`,
    )
  }
  if (isPlain && /^(?:yes|no|on|off)$/i.test(written)) {
    report(
      'RB0115',
      range,
      `${written} is a text in YAML 1.2, not a truth value`,
      `write true or false, or quote it ('${written}') when the text is meant`,
    )
  }
  if (typeof value === 'string' && value.includes('\0')) {
    report(
      'RB0119',
      range,
      'this text holds a NUL character, which no command, path or name can carry',
      `delete it ("\\0"); a file with such content is sent as it is by 'file.source'`,
    )
  }
  return leafNode(value, range)
}

function leafNode(value: unknown, range: Range): Converted {
  return { placed: { value, range }, size: 1 }
}

/** Returns a map key as a string. The parser yields null for an empty key. */
function keyToString(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

function getNodeRange(node: Node | null | undefined, fallback: Range): Range {
  const range = node?.range
  return range ? { start: range[0], end: Math.max(range[0], range[1]) } : fallback
}
