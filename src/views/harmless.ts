import { visible, visibleJson } from '../plan/visible.ts'

/** Matches the colour escape sequences that `Paint` produces. */
const colour = /(\u001B\[(?:1|2|22|3[1-6]|39)m)/

/**
 * Escapes all control characters except runbook's own colour codes before text reaches a terminal or log. Views escape
 * their text earlier, to get widths right, so this is only a safety net.
 */
export function harmless(text: string): string {
  // JSON needs its own escape syntax to remain valid.
  const escapeInvisible = /^\s*[{[]/.test(text) ? visibleJson : visible
  if (!text.includes('\u001B')) return escapeInvisible(text)
  return text
    .split(colour)
    .map((part, i) => (i % 2 === 1 ? part : escapeInvisible(part)))
    .join('')
}
