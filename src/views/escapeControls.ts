import { escapeForDisplay, escapeInvisibleInJson } from '../plan/visible.ts'

/** Matches the ANSI colour escape sequences that runbook itself prints. */
const COLOUR_SEQUENCE = /(\u001B\[(?:1|2|22|3[1-6]|39)m)/

/** Last safety net before text reaches a terminal or log: escapes all control characters except runbook's colour codes. */
export function escapeControlsExceptColours(text: string): string {
  // If the text looks like JSON, use JSON's escape syntax so that the output stays valid JSON.
  const escapeInvisible = /^\s*[{[]/.test(text) ? escapeInvisibleInJson : escapeForDisplay
  if (!text.includes('\u001B')) return escapeInvisible(text)
  return text
    .split(COLOUR_SEQUENCE)
    .map((part, i) => (i % 2 === 1 ? part : escapeInvisible(part)))
    .join('')
}
