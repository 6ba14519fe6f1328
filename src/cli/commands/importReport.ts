import type { Io } from '../../adapters/terminal/io.ts'
import type { ImportReportEntry } from '../../import/outcome.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { pluralize } from '../../views/layout.ts'

/** The section headings of the import report, most important first. */
const HEADINGS = {
  differs: 'Behaves differently',
  left: 'Not converted',
  section: 'Better done by a section of the playbook',
  detail: 'Differs in some cases',
  rare: 'Differs only on unusual hosts',
  none: 'Without effect on the hosts',
}

/** Prints the import report in the order of the imported file. Values that were copied unchanged are omitted. */
export function printImportReport(file: string, entries: readonly ImportReportEntry[], io: Io): void {
  for (const entry of entries) if (entry.became !== 'carried') io.out(formatEntry(file, entry))
  printCounts(entries, 'values', io)
}

/**
 * Prints the import report grouped by importance. A message that occurs several times is printed once, followed by all its
 * locations. Messages about rare cases are shown only with `--verbose`; otherwise we just print their number.
 */
export function printWeightedReport(
  { file, verbose }: { readonly file: string; readonly verbose?: boolean },
  entries: readonly ImportReportEntry[],
  io: Io,
): void {
  const parts = Map.groupBy(
    entries.filter(({ became }) => became !== 'carried'),
    ({ became, weight }): string => weight ?? (became === 'left' ? 'left' : 'none'),
  )
  for (const [key, heading] of Object.entries(HEADINGS)) {
    const byText = Map.groupBy(parts.get(key) ?? [], ({ text }) => text)
    if (byText.size === 0) continue
    if (key === 'rare' && verbose !== true) {
      const cases = 'such as files that are links or lack a line end'
      io.out(
        `\n${pluralize(byText.size, 'remark')} only about unusual hosts, ${cases}: see them with --verbose\n`,
      )
      continue
    }
    io.out(`\n${heading}:\n`)
    for (const [first, ...others] of byText.values()) {
      if (first === undefined) continue
      io.out(formatEntry(file, first))
      const places = new Set(others.map(entry => formatPlace(file, entry)))
      places.delete(formatPlace(file, first))
      for (const place of places) io.out(`  also ${place}\n`)
    }
  }
  if (parts.size > 0) io.out('\n')
  printCounts(entries, 'values and tasks', io)
}

function printCounts(entries: readonly ImportReportEntry[], noun: string, io: Io): void {
  const count = (outcome: ImportReportEntry['became']): number =>
    entries.filter(entry => entry.became === outcome).length
  io.out(
    `${entries.length} ${noun}: ${count('carried')} carried over, ${count('changed')} converted, ${count('left')} not carried over\n`,
  )
}

function formatPlace(importedFile: string, { file = importedFile, line, at }: ImportReportEntry): string {
  return `${file}:${line}: ${sanitizeOutput(at)}`
}

function formatEntry(importedFile: string, entry: ImportReportEntry): string {
  const label = entry.became === 'left' ? 'not carried over' : 'converted'
  return `${formatPlace(importedFile, entry)}: ${label}: ${sanitizeOutput(entry.text)}\n`
}
