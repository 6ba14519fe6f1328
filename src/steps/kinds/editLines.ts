/** The edit that a `line` step makes to a file. */
export interface LineEdit {
  readonly state: 'present' | 'absent'
  /** The step's name, used in the BEGIN and END comments around a block. */
  readonly name: string
  readonly text: string
  /** Limits the edit to one INI-style `[section]`. */
  readonly section?: string
  readonly match?: (line: string) => boolean
  readonly after?: (line: string) => boolean
}

/** Applies the same edit as `editScript.ts`, for simulated hosts. @throws Error if a block has no END comment */
export function editLines(before: string, edit: LineEdit): string {
  const { state, name, text, section, match = () => false, after = () => false } = edit
  const lines = before === '' ? [] : before.replace(/\n$/, '').split('\n')
  const isNewSection = section !== undefined && !lines.some(line => parseSectionHeader(line) === section)
  const [first, last] = section === undefined ? [0, lines.length] : findSectionRange(lines, section)
  const inside = lines.slice(first, last)
  const isBlock = text.includes('\n')
  const wanted = isBlock ? [`# BEGIN ${name}`, ...text.split('\n'), `# END ${name}`] : [text]
  const dropped = new Set<number>()
  let insertAt = -1
  if (isBlock) {
    insertAt = inside.indexOf(`# BEGIN ${name}`)
    const end = inside.indexOf(`# END ${name}`, Math.max(insertAt, 0))
    if (insertAt >= 0 && end < 0)
      throw new Error(`line ${first + insertAt + 1} has no "# END ${name}" after it`)
    if (insertAt >= 0) for (let i = insertAt; i <= end; i++) dropped.add(i)
  } else {
    for (const [i, line] of inside.entries()) if (line === text || match(line)) dropped.add(i)
    insertAt = inside.indexOf(text)
    if (insertAt < 0) insertAt = Math.min(...dropped, Infinity)
    if (insertAt === Infinity) insertAt = -1
  }
  if (insertAt < 0) insertAt = inside.findLastIndex(after) + 1 || inside.length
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
function findSectionRange(lines: readonly string[], section: string): readonly [number, number] {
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
