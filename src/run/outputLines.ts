import type { Redact } from './redact.ts'

/** Number of trailing output lines that a failure keeps. */
export const LAST_LINES = 15
/** Longer output lines are split into pieces of this length. */
const MAX_LINE_LENGTH = 64 * 1024

/** Masks a line of command output, then splits the line if it is too long. */
export function maskAndSplitLine(text: string, redact: Redact): readonly string[] {
  const line = redact.text(text)
  if (line.length <= MAX_LINE_LENGTH) return [line]
  return Array.from({ length: Math.ceil(line.length / MAX_LINE_LENGTH) }, (_, i) =>
    line.slice(i * MAX_LINE_LENGTH, (i + 1) * MAX_LINE_LENGTH),
  )
}
