import { getOrCompute } from './cached.ts'
import type { Exit } from './fact.ts'

/**
 * Shell `case` patterns with which a host evaluates a check itself, saving a round trip.
 * They match `CODE|STDOUT|FIRST LINE OF STDERR`, with trailing newlines removed from the output.
 * The patterns may be inconclusive but must never disagree with the TypeScript parser of the same output.
 * A test enforces that.
 */
export interface ShellCheck {
  /** A glob pattern that matches the command's result only if the check passes. */
  readonly holds: string
  /** Glob patterns for any conclusive result. They are tried after `holds`, so a match means that the check fails. */
  readonly known: readonly [string, string]
  readonly quick?: true
}

export type ShellVerdict = 'holds' | 'lacks' | 'unknown'

const TIMEOUT_EXIT_CODES = [124, 137]

/** Evaluates the shell patterns against a command's result, as the host would. A timeout is inconclusive. */
export function evaluateShellCheck(
  { holds: passPattern, known: conclusivePatterns }: ShellCheck,
  { code, stdout, stderr, timedOut }: Exit,
): ShellVerdict {
  if (code === undefined || timedOut || TIMEOUT_EXIT_CODES.includes(code)) return 'unknown'
  const result = `${code}|${stdout.replace(/\n+$/, '')}|${stderr.split('\n')[0] ?? ''}`
  if (matchesGlob(passPattern, result)) return 'holds'
  return conclusivePatterns.some(pattern => matchesGlob(pattern, result)) ? 'lacks' : 'unknown'
}

/** Escapes text for a shell pattern. Returns undefined for text with NUL or a backslash, which shells treat differently. */
export function escapeGlob(text: string): string | undefined {
  return /[\\\u0000]/.test(text) ? undefined : text.replaceAll(/[*?[]/g, char => `[${char}]`)
}

const MAX_CACHED_GLOBS = 10_000
const globCache = new Map<string, RegExp>()

function matchesGlob(pattern: string, text: string): boolean {
  if (globCache.size > MAX_CACHED_GLOBS) globCache.clear()
  return getOrCompute(globCache, pattern, () => globToRegExp(pattern)).test(text)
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
