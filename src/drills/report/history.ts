import { type Style, wrapText } from '../../views/layout.ts'
import { countLostWrites, type DrillMetrics, getRtoSeconds } from '../engine/metrics.ts'
import { formatSeconds } from './phrases.ts'
import type { DrillReport } from './report.ts'
import { formatChange } from './trend.ts'

/** Lists drill runs, oldest first. Each time is followed by its change since the last completed run of the same drill. */
export function renderDrillHistory(reports: readonly DrillReport[], style: Style): string {
  const lines = reports.flatMap((report, i) => {
    const { id, name, mode, outcome, overview, figures } = report
    const isSameDrill = (other: DrillReport): boolean =>
      other.name === name && other.mode === mode && other.overview?.cluster === overview?.cluster
    const before = reports.slice(0, i).findLast(other => isSameDrill(other) && other.outcome === 'done')
    const formatWithChange = (measure: (figures: DrillMetrics) => number | null): string => {
      const change = formatChange(measure(figures), before && measure(before.figures))
      return `${formatSeconds(measure(figures))}${change === undefined ? '' : ` (${change})`}`
    }
    const services = figures.services.map(
      ({ service }) => `${service} ${formatWithChange(one => getRtoSeconds(one, service))}`,
    )
    const work = figures.restore
      ? `time to restore: ${formatWithChange(one => one.restore?.seconds ?? null)}`
      : `time spent on repairs: ${formatWithChange(one => one.workSeconds)}; test writes lost: ${describeLostWrites(figures)}`
    return [
      `${id} (${mode}): ${outcome}, objectives ${describeObjectives(report)}`,
      ...(services.length === 0 ? [] : [`  time to recover: ${services.join(', ')}`]),
      `  ${work}`,
    ]
  })
  return `${lines.flatMap(line => wrapText(line, style.columns, '    ')).join('\n')}\n`
}

function describeObjectives({ outcome, passed, objectives }: DrillReport): string {
  if (outcome === 'not ended') return 'open'
  if (objectives.some(({ met }) => met === false)) return 'MISSED'
  return passed === true ? 'met' : 'unknown'
}

function describeLostWrites(figures: DrillMetrics): string {
  const { losses } = figures
  const count = countLostWrites(figures)
  if (losses.length > 0 && losses.every(({ unknown }) => unknown === 0)) return String(count)
  return count === 0 ? 'unknown' : `at least ${count}`
}
