import { formatDuration, formatUtcTime } from '../../views/layout.ts'
import { escapeMarkup } from '../../views/markup.ts'
import { wrapSvg } from '../../views/pictureSvg.ts'
import { listMeasurements } from './measurements.ts'
import { formatSeconds } from './phrases.ts'
import type { DrillReport } from './report.ts'

export const MAX_TREND_RUNS = 12

type Run = Pick<DrillReport, 'id' | 'startedAt' | 'outcome' | 'objectives'>

const isRtoOrRpo = (name: string): boolean => /^R[TP]O /.test(name)

/** Formats how a measurement has changed, as in '+12s'. Returns undefined if one of the two values is unknown. */
export function formatChange(now: number | null, before: number | null | undefined): string | undefined {
  if (now === null || before === null || before === undefined) return undefined
  if (Math.abs(now - before) < 0.05) return 'unchanged'
  return `${now > before ? '+' : '-'}${formatDuration(Math.abs(now - before))}`
}

/** Compares each RTO and RPO with the newest of the earlier runs that was completed. Returns undefined if there is none. */
export function compareWithPreviousRun(report: DrillReport, earlier: readonly DrillReport[]) {
  const previous = earlier.findLast(({ outcome }) => outcome === 'done')
  if (!previous) return undefined
  const measuredBefore = listMeasurements(previous)
  const changes = listMeasurements(report).flatMap(({ name, seconds }) => {
    const before = measuredBefore.find(one => one.name === name)?.seconds
    const change = isRtoOrRpo(name) ? formatChange(seconds, before) : undefined
    return change === undefined
      ? []
      : { name, before: formatSeconds(before), now: formatSeconds(seconds), change }
  })
  const heading = `Compared with the last completed run (${formatUtcTime(previous.startedAt)})`
  return changes.length === 0 ? undefined : { heading, changes }
}

const PANEL_HEIGHT = 150
const BAR_HEIGHT = 80
const BAR_WIDTH = 28
const MIN_COLUMN_WIDTH = 58

/**
 * Draws one bar chart for each RTO or RPO objective of the latest run. A chart has one bar per run, for as many recent runs as
 * fit the width, and a line for the target.
 */
export function renderTrendChart(runs: readonly Run[], width: number): string {
  const objectives = runs.at(-1)?.objectives.filter(({ objective }) => isRtoOrRpo(objective)) ?? []
  if (runs.length < 2 || objectives.length === 0) return ''
  const shown = runs.slice(-Math.floor(width / MIN_COLUMN_WIDTH))
  const panels = objectives.map(
    (objective, i) =>
      `<g transform="translate(0 ${i * PANEL_HEIGHT})">${renderPanel(shown, objective, width)}</g>`,
  )
  return wrapSvg('RTO and RPO of this and earlier runs', width, panels.length * PANEL_HEIGHT, panels.join(''))
}

function renderPanel(
  runs: readonly Run[],
  { objective, targetSeconds }: Run['objectives'][number],
  width: number,
) {
  const measured = runs.map(run => run.objectives.find(one => one.objective === objective)?.seconds ?? null)
  const topSeconds = Math.max(1, targetSeconds, ...measured.map(seconds => seconds ?? 0))
  const base = BAR_HEIGHT + 24
  const toHeight = (seconds: number): number => Math.round((seconds / topSeconds) * BAR_HEIGHT)
  const columns = runs.map(({ id, startedAt, outcome }, i) => {
    const x = Math.round(((i + 0.5) * width) / runs.length)
    const seconds = measured[i] ?? null
    const label = outcome === 'done' ? formatSeconds(seconds) : outcome
    const captions = `<text class="small" x="${x}" y="${base + 15}">${escapeMarkup(label)}</text><text class="small" x="${x}" y="${base + 29}">${escapeMarkup(startedAt.slice(5, 10))}</text>`
    if (seconds === null || outcome !== 'done') return captions
    const height = Math.max(2, toHeight(seconds))
    const tone = seconds <= targetSeconds ? 'good' : 'bad'
    return `<rect class="${tone}" x="${x - BAR_WIDTH / 2}" y="${base - height}" width="${BAR_WIDTH}" height="${height}"><title>${escapeMarkup(id)}</title></rect>${captions}`
  })
  const drawLine = (cssClass: string, y: number) =>
    `<line class="${cssClass}" x1="0" x2="${width}" y1="${y}" y2="${y}"/>`
  return [
    `<text x="0" y="14">${escapeMarkup(objective)}, target ${formatDuration(targetSeconds)} (dashed)</text>`,
    `<g text-anchor="middle">${columns.join('')}</g>`,
    drawLine('base', base),
    drawLine('majority', base - toHeight(targetSeconds)),
  ].join('')
}
