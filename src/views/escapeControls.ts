import { escapeForDisplay, escapeInvisibleInJson } from '../plan/visible.ts'

/** Matches the ANSI colour escape sequences that runbook itself prints. */
const COLOUR_SEQUENCE = /(\u001B\[(?:1|2|22|3[1-6]|39)m)/

/**
 * Escapes all control characters except runbook's own colour codes before text reaches a terminal or log. Views escape
 * their text earlier, to get widths right, so this is only a safety net.
 */
export function escapeControlsExceptColours(text: string): string {
  // JSON needs its own escape syntax to remain valid.
  const escapeInvisible = /^\s*[{[]/.test(text) ? escapeInvisibleInJson : escapeForDisplay
  if (!text.includes('\u001B')) return escapeInvisible(text)
  return text
    .split(COLOUR_SEQUENCE)
    .map((part, i) => (i % 2 === 1 ? part : escapeInvisible(part)))
    .join('')
}
