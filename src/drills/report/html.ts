import type { Event } from '../../run/event.ts'
import { renderCanaryChart, renderQuorumChart, renderTimelineChart, renderTopologyChart } from './charts.ts'
import type { DrillReport } from './report.ts'
import { buildDrillDocument, type DrillSection } from './outline.ts'
import { renderDocumentHtml, type Section } from '../../views/document.ts'
import { BOTH_WIDTHS_STYLE, renderAtBothWidths } from '../../views/pictureSvg.ts'
import { renderTrendChart } from './trend.ts'

export function renderDrillHtml(
  report: DrillReport,
  events: readonly Event[],
  earlier: readonly DrillReport[] = [],
): string {
  const charts = {
    trend: (width: number) => renderTrendChart([...earlier, report], width),
    timeline: (width: number) => renderTimelineChart(report, width),
    canary: (width: number) => renderCanaryChart(report, events, width),
    quorum: (width: number) => renderQuorumChart(report, events, width),
    topology: (width: number) => renderTopologyChart(report, width),
  }
  const withChart = ({ title, chart, blocks }: DrillSection): Section => {
    const drawing = chart === undefined ? '' : renderAtBothWidths(charts[chart])
    const legend = chart && drawing !== '' ? LEGENDS[chart] : undefined
    return {
      title,
      picture: legend === undefined ? drawing : `${drawing}<p class="legend">${legend}</p>`,
      blocks,
    }
  }
  return renderDocumentHtml(buildDrillDocument(report, withChart, earlier), CHART_STYLE)
}

const LEGENDS: { readonly [chart in NonNullable<DrillSection['chart']>]?: string } = {
  canary: 'Each bar is a test request. Short green bars succeeded, and tall red bars failed.',
  quorum: 'The solid line is the number of healthy members. Below the dashed line, the quorum is lost.',
}

const CHART_STYLE = `${BOTH_WIDTHS_STYLE}
svg text{fill:var(--ink);font:13px system-ui,sans-serif}svg .small{fill:var(--dim);font-size:12px}
svg rect.good{fill:var(--good)}svg rect.bad{fill:var(--bad)}svg rect.warn{fill:var(--warn)}svg rect.move{fill:var(--move)}svg rect.unknown{fill:var(--dim)}
svg .base{stroke:var(--line)}svg .mark{stroke:var(--dim);stroke-dasharray:2 3}svg .majority{stroke:var(--warn);stroke-dasharray:5 4}
svg .label{paint-order:stroke;stroke:var(--page);stroke-width:4px}svg circle{fill:var(--ink)}svg .grid{stroke:var(--line);stroke-opacity:.5}
svg .line{fill:none;stroke:var(--move);stroke-width:2}svg .line.bad{stroke:var(--bad)}`
