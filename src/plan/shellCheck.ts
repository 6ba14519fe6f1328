import type { Exit } from './exit.ts'
import type { Json } from './step.ts'

/**
 * Glob patterns that let a host's shell decide whether a check passes, which saves a round trip.
 * The shell formats the result of the check's command as `CODE|STDOUT|FIRST LINE OF STDERR`, without trailing newlines, and
 * matches the patterns against that text. If no pattern matches, the host stops and runbook parses the result itself.
 * A test ensures that the patterns agree with runbook's parser.
 */
export interface ShellCheck {
  /** A glob pattern that matches the command's result only if the check passes. */
  readonly holds: string
  /** Glob patterns that mean the check has failed. They are tried after `holds`, and must not contain a semicolon. */
  readonly known: readonly string[]
  readonly quick?: true
}

export type ShellVerdict = 'holds' | 'lacks' | 'unknown'

const TIMEOUT_EXIT_CODES = [124, 137]

/** Evaluates the shell patterns against a command's result, as the host would. A timeout is inconclusive. */
export function classifyCommandResultByGlobs(
  { holds: passGlob, known: failureGlobs }: ShellCheck,
  { code, stdout, stderr, timedOut }: Exit,
): ShellVerdict {
  if (code === undefined || timedOut || TIMEOUT_EXIT_CODES.includes(code)) return 'unknown'
  const result = `${code}|${stdout.replace(/\n+$/, '')}|${stderr.split('\n')[0] ?? ''}`
  if (matchesGlob(passGlob, result)) return 'holds'
  return failureGlobs.some(pattern => matchesGlob(pattern, result)) ? 'lacks' : 'unknown'
}

/** Escapes text for a shell pattern. Returns undefined for text with NUL or a backslash, which shells treat differently. */
export function escapeGlob(text: string): string | undefined {
  return /[\\\u0000]/.test(text) ? undefined : text.replaceAll(/[*?[]/g, char => `[${char}]`)
}

/**
 * Returns a glob pattern that matches an expected value, or `wildcard` if no particular value is expected. Returns undefined if
 * the value cannot be expressed as a glob.
 */
export function globForValue(value: Json | undefined, wildcard: string): string | undefined {
  if (value === undefined) return wildcard
  return typeof value === 'string' || typeof value === 'number' ? escapeGlob(String(value)) : undefined
}

/** Concatenates `parts` into the glob pattern for a passing check. Returns undefined if any part is undefined. */
export function joinShellCheck(
  parts: readonly (string | undefined)[],
  known: readonly string[],
): ShellCheck | undefined {
  return parts.includes(undefined) ? undefined : { holds: parts.join(''), known }
}

/** Returns a check's expected value, or undefined unless it is an object whose keys are all in `names`. */
export function pickExpected<Name extends string>(
  expected: Json,
  ...names: readonly Name[]
): { readonly [name in Name]?: Json } | undefined {
  const isKnown = (name: string): boolean => (names as readonly string[]).includes(name)
  return typeof expected === 'object' &&
    expected !== null &&
    !Array.isArray(expected) &&
    Object.keys(expected).every(isKnown)
    ? (expected as { [name in Name]?: Json })
    : undefined
}

const MAX_CACHED_GLOBS = 10_000
const globCache = new Map<string, RegExp>()

function matchesGlob(pattern: string, text: string): boolean {
  if (globCache.size > MAX_CACHED_GLOBS) globCache.clear()
  return globCache.getOrInsertComputed(pattern, () => globToRegExp(pattern)).test(text)
}

function globToRegExp(glob: string): RegExp {
  const globToken = /\*|\?|\[(!?)([^\]]+)\]|[^A-Za-z0-9]/g
  const source = glob.replaceAll(globToken, (token, negation?: string, characterSet?: string) => {
    if (token === '*') return '.*'
    if (token === '?') return '.'
    if (characterSet === undefined) return `\\u{${(token.codePointAt(0) ?? 0).toString(16)}}`
    return `[${negation === '!' ? '^' : ''}${characterSet.replaceAll('[', '\\[')}]`
  })
  return new RegExp(`^${source}$`, 'su')
}
