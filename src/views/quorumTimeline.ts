import { alignColumns, type Style, truncate, wrapText } from './layout.ts'
import { buildQuorumTimeline, listTimelineColumns, type TimelineRow } from './overview.ts'
import type { PlanReport } from './planReport.ts'
import { formatQuorumTableCell } from './quorumText.ts'

/** Shows one row per quorum change. Splits the columns into several tables if the terminal is too narrow. */
export function renderQuorumTimeline(report: PlanReport, style: Style): readonly string[] {
  const rows = buildQuorumTimeline(report)
  if (rows.length <= 1) return []
  const labelWidth = Math.min(34, Math.max(10, ...rows.map(row => row.label.length)))
  const cell = (row: TimelineRow, name: string) => formatQuorumTableCell(row.low[name], row.after[name])
  const tables: { name: string; heading: string }[][] = []
  let widthLeft = 0
  for (const { name, heading } of listTimelineColumns(rows)) {
    const columnWidth = 2 + Math.max(heading.length, ...rows.map(row => cell(row, name).length))
    if (tables.length === 0 || columnWidth > widthLeft) {
      tables.push([])
      widthLeft = style.columns - 2 - labelWidth
    }
    tables.at(-1)?.push({ name, heading })
    widthLeft -= columnWidth
  }
  const blocks = tables.flatMap((columns, i) => {
    const lines = alignColumns([
      ['  after step'.padEnd(labelWidth + 2), ...columns.map(({ heading }) => heading)],
      ...rows.map(row => [
        `  ${truncate(row.label, labelWidth)}`,
        ...columns.map(({ name }) => cell(row, name)),
      ]),
    ])
    return i === 0 ? lines : ['', ...lines]
  })
  const legend = 'Quorums: members up/total (how many more may fail); "low": up during the step'
  return [...wrapText(legend, style.columns, '  ').map(style.bold), ...blocks]
}
