export interface LineEdit {
  readonly state: 'present' | 'absent'
  /** The comment lines that enclose a managed block of text. Absent when a single line is edited. */
  readonly markers?: readonly [begin: string, end: string]
  readonly text: string
  readonly section?: string
  readonly match?: (line: string) => boolean
  /** Which of the matching lines to replace. The other matching lines are kept. */
  readonly occurrence?: 'first' | 'last'
  /** Finds the line next to which new text is inserted. */
  readonly anchor?: (line: string) => boolean
  readonly isBeforeAnchor?: boolean
  /** True to insert new text at the start instead of the end when no line matches `anchor`. */
  readonly isAtStart?: boolean
}

/** Edits a text exactly as the shell script in `editScript.ts` does on a real host. Throws if a block has no end marker. */
export function editLines(before: string, edit: LineEdit): string {
  const { state, markers, text, section, occurrence, match = () => false, anchor = () => false } = edit
  const lines = before === '' ? [] : before.replace(/\n$/, '').split('\n')
  const isNewSection = section !== undefined && !lines.some(line => parseSectionHeader(line) === section)
  const [first, last] = section === undefined ? [0, lines.length] : findIniSectionRange(lines, section)
  const sectionLines = lines.slice(first, last)
  const wanted = markers === undefined ? [text] : [markers[0], ...text.split('\n'), markers[1]]
  const dropped = new Set<number>()
  let insertAt = -1
  if (markers !== undefined) {
    insertAt = sectionLines.indexOf(markers[0])
    const end = sectionLines.indexOf(markers[1], Math.max(insertAt, 0))
    if (insertAt >= 0 && end < 0)
      throw new Error(`line ${first + insertAt + 1} has no "${markers[1]}" after it`)
    if (insertAt >= 0) for (let i = insertAt; i <= end; i++) dropped.add(i)
  } else if (occurrence !== undefined) {
    insertAt = occurrence === 'last' ? sectionLines.findLastIndex(match) : sectionLines.findIndex(match)
    if (insertAt < 0) insertAt = sectionLines.indexOf(text)
    dropped.add(insertAt)
  } else {
    for (const [i, line] of sectionLines.entries())
      if ((text !== '' && line === text) || match(line)) dropped.add(i)
    insertAt = sectionLines.indexOf(text)
    if (insertAt < 0) insertAt = sectionLines.findIndex(match)
  }
  if (insertAt < 0) {
    const anchorAt =
      occurrence === 'first' ? sectionLines.findIndex(anchor) : sectionLines.findLastIndex(anchor)
    if (anchorAt >= 0) insertAt = edit.isBeforeAnchor ? anchorAt : anchorAt + 1
    else insertAt = edit.isAtStart ? 0 : sectionLines.length
  }
  const newSectionHeader = isNewSection ? [...blankLineIfNeeded(lines), `[${section}]`] : []
  const inserted = state === 'absent' ? [] : [...newSectionHeader, ...wanted]
  const remainingLines = (from: number, to?: number): readonly string[] =>
    sectionLines.slice(from, to).filter((_, i) => !dropped.has(from + i))
  const result = [
    ...lines.slice(0, first),
    ...remainingLines(0, insertAt),
    ...inserted,
    ...remainingLines(insertAt),
    ...lines.slice(last),
  ]
  return result.length === lines.length && result.every((line, i) => line === lines[i])
    ? before
    : result.map(line => `${line}\n`).join('')
}

/** Returns the line range of a section, without trailing blank lines. A missing section is an empty range at the end of the file. */
function findIniSectionRange(lines: readonly string[], section: string): readonly [number, number] {
  const start = lines.findIndex(line => parseSectionHeader(line) === section) + 1
  if (start === 0) return [lines.length, lines.length]
  const nextHeader = lines.findIndex((line, i) => i >= start && parseSectionHeader(line) !== '')
  let end = nextHeader < 0 ? lines.length : nextHeader
  while (end > start && /^[ \t]*$/.test(lines[end - 1] ?? '')) end -= 1
  return [start, end]
}

function parseSectionHeader(line: string): string {
  return /^[ \t]*\[([^\]]*)\]/.exec(line)?.[1] ?? ''
}

function blankLineIfNeeded(lines: readonly string[]): readonly string[] {
  return (lines.at(-1) ?? '') === '' ? [] : ['']
}
