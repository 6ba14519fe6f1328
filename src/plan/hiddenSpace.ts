export const HIDDEN_SPACE_HELP =
  'this line has a no-break or invisible space, as is common in text copied from a web page: retype the line'

/** True if the line that contains the offset `start` has a no-break or invisible space. */
export function hasHiddenSpace(text: string, start: number): boolean {
  const line = text.slice(text.lastIndexOf('\n', start - 1) + 1).split('\n', 1)
  return /[\u00A0\u2000-\u200D\u202F\u3000\uFEFF]/.test(line.join())
}
