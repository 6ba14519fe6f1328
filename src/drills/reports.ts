import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import type { Io } from '../adapters/terminal/io.ts'
import { sha256Hex } from '../plan/canonical.ts'
import { escapeStringsDeep, escapeInvisibleInJson } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'
import { type DrillFolder, listDrillIds, readSavedDrill, type SavedDrill } from './folder.ts'
import { renderChaosToolkitJournal } from './report/chaosToolkit.ts'
import { renderDrillCsv, renderDrillJunit, renderDrillSummary } from './report/formats.ts'
import { renderDrillHtml } from './report/html.ts'
import { renderDrillMarkdown } from './report/markdown.ts'
import { buildDrillReport, type DrillReport } from './report/report.ts'
import { MAX_TREND_RUNS } from './report/trend.ts'
import { CommandError } from '../adapters/terminal/exit.ts'

const reportFormats = {
  json: [
    'report.json',
    (report: DrillReport) => `${escapeInvisibleInJson(JSON.stringify(report, null, 1))}\n`,
  ],
  md: ['report.md', withVisibleCharacters((report, _, earlier) => renderDrillMarkdown(report, earlier))],
  html: ['report.html', withVisibleCharacters(renderDrillHtml)],
  junit: ['report.xml', withVisibleCharacters(renderDrillJunit)],
  csv: ['report.csv', withVisibleCharacters(renderDrillCsv)],
  chaostoolkit: ['chaostoolkit.json', withVisibleCharacters(renderChaosToolkitJournal)],
} as const satisfies { readonly [format: string]: readonly [fileName: string, render: ReportRenderer] }
export type ReportFormat = keyof typeof reportFormats

type ReportRenderer = (
  report: DrillReport,
  events: readonly Event[],
  earlier: readonly DrillReport[],
) => string

/** Wraps a renderer so that invisible characters in names from the drill file are shown as escapes. */
function withVisibleCharacters(render: ReportRenderer): ReportRenderer {
  return (report, events, earlier) => render(escapeStringsDeep(report), escapeStringsDeep(events), earlier)
}

/** Builds the report of a saved drill, with a reference to the previous run of the same drill. */
export function buildSavedDrillReport({ at: location, record, journal }: SavedDrill): DrillReport {
  const journalSha256 = sha256Hex(readFileSync(location.journal).subarray(0, journal.bytes))
  const { note: warning } = journal
  return buildDrillReport(
    { ...record, journal: journalSha256, ...(warning !== undefined && { note: warning }) },
    journal.events,
    listEarlierIds(location).at(-1),
  )
}

function listEarlierIds({ id, folder }: DrillFolder): readonly string[] {
  return listDrillIds(dirname(folder)).filter(
    other => other < id && parseDrillName(other) === parseDrillName(id),
  )
}

/** Builds the reports of recent earlier runs of this drill, oldest first. Skips runs in another mode or on another cluster. */
export function buildEarlierReports({ at, record }: SavedDrill): readonly DrillReport[] {
  const reports: DrillReport[] = []
  for (const id of listEarlierIds(at).toReversed()) {
    if (reports.length === MAX_TREND_RUNS - 1) break
    try {
      const earlier = readSavedDrill(dirname(at.folder), id)
      const { drill, overview = record.overview } = earlier.record
      if (drill.mode === record.drill.mode && overview?.cluster === record.overview?.cluster)
        reports.unshift(buildSavedDrillReport(earlier))
    } catch (error) {
      // Skip unreadable runs silently here. `runbook drill history` warns about them.
      if (!(error instanceof CommandError)) throw error
    }
  }
  return reports
}

/** Extracts the drill's name from a run id of the form DATE-TIME-NAME-SUFFIX. */
function parseDrillName(id: string): string {
  return id.split('-').slice(2, -1).join('-')
}

export function renderSavedDrill(saved: SavedDrill, format: ReportFormat): string {
  const [, render] = reportFormats[format]
  const earlier = format === 'html' || format === 'md' ? buildEarlierReports(saved) : []
  return render(buildSavedDrillReport(saved), saved.journal.events, earlier)
}

export function writeDrillReports(
  { folder, id }: DrillFolder,
  io: Pick<Io, 'outStyle' | 'cwd'>,
): { readonly location: string; readonly summary: string } {
  const saved = readSavedDrill(dirname(folder), id)
  const report = buildSavedDrillReport(saved)
  const earlier = buildEarlierReports(saved)
  for (const [name, render] of Object.values(reportFormats))
    writeFileSync(join(folder, name), render(report, saved.journal.events, earlier), { mode: 0o600 })
  const [page] = reportFormats.html
  const others = Object.values(reportFormats).flatMap(([name]) => (name === page ? [] : name))
  const location = `${relative(io.cwd, join(folder, page))}\n  beside it: ${others.join(', ')}`
  return { location, summary: renderDrillSummary(report, io.outStyle, earlier) }
}
