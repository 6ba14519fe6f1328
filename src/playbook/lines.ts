/** Offsets at which the lines of a text begin. */
export type Lines = readonly number[]

export function findLineStarts(text: string): Lines {
  const starts = [0]
  for (let newline = text.indexOf('\n'); newline !== -1; newline = text.indexOf('\n', newline + 1))
    starts.push(newline + 1)
  return starts
}

/** Converts an offset to a line and column, both starting at 1. Columns count UTF-16 code units. */
export function offsetToPosition(
  lineStarts: Lines,
  offset: number,
): { readonly line: number; readonly column: number } {
  let [low, high] = [0, lineStarts.length - 1]
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if ((lineStarts[middle] ?? 0) <= offset) low = middle
    else high = middle - 1
  }
  return { line: low + 1, column: offset - (lineStarts[low] ?? 0) + 1 }
}

export function getLineText(text: string, lines: Lines, line: number): string {
  return text.slice(lines[line - 1], lines[line] ?? text.length).replace(/\r?\n$/, '')
}
