import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { drillChaos } from './report/chaosToolkit.ts'
import { drillCsv, drillJunit, drillText } from './report/formats.ts'
import { drillHtml } from './report/html.ts'
import { drillMarkdown } from './report/markdown.ts'
import { drillReport, type DrillReport } from './report/report.ts'
import { visibleInside, visibleJson } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'
import type { Io } from '../workflow/terminal/io.ts'
import { type DrillFolder, drillIds, keptDrill, type KeptDrill } from './folder.ts'

/** The file name and renderer of each report format. */
const forms = {
  json: ['report.json', (report: DrillReport) => `${visibleJson(JSON.stringify(report, null, 1))}\n`],
  md: ['report.md', seen(drillMarkdown)],
  html: ['report.html', seen(drillHtml)],
  junit: ['report.xml', seen(drillJunit)],
  csv: ['report.csv', seen(drillCsv)],
  chaostoolkit: ['chaostoolkit.json', seen(drillChaos)],
} as const satisfies {
  readonly [format: string]: readonly [string, (report: DrillReport, events: readonly Event[]) => string]
}
export type ReportForm = keyof typeof forms

type Draw = (report: DrillReport, events: readonly Event[]) => string

/** Wraps a renderer so that invisible characters in names from the drill file are shown as escapes. */
function seen(render: Draw): Draw {
  return (report, events) => render(visibleInside(report), visibleInside(events))
}

/** Builds the report of a saved drill, with a reference to the previous run of the same drill. */
export function reportOf({ at, record, past }: KeptDrill): DrillReport {
  const journal = createHash('sha256').update(readFileSync(at.journal).subarray(0, past.bytes)).digest('hex')
  const earlierIds = drillIds(dirname(at.folder)).filter(id => id < at.id && id.includes(record.drill.name))
  const { note } = past
  return drillReport(
    { ...record, journal, ...(note !== undefined && { note }) },
    past.events,
    earlierIds.at(-1),
  )
}

export function formOf(saved: KeptDrill, format: ReportForm): string {
  return forms[format][1](reportOf(saved), saved.past.events)
}

/** Writes the report in every format into the drill's folder. */
export function writeReports(
  { folder, id }: DrillFolder,
  io: Pick<Io, 'outPaint'>,
): { readonly files: readonly string[]; readonly summary: string } {
  const saved = keptDrill(dirname(folder), id)
  const report = reportOf(saved)
  const files = Object.values(forms).map(([name, render]) => {
    const path = join(folder, name)
    writeFileSync(path, render(report, saved.past.events), { mode: 0o600 })
    return path
  })
  return { files, summary: drillText(report, io.outPaint) }
}
