/** Offsets at which the lines of a text begin. */
export type Lines = readonly number[]

export function findLineStarts(text: string): Lines {
  const starts = [0]
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) starts.push(at + 1)
  return starts
}

/** Converts an offset to a line and column, both starting at 1. Columns count UTF-16 code units. */
export function offsetToPosition(
  lines: Lines,
  offset: number,
): { readonly line: number; readonly column: number } {
  let [low, high] = [0, lines.length - 1]
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if ((lines[middle] ?? 0) <= offset) low = middle
    else high = middle - 1
  }
  return { line: low + 1, column: offset - (lines[low] ?? 0) + 1 }
}

/** Returns the text of a line without the line break. */
export function getLineText(text: string, lines: Lines, line: number): string {
  return text.slice(lines[line - 1], lines[line] ?? text.length).replace(/\r?\n$/, '')
}
