// Reads YAML as Docker's client does: with go-yaml 2 up to Docker 27, and with go-yaml 3 since.
import {
  type Alias,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml'
import { cacheByText } from '../../../plan/cached.ts'
import { isObject } from '../../../plan/check.ts'
import { hasHiddenSpace, HIDDEN_SPACE_HELP } from '../../../plan/hiddenSpace.ts'
import { type Path, refuse } from './refusal.ts'

export interface ParsedYaml {
  readonly value: { readonly [key: string]: unknown }
  /** Finds the position of a key in the file. If the key is missing, falls back to its nearest parent key. */
  findKey(path: Path): KeyPlace
}

/**
 * The line of a YAML key, and the character offsets of its value. If the value is an alias, the offsets point
 * to the anchored value.
 */
interface KeyPlace {
  readonly line: number
  readonly start: number
  readonly end: number
}

/** Limits that protect against YAML aliases that expand exponentially ("billion laughs") or refer to themselves. */
const MAX_ALIASED_VALUES = 200_000
const MAX_DEPTH = 100

const TOO_DEEP = `yaml: document contains excessive nesting (over ${MAX_DEPTH} levels)`

const getParsedByClient = cacheByText(() => new Map<number, ParsedYaml>())

/** The result is cached, because the same file is parsed repeatedly while a plan is made. Callers must not modify the result. */
export function parseComposeYaml(text: string, dockerCliVersion: number): ParsedYaml {
  return getParsedByClient(text).getOrInsertComputed(dockerCliVersion, () =>
    parseText(text, dockerCliVersion),
  )
}

function parseText(text: string, dockerCliVersion: number): ParsedYaml {
  try {
    // go-yaml treats a `\r` that is not followed by `\n` as a line break too.
    return parseLines(text.replaceAll(/\r(?!\n)/g, '\n'), dockerCliVersion)
  } catch (error) {
    // The parser is recursive, so very deep nesting overflows the stack.
    if (error instanceof RangeError) refuse(TOO_DEEP, 1)
    throw error
  }
}

function describeYamlError({ code, message, pos: [start] }: YAMLError, text: string): string {
  if (code === 'RESOURCE_EXHAUSTION') return TOO_DEEP
  return `yaml: ${hasHiddenSpace(text, start) ? HIDDEN_SPACE_HELP : message}`
}

function parseLines(text: string, dockerCliVersion: number): ParsedYaml {
  const lineCounter = new LineCounter()
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, lineCounter } as const
  const document = parseDocument(text, { ...options, logLevel: 'error' })
  const lineOf = (node: unknown): number => lineCounter.linePos(getRange(node)[0] ?? 0).line
  const error = document.errors.find(({ code }) => code !== 'MULTIPLE_DOCS')
  if (error !== undefined) refuse(describeYamlError(error, text), lineCounter.linePos(error.pos[0]).line)

  const [anchors, targets] = [new Map<string, unknown>(), new Map<Alias, unknown>()]
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source))
      else if (node.anchor !== undefined) anchors.set(node.anchor, node)
    },
  })

  const places = new Map<string, KeyPlace>()
  let [openAliases, aliasedValues] = [0, 0]
  function convert(node: unknown, path: Path, depth: number): unknown {
    if (openAliases > 0 && ++aliasedValues > MAX_ALIASED_VALUES)
      refuse(`yaml: document contains excessive aliasing (over ${MAX_ALIASED_VALUES} values)`, lineOf(node))
    if (depth > MAX_DEPTH) {
      const cause = openAliases > 0 ? 'aliasing' : 'nesting'
      refuse(`yaml: document contains excessive ${cause} (over ${MAX_DEPTH} levels)`, lineOf(node))
    }
    if (isAlias(node)) {
      const target =
        targets.get(node) ?? refuse(`yaml: unknown anchor '${node.source}' referenced`, lineOf(node))
      openAliases += 1
      const value = convert(target, path, depth + 1)
      openAliases -= 1
      return value
    }
    const convertChild = (child: unknown, key: string | number, place = child): unknown => {
      const [start = 0, end = 0] = getRange(isAlias(child) ? targets.get(child) : child)
      places.set([...path, key].join('\n'), {
        line: lineOf(place),
        start: start,
        end: end,
      })
      return convert(child, [...path, key], depth + 1)
    }
    if (isSeq(node)) return node.items.map((item, index) => convertChild(item, index))
    if (isScalar(node)) {
      const isPlain = node.type === 'PLAIN' && node.tag !== 'tag:yaml.org,2002:str'
      return isPlain ? resolveUnquotedScalar(String(node.value), dockerCliVersion) : node.value
    }
    if (!isMap(node)) return null

    const isMerge = (key: unknown): boolean => isScalar(key) && key.value === '<<'
    // In go-yaml 2 (before Docker 28), a merge key `<<` overrides the keys that precede it in the mapping. In go-yaml 3, explicit
    // keys always win, so merge keys are processed first.
    const pairs = node.items.toSorted((a, b) =>
      dockerCliVersion < 28 ? 0 : +isMerge(b.key) - +isMerge(a.key),
    )
    const [members, seen] = [new Map<string, unknown>(), new Map<unknown, number>()]
    for (const { key, value } of pairs) {
      const name = convert(key, path, depth + 1)
      if (typeof name !== 'string')
        refuse(`non-string key in ${path.join('.') || 'the top level'}: ${JSON.stringify(name)}`, lineOf(key))
      if (dockerCliVersion >= 28 && seen.has(name))
        refuse(`yaml: mapping key "${name}" already defined at line ${seen.get(name) ?? 0}`, lineOf(key))
      seen.set(name, lineOf(key))
      if (!isMerge(key)) members.set(name, convertChild(value, name, key))
      else
        for (const source of isSeq(value) ? value.items.toReversed() : [value]) {
          const merged = convert(source, path, depth + 1)
          if (!isObject(merged))
            refuse('yaml: map merge requires map or sequence of maps as the value', lineOf(key))
          for (const entry of Object.entries(merged)) members.set(...entry)
        }
    }
    return Object.fromEntries(members)
  }

  const value = convert(document.contents, [], 0)
  if (!isObject(value)) refuse('top-level object must be a mapping', 1)
  const findKey = (path: Path): KeyPlace =>
    places.get(path.join('\n')) ??
    (path.length > 1 ? findKey(path.slice(0, -1)) : { line: 1, start: 0, end: 0 })
  return { value, findKey }
}

const getRange = (node: unknown): readonly number[] => (isNode(node) ? node.range : undefined) ?? []

/** Converts an unquoted YAML value to its type. For example, `0440` is an octal number, and `22:22` is a string. */
function resolveUnquotedScalar(text: string, dockerCliVersion: number): unknown {
  if (/^(|~|null|Null|NULL)$/.test(text)) return null
  if (/^(true|True|TRUE)$/.test(text)) return true
  if (/^(false|False|FALSE)$/.test(text)) return false
  const readsYesAndNo = dockerCliVersion < 28
  if (readsYesAndNo && /^(y|Y|yes|Yes|YES|on|On|ON)$/.test(text)) return true
  if (readsYesAndNo && /^(n|N|no|No|NO|off|Off|OFF)$/.test(text)) return false
  const [, sign, digits = ''] = /^([-+]?)([\d.][\w.+-]*)$/.exec(text) ?? []
  const withOctalPrefix = digits.replaceAll('_', '').replace(/^0([0-7]+)$/, '0o$1')
  const number = Number(withOctalPrefix || NaN)
  // Go keeps all digits of a large integer, but a JavaScript number would round it. So keep such a value as a string.
  const wouldLoseDigits = /^\d+$/.test(digits) && !Number.isSafeInteger(number)
  if (!Number.isFinite(number) || wouldLoseDigits) return text
  return sign === '-' ? -number : number
}
