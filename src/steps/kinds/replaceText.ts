import { compilePattern } from './pattern.ts'

/** The keys of a `replace` step. An empty `after` or `before` does not limit the range. */
interface Replacement {
  readonly match: string
  readonly with: string
  readonly after: string
  readonly before: string
}

/** Matches a group reference (`\1`, `\g<1>`) or an escape (`\n`, `\t`, `\r`, `\\`) in a replacement. */
export const REPLACEMENT_ESCAPE = /\\(?:g<(\d+)>|(\d)|([ntr\\]))/g

const ESCAPES: { readonly [letter: string]: string } = { n: '\n', t: '\t', r: '\r', '\\': '\\' }

/** Makes the same replacement as `REPLACE_TEXT_SCRIPT`, for simulated hosts. */
export function replaceText(text: string, replacement: Replacement): string {
  const range = findRangeBetweenPatterns(text, replacement)
  if (range === undefined) return text
  const part = text.slice(...range)
  const matcher = compilePattern(replacement.match, [], '(?m)').matcher(part)
  let [result, position] = ['', 0]
  while (matcher.find()) {
    const expanded = replacement.with.replaceAll(
      REPLACEMENT_ESCAPE,
      (_, long?: string, short?: string, letter?: string) =>
        letter === undefined ? (matcher.group(Number(long ?? short)) ?? '') : (ESCAPES[letter] ?? ''),
    )
    result += part.slice(position, matcher.start()) + expanded
    position = matcher.end()
  }
  return text.slice(0, range[0]) + result + part.slice(position) + text.slice(range[1])
}

/** The range ends at the first `before` that follows `after`. Without `after`, it ends at the last `before`. */
function findRangeBetweenPatterns(
  text: string,
  { after, before }: Replacement,
): readonly [number, number] | undefined {
  const start = compilePattern(after, [], '(?s)').matcher(text)
  if (!start.find()) return undefined
  const from = start.end()
  if (before === '') return [from, text.length]
  const end = compilePattern(`(.*${after === '' ? '' : '?'})(?:${before})`, [], '(?s)').matcher(text)
  return end.find(from) ? [from, end.end(1)] : undefined
}
