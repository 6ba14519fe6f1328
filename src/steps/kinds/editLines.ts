/** The edit that a `line` or `block` step makes to a file. */
export interface LineEdit {
  readonly state: 'present' | 'absent'
  /** The comments around a block. Absent for a single line. */
  readonly markers?: readonly [begin: string, end: string]
  readonly text: string
  /** Limits the edit to one INI-style `[section]`. */
  readonly section?: string
  readonly match?: (line: string) => boolean
  /** Replaces only this occurrence of the pattern, and keeps the others. */
  readonly occurrence?: 'first' | 'last'
  /** Finds the line next to which new text is inserted. */
  readonly anchor?: (line: string) => boolean
  readonly isBeforeAnchor?: boolean
  /** Inserts at the start instead of the end if there is no anchor. */
  readonly isAtStart?: boolean
}

/** Applies the same edit as `editScript.ts`, for simulated hosts. @throws Error if a block has no END comment */
export function editLines(before: string, edit: LineEdit): string {
  const { state, markers, text, section, occurrence, match = () => false, anchor = () => false } = edit
  const lines = before === '' ? [] : before.replace(/\n$/, '').split('\n')
  const isNewSection = section !== undefined && !lines.some(line => parseSectionHeader(line) === section)
  const [first, last] = section === undefined ? [0, lines.length] : findIniSectionRange(lines, section)
  const inside = lines.slice(first, last)
  const wanted = markers === undefined ? [text] : [markers[0], ...text.split('\n'), markers[1]]
  const dropped = new Set<number>()
  let insertAt = -1
  if (markers !== undefined) {
    insertAt = inside.indexOf(markers[0])
    const end = inside.indexOf(markers[1], Math.max(insertAt, 0))
    if (insertAt >= 0 && end < 0)
      throw new Error(`line ${first + insertAt + 1} has no "${markers[1]}" after it`)
    if (insertAt >= 0) for (let i = insertAt; i <= end; i++) dropped.add(i)
  } else if (occurrence !== undefined) {
    insertAt = occurrence === 'last' ? inside.findLastIndex(match) : inside.findIndex(match)
    if (insertAt < 0) insertAt = inside.indexOf(text)
    dropped.add(insertAt)
  } else {
    for (const [i, line] of inside.entries())
      if ((text !== '' && line === text) || match(line)) dropped.add(i)
    insertAt = inside.indexOf(text)
    if (insertAt < 0) insertAt = inside.findIndex(match)
  }
  if (insertAt < 0) {
    const anchorAt = occurrence === 'first' ? inside.findIndex(anchor) : inside.findLastIndex(anchor)
    if (anchorAt >= 0) insertAt = edit.isBeforeAnchor ? anchorAt : anchorAt + 1
    else insertAt = edit.isAtStart ? 0 : inside.length
  }
  const inserted =
    state === 'absent' ? [] : isNewSection ? [...blankLineIfNeeded(lines), `[${section}]`, ...wanted] : wanted
  const kept = (from: number, to?: number): readonly string[] =>
    inside.slice(from, to).filter((_, i) => !dropped.has(from + i))
  const result = [
    ...lines.slice(0, first),
    ...kept(0, insertAt),
    ...inserted,
    ...kept(insertAt),
    ...lines.slice(last),
  ]
  return result.length === lines.length && result.every((line, i) => line === lines[i])
    ? before
    : result.map(line => `${line}\n`).join('')
}

/** Returns the line range of a section, without trailing blank lines. A missing section is an empty range at the end of the file. */
function findIniSectionRange(lines: readonly string[], section: string): readonly [number, number] {
  const first = lines.findIndex(line => parseSectionHeader(line) === section) + 1
  if (first === 0) return [lines.length, lines.length]
  const next = lines.findIndex((line, i) => i >= first && parseSectionHeader(line) !== '')
  let last = next < 0 ? lines.length : next
  while (last > first && /^[ \t]*$/.test(lines[last - 1] ?? '')) last -= 1
  return [first, last]
}

function parseSectionHeader(line: string): string {
  return /^[ \t]*\[([^\]]*)\]/.exec(line)?.[1] ?? ''
}

function blankLineIfNeeded(lines: readonly string[]): readonly string[] {
  return (lines.at(-1) ?? '') === '' ? [] : ['']
}
