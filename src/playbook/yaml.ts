import { parseDocument } from 'yaml'
import { findLineStarts, offsetToPosition } from './lines.ts'
import type { LocatedNode } from './placed.ts'
import type { Problem } from './problem.ts'
import { findSyntaxProblems, createTooDeepProblem } from './syntax.ts'
import { type Parsed, convertYamlDocument } from './convertYaml.ts'

/**
 * Parses one YAML 1.2 document into values with source ranges, in linear time and without throwing. Rejects duplicate
 * keys, unknown tags, cycles, alias bombs, directives, extra documents and numbers with leading zeros.
 */
export function parseYaml(text: string): Parsed {
  if (text.trim() === '')
    return {
      problems: [
        { code: 'RB0105', message: 'the file is empty', range: { start: 0, end: 0 }, help: emptyHelp },
      ],
    }
  const problem = reportYamlDirective(text) ?? reportLoneCarriageReturn(text)
  if (problem !== undefined) return { problems: [problem] }
  const document = tryParseDocument(text)
  if (document === undefined) return { problems: [createTooDeepProblem({ start: 0, end: 1 })] }
  const lines = findLineStarts(text)
  const syntax = findSyntaxProblems(document, text, lines)
  if (syntax.length > 0) return { problems: syntax }
  if (document.contents === null)
    return {
      problems: [
        {
          code: 'RB0105',
          message: 'the file is empty except for comments',
          range: { start: 0, end: 0 },
          help: emptyHelp,
        },
      ],
    }
  return convertYamlDocument(document, text, lines)
}

/** Problem codes that only apply to playbooks: custom tags, lossy numbers and unquoted yes/no. */
const PLAYBOOK_ONLY_CODES = new Set(['RB0110', 'RB0114', 'RB0115'])

/**
 * Parses YAML written for another tool. Applies the size and depth limits of a playbook, but not its stricter style
 * rules.
 */
export function parseForeignYaml(
  text: string,
): { readonly root?: LocatedNode } | { readonly line: number; readonly message: string } {
  // Turn a leading directive into a comment of the same length, so that offsets stay valid.
  const { root, problems } = parseYaml(text.replace(/^(\uFEFF?(?:[ \t]*(?:#.*)?\r?\n)*)%/, '$1#'))
  const problem = problems.find(({ code }) => !PLAYBOOK_ONLY_CODES.has(code))
  if (problem === undefined) return root === undefined ? {} : { root }
  if (problem.code === 'RB0105') return {}
  return { line: offsetToPosition(findLineStarts(text), problem.range.start).line, message: problem.message }
}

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

const emptyHelp = "start with 'runbook: 1'; `playbooks/minimal.yml` is a whole example"

function reportYamlDirective(text: string): Problem | undefined {
  const match = /^(?:\uFEFF)?(?:[ \t]*(?:#.*)?\r?\n)*(%[^\r\n]*)/.exec(text)
  if (match?.[1] === undefined) return undefined
  const start = match[0].length - match[1].length
  return {
    code: 'RB0108',
    message: `the YAML directive '${match[1].trim()}' is not allowed: a playbook is always read as YAML 1.2`,
    help: /^%YAML\s+1\.1/.test(match[1])
      ? "delete the line; in YAML 1.1 'no', '0644' and '12:30' mean other things than they seem to"
      : 'delete the line',
    range: { start, end: match[0].length },
  }
}

/**
 * Reports a carriage return without a line feed. Other tools treat it as a line break but this parser does not, so the
 * text after it could be hidden in a comment.
 */
function reportLoneCarriageReturn(text: string): Problem | undefined {
  const start = text.search(/\r(?!\n)/)
  if (start < 0) return undefined
  return {
    code: 'RB0106',
    message: 'this line has a carriage return without a line feed, which YAML parsers read differently',
    help: 'save the file with LF line ends',
    range: { start, end: start + 1 },
  }
}
