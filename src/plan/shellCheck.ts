import type { Exit } from './fact.ts'

/**
 * Shell `case` patterns with which a host evaluates a check itself, saving a round trip.
 * They match `CODE|STDOUT|FIRST LINE OF STDERR`, with trailing newlines removed from the output.
 * The patterns may be inconclusive but must never disagree with the TypeScript parser of the same output.
 * A test enforces that.
 */
export interface ShellCheck {
  /** Matches only results for which the check holds. */
  readonly holds: string
  /** Match only conclusive results. They are tried after `holds`, so a match means that the check fails. */
  readonly known: readonly [string, string]
  /** True if the command returns immediately and so needs no timeout. */
  readonly quick?: true
}

export type ShellVerdict = 'holds' | 'lacks' | 'unknown'

/** Evaluates the shell patterns against a command's result, as the host would. A timeout is inconclusive. */
export function judgeAnswer(
  { holds, known }: ShellCheck,
  { code, stdout, stderr, timedOut }: Exit,
): ShellVerdict {
  if (code === undefined || timedOut || code === 124 || code === 137) return 'unknown'
  const text = `${code}|${stdout.replace(/\n+$/, '')}|${stderr.split('\n')[0] ?? ''}`
  if (matchesGlob(holds, text)) return 'holds'
  return known.some(pattern => matchesGlob(pattern, text)) ? 'lacks' : 'unknown'
}

/** Escapes text for a shell pattern. Returns undefined for text with NUL or a backslash, which shells treat differently. */
export function escapeGlob(text: string): string | undefined {
  return /[\\\u0000]/.test(text) ? undefined : text.replaceAll(/[*?[]/g, char => `[${char}]`)
}

const globCache = new Map<string, RegExp>()

function matchesGlob(pattern: string, text: string): boolean {
  let regex = globCache.get(pattern)
  if (regex === undefined) {
    const source = pattern.replaceAll(
      /\*|\?|\[(!?)([^\]]+)\]|[^A-Za-z0-9]/g,
      (piece, negation?: string, set?: string) => {
        if (piece === '*') return '.*'
        if (piece === '?') return '.'
        return set === undefined
          ? `\\u{${(piece.codePointAt(0) ?? 0).toString(16)}}`
          : `[${negation === '!' ? '^' : ''}${set.replaceAll('[', '\\[')}]`
      },
    )
    regex = new RegExp(`^${source}$`, 'su')
    if (globCache.size > 10_000) globCache.clear()
    globCache.set(pattern, regex)
  }
  return regex.test(text)
}
