import { escapeStringsDeep } from '../../plan/visible.ts'
import { formatSeconds } from './phrases.ts'
import type { DrillReport } from './report.ts'
import {
  explainWhyNothingWasMeasured,
  listClientResults,
  listFindingsToShow,
  formatObjectiveStatus,
  describeDrillCircumstances,
  describeDrillResult,
  formatDrillHeadline,
  pickDrillConditions,
} from './content.ts'
import { formatMeasuredValue, listMeasurements, RTO_AND_RPO } from './measurements.ts'
import { compareWithPreviousRun } from './trend.ts'
import { formatProofStatus } from '../../run/drillEvent.ts'
import { alignColumns, type Style, wrapText } from '../../views/layout.ts'
import { countLostWrites, getRpoSeconds, getRtoSeconds } from '../engine/metrics.ts'
import { escapeXml } from '../../views/markup.ts'

export function renderDrillSummary(
  unescapedReport: DrillReport,
  style: Style,
  earlier: readonly DrillReport[] = [],
): string {
  const report = escapeStringsDeep(unescapedReport)
  const whyUnmeasured = explainWhyNothingWasMeasured(report)
  const findings = listFindingsToShow(report).map(finding => `- ${finding}`)
  const { heading = '', changes = [] } = compareWithPreviousRun(report, earlier) ?? {}
  const trend = changes.map(({ name, change }) => `${name} ${change}`).join(', ')
  return [
    `${style.bold(formatDrillHeadline(report))}: ${describeDrillResult(report)} (${report.mode})`,
    ...wrapText(describeDrillCircumstances(report), style.columns),
    ...(whyUnmeasured === undefined ? renderResults(report, style) : [style.bold(whyUnmeasured)]),
    ...renderSection(heading, trend === '' ? [] : wrapText(trend, style.columns - 2)),
    ...renderSection('Findings', findings),
    '',
  ].join('\n')
}

function renderResults(report: DrillReport, style: Style): readonly string[] {
  const proofs = (report.proofs ?? []).map(({ part, ok, detail }) => [part, formatProofStatus(ok), detail])
  const measurements = listMeasurements(report)
  const nameWidth = Math.max(14, ...measurements.map(({ name }) => name.length))
  const objectives: string[] = []
  const others: string[][] = []
  for (const measurement of measurements) {
    const { name, objective, note, hasObservations } = measurement
    const [label, value] = [name.padEnd(nameWidth), formatMeasuredValue(measurement)]
    if (!objective) {
      others.push([label, value, note])
      continue
    }
    const { met, targetSeconds } = objective
    const status = formatObjectiveStatus(met).padEnd(8)
    const colour = met === null ? style.yellow : met ? style.green : style.red
    const result = colour(`${label}  ${status}  ${value}, target ${formatSeconds(targetSeconds)}`)
    objectives.push(hasObservations ? `${result}; ${note}` : result)
  }
  return [
    ...renderSection('What clients saw', alignColumns(listClientResults(report))),
    ...renderSection('What was restored', alignColumns(proofs)),
    ...renderSection(`Objectives (${RTO_AND_RPO})`, objectives),
    ...renderSection(objectives.length > 0 ? 'Other measurements' : 'Measurements', alignColumns(others)),
  ]
}

function renderSection(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [heading, ...lines.map(line => `  ${line}`)]
}

/** Renders a JUnit test suite with one test case per phase and per objective. */
export function renderDrillJunit(report: DrillReport): string {
  const cases = [
    ...report.phases.map(({ id, title, outcome, seconds, detail }) => ({
      name: `phase ${id}: ${title}`,
      seconds: seconds ?? 0,
      failure: outcome === 'failed' ? (detail ?? 'failed') : undefined,
      skipped: outcome === 'stopped' || outcome === 'not executed' ? outcome : undefined,
    })),
    ...(report.proofs ?? []).map(({ part, ok, detail }) => ({
      name: part,
      seconds: 0,
      failure: ok === false ? detail : undefined,
      skipped: ok === null ? detail : undefined,
    })),
    ...report.objectives.map(({ objective, seconds, targetSeconds, met }) => ({
      name: objective,
      seconds: seconds ?? 0,
      failure:
        met === false
          ? `${formatSeconds(seconds)}; the target was ${formatSeconds(targetSeconds)}`
          : undefined,
      skipped: met === null ? 'could not be measured' : undefined,
    })),
  ]
  const body = cases.map(({ name, seconds, failure, skipped }) => {
    const skippedTag = skipped === undefined ? '' : `<skipped message="${escapeXml(skipped)}"/>`
    const inner = failure === undefined ? skippedTag : `<failure message="${escapeXml(failure)}"/>`
    return `  <testcase classname="${escapeXml(report.name)}" name="${escapeXml(name)}" time="${seconds}">${inner}</testcase>`
  })
  const properties = Object.entries(pickDrillConditions(report)).map(
    ([name, value]) => `<property name="${name}" value="${escapeXml(String(value))}"/>`,
  )
  const failures = cases.filter(testCase => testCase.failure !== undefined).length
  const skipped = cases.filter(testCase => testCase.skipped !== undefined).length
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="${escapeXml(`drill ${report.name} (${report.mode})`)}" tests="${cases.length}" failures="${failures}" skipped="${skipped}" timestamp="${report.startedAt}">
  <properties>${properties.join('')}</properties>
${body.join('\n')}
</testsuite>
`
}

/** Renders a drill report as CSV, with a header row and one data row. Unknown values are left empty. */
export function renderDrillCsv(report: DrillReport): string {
  const { id, name, mode, outcome, passed, startedAt, endedAt, by, figures } = report
  const isTested = (wanted: string): boolean => figures.services.some(({ service }) => service === wanted)
  const dataRpoSeconds = getRpoSeconds(figures, 'data')
  const columns = {
    ...{ id, name, mode, outcome, passed, started: startedAt, ended: endedAt, by },
    rto_pull_s: getRtoSeconds(figures, 'pull'),
    rto_push_s: getRtoSeconds(figures, 'push'),
    rto_metadata_s: getRtoSeconds(figures, 'metadata'),
    redundancy_s: figures.redundancySeconds,
    rpo_images_s: getRpoSeconds(figures, 'images'),
    rpo_metadata_s: getRpoSeconds(figures, 'metadata'),
    lost: countLostWrites(figures),
    detection_s: figures.detectionSeconds,
    decision_s: figures.decisionSeconds,
    work_s: figures.workSeconds,
    file_sha256: report.file,
    journal_sha256: report.journal,
    ...(isTested('url') && { rto_url_s: getRtoSeconds(figures, 'url') }),
    ...(isTested('read') && {
      rto_read_s: getRtoSeconds(figures, 'read'),
      rto_write_s: getRtoSeconds(figures, 'write'),
    }),
    ...((isTested('read') || dataRpoSeconds !== null) && { rpo_data_s: dataRpoSeconds }),
    simulated: report.simulated,
    setting: report.setting,
    detected_by: report.detectedBy ?? null,
  }
  return `${Object.keys(columns).join(',')}\n${Object.values(columns).map(formatCsvCell).join(',')}\n`
}

/** Puts an apostrophe before text that starts with =, +, -, @ or a tab, which spreadsheets would run as a formula. */
function formatCsvCell(value: string | number | boolean | null): string {
  if (value === null) return ''
  const text = String(value)
  const looksLikeFormula = typeof value === 'string' && /^[=+\-@\t]/.test(text)
  const safeText = looksLikeFormula ? `'${text}` : text
  const needsQuotes = /[",\r\n]/.test(safeText)
  return needsQuotes ? `"${safeText.replaceAll('"', '""')}"` : safeText
}
