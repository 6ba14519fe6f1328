import { renderDocumentMarkdown, type Section } from '../../views/document.ts'
import { buildDrillDocument, type DrillSection } from './outline.ts'
import type { DrillReport } from './report.ts'

export function renderDrillMarkdown(report: DrillReport, earlier: readonly DrillReport[] = []): string {
  const withChartAsText = ({ title, chartAsText, blocks }: DrillSection): Section => ({
    title,
    blocks: chartAsText ? [chartAsText, ...blocks] : blocks,
  })
  return renderDocumentMarkdown(buildDrillDocument(report, withChartAsText, earlier))
}
