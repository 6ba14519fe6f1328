import { type Document, isAlias, isCollection, isPair, visit, type YAMLError } from 'yaml'
import { hasHiddenSpace, HIDDEN_SPACE_HELP } from '../plan/hiddenSpace.ts'
import { type Lines, offsetToPosition } from './lines.ts'
import type { Range } from './placed.ts'
import type { Problem } from './problem.ts'

/** Maximum YAML nesting depth. A typical playbook needs five levels. */
export const depthMax = 64
const shownMax = 100

/** Converts YAML parser errors into problems. Returns an empty list for a single well-formed document. */
export function findSyntaxProblems(document: Document, text: string, lines: Lines): readonly Problem[] {
  const { errors } = document
  const [first] = errors
  if (first === undefined) return []
  const fence = text.search(/^```/m)
  if (fence >= 0) {
    const message =
      'invalid YAML: this line is a Markdown code fence, as in text copied from a chat or a page'
    const help = 'delete both fences, and any text outside them'
    return [{ code: 'RB0106', message, help, range: { start: fence, end: fence + '```'.length } }]
  }
  const secondDocument = errors.find(error => error.code === 'MULTIPLE_DOCS')
  if (secondDocument !== undefined) {
    const start = secondDocument.pos[0]
    const message = 'a second YAML document begins here'
    const help = "a playbook must be a single YAML document: delete the '---' or split the file"
    return [{ code: 'RB0107', message, help, range: { start, end: start + '---'.length } }]
  }
  const deep = findTooDeepNode(document)
  if (deep !== undefined || errors.some(error => error.code === 'RESOURCE_EXHAUSTION')) {
    return [createTooDeepProblem(deep ?? getErrorRange(first))]
  }
  // One mistake often causes follow-up errors, so report only the first error of each line.
  const openings = errors.some(isUnclosed) ? findOpeningDelimiters(document, text) : []
  const reportedLines = new Set<number>()
  return errors.slice(0, shownMax).flatMap(error => {
    const range = locateYamlError(error, openings, text)
    const { line } = offsetToPosition(lines, range.start)
    if (reportedLines.has(line)) return []
    reportedLines.add(line)
    if (error.code === 'NON_STRING_KEY')
      return [findUnquotedBraces(text, range) ?? createInvalidKeyProblem(range)]
    const bare = findDollarExpressionThatNeedsQuotes(text, range)
    if (bare !== undefined) {
      const message = `invalid YAML: '${bare}' needs quotes, because it is inside brackets`
      return [{ code: 'RB0106', message, help: `write "${bare}"`, range }]
    }
    const help = hasHiddenSpace(text, range.start) ? HIDDEN_SPACE_HELP : suggestFixForYamlError(error)
    return [{ code: 'RB0106', message: `invalid YAML: ${lowerFirst(error.message)}`, help, range }]
  })
}

export function createTooDeepProblem(range: Range): Problem {
  return {
    code: 'RB0118',
    message: `the YAML is nested more than ${depthMax} levels deep`,
    help: 'a playbook needs only about five levels of nesting; look for brackets that are never closed',
    range,
  }
}

export function createInvalidKeyProblem(range: Range): Problem {
  return {
    code: 'RB0117',
    message: 'a YAML key must be a string, not a list or a map',
    help: 'write a name before the colon, as in `key: value`',
    range,
  }
}

const WORD_UP_TO_FINAL_DOLLAR = /[^\s,[{]*\$$/
const BRACES_AND_REST_OF_WORD = /^(?:\{\{[^}\n]*\}\}|\{[^{}\n]*\})[^\s,\]}]*/
const MAX_CHARS_TO_SEARCH = 200

/** Finds an unquoted `${…}` inside YAML brackets, where the parser mistakes its brace for the start of a map. */
function findDollarExpressionThatNeedsQuotes(yamlText: string, errorRange: Range): string | undefined {
  const { start: braceOffset } = errorRange
  const lineStart = yamlText.lastIndexOf('\n', braceOffset - 1) + 1
  const [beforeBrace] = WORD_UP_TO_FINAL_DOLLAR.exec(yamlText.slice(lineStart, braceOffset)) ?? []
  const [fromBrace] =
    BRACES_AND_REST_OF_WORD.exec(yamlText.slice(braceOffset, braceOffset + MAX_CHARS_TO_SEARCH)) ?? []
  if (beforeBrace === undefined || fromBrace === undefined) return undefined
  return beforeBrace + fromBrace
}

/** Reports an unquoted Ansible-style `{{ … }}`, which YAML parses as a map used as a key. */
function findUnquotedBraces(text: string, range: Range): Problem | undefined {
  const start = range.start - 1
  const before = text.slice(Math.max(text.lastIndexOf('\n', start) + 1, start - 100), start)
  const isInBrackets = /[[{,]\s*(?:[\w.-]+: +)?$/.test(before)
  const form = isInBrackets ? /^(?:\{\{[^{}\n]*\}\}[^\s,[\]{}]*)+/ : /^\{\{[^{}\n]*\}\}.*?(?=,?\s*$|\s#)/m
  const [written] = form.exec(text.slice(start, start + 500)) ?? []
  if (written === undefined) return undefined
  const corrected = written
    .replaceAll(/(?<!\$)\{\{/g, '${{')
    .replaceAll(/\{\{ *(?!item\b)(\w+) *\}\}/g, '{{ vars.$1 }}')
  const quote = corrected.includes('"') ? "'" : '"'
  return {
    code: 'RB0106',
    message: `invalid YAML: '${written}' needs quotes`,
    help: `write ${quote}${corrected}${quote}`,
    range: { start, end: start + written.length },
  }
}

function suggestFixForYamlError(error: YAMLError): string {
  if (isUnclosed(error)) return 'close the quote or bracket'
  const helps: { [code: string]: string } = {
    TAB_AS_INDENT: 'indent with spaces',
    BAD_SCALAR_START: 'quote the value',
    BLOCK_AS_IMPLICIT_KEY: "write one 'key: value' per line; quote a value that contains ': '",
    BAD_INDENT: 'indent entries of the same level by the same number of spaces',
  }
  return helps[error.code] ?? 'check this line and the one above it'
}

function isUnclosed(error: YAMLError): boolean {
  return error.code === 'MISSING_CHAR' || /end with a [\]}]/.test(error.message)
}

/** Returns the range to highlight. For an unclosed quote or bracket, points at the opening character. */
function locateYamlError(error: YAMLError, openingOffsets: readonly number[], text: string): Range {
  const range = getErrorRange(error)
  if (!isUnclosed(error)) return range
  const missingBracket = /end with a ([\]}])/.exec(error.message)?.[1]
  const openingBracket = missingBracket === ']' ? '[' : '{'
  const openingChars = missingBracket === undefined ? '"\'' : openingBracket
  const start = openingOffsets.findLast(
    offset => offset < range.end && openingChars.includes(text.charAt(offset)),
  )
  return start === undefined ? range : { start, end: start + 1 }
}

/** Returns the sorted offsets of opening quotes and brackets, ignoring those inside strings. */
function findOpeningDelimiters(document: Document, text: string): readonly number[] {
  const offsets: number[] = []
  visit(document, {
    Node: (_, node) => {
      const offset = isAlias(node) ? undefined : node.range?.[0]
      if (offset !== undefined && '"\'[{'.includes(text.charAt(offset) || ' ')) offsets.push(offset)
    },
  })
  return offsets.sort((a, b) => a - b)
}

/** Finds a node nested beyond the depth limit. Iterates instead of recursing, to avoid a stack overflow. */
function findTooDeepNode(document: Document): Range | undefined {
  const stack: { node: unknown; depth: number }[] = [{ node: document.contents, depth: 0 }]
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { node, depth } = next
    if (isPair(node)) stack.push({ node: node.value, depth })
    else if (isCollection(node)) {
      const start = node.range?.[0] ?? 0
      if (depth > depthMax) return { start, end: start + 1 }
      for (const item of node.items) stack.push({ node: item, depth: depth + 1 })
    }
  }
  return undefined
}

function getErrorRange(error: YAMLError): Range {
  return { start: error.pos[0], end: error.pos[1] }
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1)
}
