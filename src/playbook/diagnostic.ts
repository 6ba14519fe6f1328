import type { Finding } from '../findings/finding.ts'
import type { Code } from '../findings/registry.ts'
import { SECRET_WORDS } from '../plan/secretNames.ts'
import { URL_PASSWORD } from '../plan/urlPasswords.ts'
import { escapeForDisplay } from '../plan/visible.ts'
import { type Lines, getLineText, offsetToPosition } from './lines.ts'
import type { Range } from './placed.ts'

/** A problem and its position in a file, for display in a terminal or an editor. */
export interface Diagnostic {
  /** Error or warning code, such as 'RB0122'. Codes are never reused. */
  readonly code: Code
  readonly severity: Finding['severity']
  /** File path as the user typed it. */
  readonly file: string
  /** Line number, starting at 1. Zero refers to the whole file. */
  readonly line: number
  /** Column number, starting at 1 and counted in UTF-16 code units. */
  readonly column: number
  /** Column just after the highlighted text, on the same line. */
  readonly endColumn: number
  readonly message: string
  readonly help?: string
  /** The source line with secrets masked. Long lines are cut to the part around the column. */
  readonly excerpt: string
  /** Column of the source line at which `excerpt` starts. */
  readonly excerptColumn: number
}

export const MAX_DIAGNOSTICS_SHOWN = 20

export const PLAINTEXT_SECRET_CODE = 'RB0131'

export function createDiagnostic(
  origin: { readonly file: string; readonly source: string; readonly lines: Lines },
  range: Range,
  problem: Pick<Diagnostic, 'code' | 'severity' | 'message' | 'help'>,
): Diagnostic {
  const { line, column } = offsetToPosition(origin.lines, range.start)
  const text = getLineText(origin.source, origin.lines, line)
  const endColumnWithinLine = Math.min(column + range.end - range.start, text.length + 1)
  const endColumn = Math.max(endColumnWithinLine, column + 1)
  const { code, severity, message, help } = problem
  const shown =
    code === PLAINTEXT_SECRET_CODE
      ? text.slice(0, column - 1) + '*'.repeat(endColumn - column) + text.slice(endColumn - 1)
      : text
  return {
    code,
    severity,
    file: origin.file,
    line,
    column,
    endColumn,
    message: sanitizeMessage(message),
    ...(help !== undefined && { help: sanitizeMessage(help) }),
    ...extractMaskedExcerpt(shown, column),
  }
}

/** Creates a diagnostic without a line number, for example for a missing or oversized file. */
export function createFileDiagnostic(
  file: string,
  problem: Pick<Diagnostic, 'code' | 'severity' | 'message' | 'help'>,
): Diagnostic {
  return { ...problem, file, line: 0, column: 0, endColumn: 0, excerpt: '', excerptColumn: 1 }
}

/** Removes duplicate diagnostics, then sorts them by file, position and severity. */
export function sortDiagnostics(diagnostics: readonly Diagnostic[]): readonly Diagnostic[] {
  const rank = { error: 0, warning: 1, note: 2 }
  const seen = new Set<string>()
  const files = [...new Set(diagnostics.map(({ file }) => file))]
  return diagnostics
    .filter(({ file, code, line, column, message }) => {
      const key = `${file}:${line}:${column} ${code} ${message}`
      return !seen.has(key) && seen.add(key)
    })
    .sort(
      (a, b) =>
        files.indexOf(a.file) - files.indexOf(b.file) ||
        a.line - b.line ||
        a.column - b.column ||
        rank[a.severity] - rank[b.severity] ||
        (a.code < b.code ? -1 : a.code > b.code ? 1 : 0),
    )
}

export function hasErrors(diagnostics: readonly Diagnostic[]): boolean {
  return diagnostics.some(({ severity }) => severity === 'error')
}

/** Returns the document that `--json` prints. Unlike terminal output, the list is never truncated. */
export function diagnosticsToJson(diagnostics: readonly Diagnostic[]): object {
  const count = (severity: Diagnostic['severity']) =>
    diagnostics.filter(diagnostic => diagnostic.severity === severity).length
  return {
    format: 'runbook.diagnostics/1',
    errors: count('error'),
    warnings: count('warning'),
    notes: count('note'),
    diagnostics,
  }
}

const excerptMax = 120
const CHARS_BEFORE_COLUMN = 40
const SECRET_KEY_LOOKBEHIND = 500

/**
 * Cuts a long source line to the part around the error.
 * Secrets are masked before the cut, because it could remove the label (such as `password:`) by which a secret is recognized.
 */
function extractMaskedExcerpt(line: string, column: number): Pick<Diagnostic, 'excerpt' | 'excerptColumn'> {
  const start = Math.max(0, Math.min(column - 1 - CHARS_BEFORE_COLUMN, line.length - excerptMax))
  const maskingStart = Math.max(0, start - SECRET_KEY_LOOKBEHIND)
  const excerpt = maskSecrets(line.slice(maskingStart, start + excerptMax)).slice(start - maskingStart)
  return { excerpt, excerptColumn: start + 1 }
}

/** Masks passwords and keys, so that an error message does not leak them into a log. */
function maskSecrets(line: string): string {
  return line
    .replace(SECRET_YAML_LINE, replaceWithAsterisks)
    .replace(SECRET_INLINE_PROPERTY, replaceWithAsterisks)
    .replace(SECRET_COMMAND_FLAG, replaceWithAsterisks)
    .replace(URL_PASSWORD, replaceWithAsterisks)
}

const secretName = String.raw`(?:[\w-]{0,40}(?:${SECRET_WORDS})|identity|keyFile|unlockKey|key)["']?\s*:\s*`
/** Regex lookahead that exempts harmless values from masking: secret references, key paths, booleans, variables. */
const NOT_A_HARMLESS_VALUE = `(?!${[
  /(?:env|file|age|cmd|prompt):|files?\/|[&*]?[\w./-]*\.(?:pem|asc|gpg|key)\b/.source,
  /(?:true|false|["']?\$\{\{ *[\w.]+ *\}\}["']?) *(?:[,}]|$)/.source,
].join('|')})`
/** Matches a YAML line such as `password: value`, whose secret extends to the end of the line. */
const SECRET_YAML_LINE = new RegExp(`^([\\s-]*${secretName})${NOT_A_HARMLESS_VALUE}([^\\s{}].*)`, 'i')
const SECRET_INLINE_PROPERTY = new RegExp(
  `(${secretName})${NOT_A_HARMLESS_VALUE}("(?:[^"\\\\]|\\\\.)*"?|'[^']*'?|[^\\s,{}][^,}#]*)`,
  'gi',
)
const SECRET_COMMAND_FLAG = new RegExp(`(--[a-z-]{0,40}(?:${SECRET_WORDS}|key)=)([^'"\\s,\\]]+)`, 'g')

function replaceWithAsterisks(_: string, name: string, value: string): string {
  return name + '*'.repeat(value.trimEnd().length) + ' '.repeat(value.length - value.trimEnd().length)
}

/** Truncates text and escapes control characters, so that a playbook cannot manipulate or flood the terminal. */
function sanitizeMessage(text: string): string {
  const short = text.length > 500 ? `${text.slice(0, 500)}…` : text
  return escapeForDisplay(short.replace(/\s+/g, ' '))
}
