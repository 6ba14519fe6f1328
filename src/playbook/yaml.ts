import { parseDocument } from 'yaml'
import { cacheByText } from '../plan/cached.ts'
import { findLineStarts, offsetToPosition } from './lines.ts'
import type { LocatedNode } from './placed.ts'
import type { Problem } from './problem.ts'
import { findSyntaxProblems, createTooDeepProblem } from './syntax.ts'
import { type Parsed, convertYamlDocument } from './convertYaml.ts'

export const EMPTY_FILE_CODE = 'RB0105'

/** Parses a playbook's YAML 1.2 into values with source positions. Malformed input gives problems, never an exception. */
export function parseYaml(text: string): Parsed {
  if (text.trim() === '') return { problems: [createEmptyFileProblem('the file is empty')] }
  const problem = findYamlDirectiveProblem(text) ?? findLoneCarriageReturnProblem(text)
  if (problem !== undefined) return { problems: [problem] }
  const document = text.length > MAX_CACHED_LENGTH ? tryParseDocument(text) : tryParseDocumentOnce(text)
  if (document === undefined) return { problems: [createTooDeepProblem({ start: 0, end: 1 })] }
  const lines = findLineStarts(text)
  const syntax = findSyntaxProblems(document, text, lines)
  if (syntax.length > 0) return { problems: syntax }
  if (document.contents === null)
    return { problems: [createEmptyFileProblem('the file is empty except for comments')] }
  return convertYamlDocument(document, text, lines)
}

/** YAML problems that matter only in playbooks: custom tags, and numbers that lose digits. */
const PLAYBOOK_ONLY_CODES = new Set(['RB0110', 'RB0114'])

/** Parses YAML written for another tool, with a playbook's size and depth limits but without its style rules. */
export function parseNonPlaybookYaml(
  text: string,
): { readonly root?: LocatedNode } | { readonly line: number; readonly message: string } {
  const { root, problems } = parseYaml(commentOutYamlDirective(text))
  const problem = problems.find(({ code }) => !PLAYBOOK_ONLY_CODES.has(code))
  if (problem === undefined) return root === undefined ? {} : { root }
  if (problem.code === EMPTY_FILE_CODE) return {}
  return { line: offsetToPosition(findLineStarts(text), problem.range.start).line, message: problem.message }
}

/** Comments out a directive such as `%YAML 1.1` by replacing its `%` with `#`. Unlike deleting it, this keeps error positions. */
const commentOutYamlDirective = (text: string) => text.replace(/^((?:[ \t]*(?:#.*)?\r?\n)*)%/, '$1#')

/**
 * Caches parsing, because every `runbook status` reads all drill files again. The cache holds the YAML syntax tree and not the
 * converted values, so callers never share mutable objects.
 */
const tryParseDocumentOnce = cacheByText(tryParseDocument)
/** Longer files are not cached, because a syntax tree takes far more memory than its text. */
const MAX_CACHED_LENGTH = 20_000

function tryParseDocument(text: string): ReturnType<typeof parseDocument> | undefined {
  try {
    return parseDocument(text, {
      prettyErrors: false,
      stringKeys: true,
      uniqueKeys: false, // the library's duplicate check takes quadratic time
      logLevel: 'error', // 'silent' would hide the error about a second document
    })
  } catch (error) {
    // The parser is recursive, so very deep nesting overflows the stack.
    if (error instanceof RangeError) return undefined
    throw error
  }
}

function createEmptyFileProblem(message: string): Problem {
  const help = "start with 'runbook: 1'; `runbook new` writes a whole playbook"
  return { code: EMPTY_FILE_CODE, message, range: { start: 0, end: 0 }, help }
}

function findYamlDirectiveProblem(text: string): Problem | undefined {
  const [throughDirective = '', directive] = /^(?:[ \t]*(?:#.*)?\r?\n)*(%[^\r\n]*)/.exec(text) ?? []
  if (directive === undefined) return undefined
  return {
    code: 'RB0108',
    message: `the YAML directive '${directive.trim()}' is not allowed: a playbook is always read as YAML 1.2`,
    help: /^%YAML\s+1\.1/.test(directive)
      ? "delete the line; YAML 1.1 would read 'no' as false, '0644' as octal and '12:30' as a number"
      : 'delete the line',
    range: { start: throughDirective.length - directive.length, end: throughDirective.length },
  }
}

/** Editors show a lone carriage return as a line break, but this YAML parser does not. */
function findLoneCarriageReturnProblem(text: string): Problem | undefined {
  const start = text.search(/\r(?!\n)/)
  if (start < 0) return undefined
  return {
    code: 'RB0106',
    message: 'this line has a carriage return without a line feed, which YAML parsers read differently',
    help: 'save the file with LF line endings',
    range: { start, end: start + 1 },
  }
}
