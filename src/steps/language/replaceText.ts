import type { RE2JS } from 're2js'
import { compilePattern } from './pattern.ts'

/** A search and replace in a file. The patterns `after` and `before`, unless empty, limit it to a part of the file. */
interface Replacement {
  readonly match: string
  readonly with: string
  readonly after: string
  readonly before: string
}

/** Matches a group reference (`\1`, `\g<1>`) or an escape (`\n`, `\t`, `\r`, `\\`) in a replacement. */
export const REPLACEMENT_ESCAPE = /\\(?:g<(\d+)>|(\d)|([ntr\\]))/g

const ESCAPES: { readonly [letter: string]: string } = { n: '\n', t: '\t', r: '\r', '\\': '\\' }

/** Replaces text on a simulated host exactly as the Perl script does on a real host. */
export function replaceText(text: string, replacement: Replacement): string {
  const range = findRangeBetweenPatterns(text, replacement)
  if (range === undefined) return text
  const [start, end] = range
  const pattern = compilePattern(replacement.match, [], '(?m)')
  const replaced = replaceAllMatches(text.slice(start, end), pattern, replacement.with, REPLACEMENT_ESCAPE)
  return text.slice(0, start) + replaced + text.slice(end)
}

/** Replaces every match of a pattern. `escapeSyntax` finds the group references and escaped letters in `replacement`. */
export function replaceAllMatches(
  text: string,
  pattern: RE2JS,
  replacement: string,
  escapeSyntax: RegExp,
): string {
  const matcher = pattern.matcher(text)
  const expandEscape = (_: string, longGroup?: string, shortGroup?: string, letter?: string): string =>
    (letter === undefined ? matcher.group(Number(longGroup ?? shortGroup)) : ESCAPES[letter]) ?? ''
  let [result, position] = ['', 0]
  while (matcher.find()) {
    result += text.slice(position, matcher.start()) + replacement.replaceAll(escapeSyntax, expandEscape)
    position = matcher.end()
  }
  return result + text.slice(position)
}

/**
 * Returns the range of text between a start pattern and an end pattern.
 * It ends at the first match of the end pattern, or at the last match if there is no start pattern.
 */
function findRangeBetweenPatterns(
  text: string,
  { after: startPattern, before: endPattern }: Replacement,
): readonly [number, number] | undefined {
  const startMatcher = compilePattern(startPattern, [], '(?s)').matcher(text)
  if (!startMatcher.find()) return undefined
  const from = startMatcher.end()
  if (endPattern === '') return [from, text.length]
  const skippedText = startPattern === '' ? '(.*)' : '(.*?)'
  const endMatcher = compilePattern(`${skippedText}(?:${endPattern})`, [], '(?s)').matcher(text)
  return endMatcher.find(from) ? [from, endMatcher.end(1)] : undefined
}
