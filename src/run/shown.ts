import type { Redact } from './redact.ts'

/** Number of trailing output lines that a failure keeps. */
export const LAST_LINES = 15
/** Longer output lines are split into pieces of this length. */
const MOST_SHOWN = 64 * 1024

/** Masks a line of command output, then splits the line if it is too long. */
export function shownLines(text: string, redact: Redact): readonly string[] {
  const line = redact.text(text)
  if (line.length <= MOST_SHOWN) return [line]
  return Array.from({ length: Math.ceil(line.length / MOST_SHOWN) }, (_, i) =>
    line.slice(i * MOST_SHOWN, (i + 1) * MOST_SHOWN),
  )
}
