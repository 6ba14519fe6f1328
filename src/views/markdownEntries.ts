import { escapeMarkdown, renderCodeBlock, renderCollapsible, renderOmittedCount } from './markdownText.ts'
import { renderMarkdownTable } from './markup.ts'
import type { OutlineEntry } from './outline.ts'
import type { Detail } from './stepDetails.ts'
import type { Variant } from './variants.ts'

interface DetailedEntry {
  readonly entry: OutlineEntry
  readonly variants: readonly Variant[]
}

/** A step's commands and diffs go into a collapsed block if they have more lines than this. */
const MAX_OPEN_LINES = 30
const MAX_NOTES_IN_CELL = 3

export function renderChangeTable(
  entries: readonly DetailedEntry[],
  maxRows: number,
  withNotes: boolean,
): readonly string[] {
  if (entries.length === 0) return []
  const rows = entries.slice(0, maxRows).flatMap(({ entry, variants }) => {
    const { numbers, marker, title, remarks, hosts, duration, rolling, risk } = entry
    const notes = withNotes ? (findNotesThatFitInCell(variants) ?? []) : []
    const words = [
      risk === 'none' ? escapeMarkdown(title) : `**${escapeMarkdown(title)}**`,
      ...(remarks.length === 0 ? [] : [` _(${escapeMarkdown(remarks.join('; '))})_`]),
      ...notes.map(note => ` · ${escapeMarkdown(note)}`),
    ]
    return [
      ...(rolling === undefined ? [] : [['', '', `_${rolling}:_`, '', '']]),
      [numbers, marker, words.join(''), escapeMarkdown(hosts), duration],
    ]
  })
  return [
    ...renderMarkdownTable(['step', '', 'change', 'runs on', 'time'], rows),
    ...renderOmittedCount(entries.length - maxRows),
  ]
}

function findNotesThatFitInCell([variant, ...others]: readonly Variant[]): readonly string[] | undefined {
  if (variant === undefined) return undefined
  const { scope: onlyForSomeHosts, details } = variant
  const isSameForAllHosts = others.length === 0 && onlyForSomeHosts === undefined
  const fitsInCell = isSameForAllHosts && details.every(isNote) && !needsBulletList(details)
  return fitsInCell ? details.map(({ text }) => text) : undefined
}

const isNote = ({ type }: Detail): boolean => type === 'note'

/** True for a note that is nested under another note, such as a change to one service listed under its stack. */
const isIndentedSubItem = ({ text }: Detail): boolean => text.startsWith('  ')

function needsBulletList(details: readonly Detail[]): boolean {
  const isTooLongForTableCell = details.every(isNote) && details.length > MAX_NOTES_IN_CELL
  return isTooLongForTableCell || details.filter(isNote).some(isIndentedSubItem)
}

export function renderEntryDetails(
  { entry, variants }: DetailedEntry,
  areNotesInTable: boolean,
): readonly string[] {
  if (variants.length === 0 || (areNotesInTable && findNotesThatFitInCell(variants) !== undefined)) return []
  const heading = escapeMarkdown(
    `${entry.steps.length === 1 ? 'Step' : 'Steps'} ${entry.numbers}: ${entry.title} (${entry.hosts})`,
  )
  const body = variants
    .flatMap(({ scope, details }) => [
      ...(scope === undefined ? [] : [`_${escapeMarkdown(scope)}:_`]),
      needsBulletList(details)
        ? details.map(renderListItem).join('\n')
        : details.map(renderDetail).join('\n\n'),
    ])
    .join('\n\n')
  return body.split('\n').length > MAX_OPEN_LINES
    ? renderCollapsible(heading, [body])
    : [`**${heading}**`, '', body]
}

function renderListItem(detail: Detail): string {
  if (!isNote(detail)) return renderDetail(detail)
  const indent = isIndentedSubItem(detail) ? '  ' : ''
  return `${indent}- ${renderDetail({ ...detail, text: detail.text.trimStart() })}`
}

function renderDetail({ type, text }: Detail): string {
  // Escape a leading "- " or "1. ", which Markdown would render as a list item.
  if (type === 'note') return escapeMarkdown(text).replace(/^(\s*\d*)([-+.=)])/, '$1\\$2')
  return renderCodeBlock(type === 'diff' ? 'diff' : 'sh', text).join('\n')
}
