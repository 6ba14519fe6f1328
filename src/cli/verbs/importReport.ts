import type { Io } from '../../adapters/terminal/io.ts'
import type { ImportReportEntry } from '../../import/outcome.ts'
import { groupByKey } from '../../plan/collections.ts'
import { sanitizeOutput } from '../../views/clean.ts'

/** The parts of a report that is ordered by weight, heaviest first. */
const HEADINGS = {
  differs: 'Behaves differently',
  left: 'Not converted',
  section: 'Better done by a section of the playbook',
  detail: 'Differs in some cases',
  none: 'Without effect on the hosts',
}

/** Prints each entry that was not simply copied, in the order of the imported file. */
export function printImportReport(file: string, entries: readonly ImportReportEntry[], io: Io): void {
  for (const entry of entries) if (entry.became !== 'carried') io.out(formatEntry(file, entry))
  printCounts(entries, 'values', io)
}

/** Prints the entries in the order of their weight, and each text once, with all its places. */
export function printWeightedReport(file: string, entries: readonly ImportReportEntry[], io: Io): void {
  const parts = groupByKey(
    entries.filter(({ became }) => became !== 'carried'),
    ({ became, weight }) => weight ?? (became === 'left' ? 'left' : 'none'),
  )
  for (const [key, heading] of Object.entries(HEADINGS)) {
    if (parts.has(key)) io.out(`\n${heading}:\n`)
    for (const [first, ...others] of groupByKey(parts.get(key) ?? [], ({ text }) => text).values()) {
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
