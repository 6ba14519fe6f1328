import { escapeStringsDeep } from '../../plan/visible.ts'
import type { DrillReport } from './report.ts'
import { buildMetricRows, formatObjectiveStatus, describeDrillResult, formatSeconds } from './content.ts'
import { escapeMarkup } from '../../views/markup.ts'
import type { Paint } from '../../views/layout.ts'

export function renderDrillSummary(given: DrillReport, paint: Paint): string {
  const report = escapeStringsDeep(given)
  const labelWidth = Math.max(...report.objectives.map(result => result.objective.length), 14)
  const objectives = report.objectives.map(result => {
    const line = `  ${result.objective.padEnd(labelWidth)}  ${formatObjectiveStatus(result.met).padEnd(8)}  ${formatSeconds(result.seconds)} of ${formatSeconds(result.targetSeconds)}`
    return result.met === true
      ? paint.green(line)
      : result.met === false
        ? paint.red(line)
        : paint.yellow(line)
  })
  const figures = buildMetricRows(report).map(
    ([name, value, words]) => `  ${name.padEnd(labelWidth)}  ${value.padEnd(14)}  ${words}`,
  )
  const findings = report.findings.map(finding => `  - ${finding}`)
  return [
    `${paint.bold(report.title)}: ${describeDrillResult(report)} (${report.mode})`,
    ...(objectives.length > 0 ? ['Objectives', ...objectives] : []),
    'Measured',
    ...figures,
    ...(findings.length > 0 ? ['Findings', ...findings] : []),
    '',
  ].join('\n')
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
    ...report.objectives.map(({ objective, seconds, targetSeconds, met }) => ({
      name: objective,
      seconds: seconds ?? 0,
      failure:
        met === false
          ? `${formatSeconds(seconds)}, and ${formatSeconds(targetSeconds)} were allowed`
          : undefined,
      skipped: met === null ? 'could not be told' : undefined,
    })),
  ]
  const body = cases.map(({ name, seconds, failure, skipped }) => {
    const inner =
      failure !== undefined
        ? `<failure message="${escapeXml(failure)}"/>`
        : skipped !== undefined
          ? `<skipped message="${escapeXml(skipped)}"/>`
          : ''
    return `  <testcase classname="${escapeXml(report.name)}" name="${escapeXml(name)}" time="${seconds}">${inner}</testcase>`
  })
  const failures = cases.filter(testCase => testCase.failure !== undefined).length
  const skipped = cases.filter(testCase => testCase.skipped !== undefined).length
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="${escapeXml(`drill ${report.name} (${report.mode})`)}" tests="${cases.length}" failures="${failures}" skipped="${skipped}" timestamp="${report.startedAt}">
${body.join('\n')}
</testsuite>
`
}

const csvColumns = [
  ...['id', 'name', 'mode', 'outcome', 'passed', 'started', 'ended', 'by'],
  ...['rto_pull_s', 'rto_push_s', 'rto_metadata_s', 'redundancy_s', 'rpo_images_s', 'rpo_metadata_s'],
  ...['lost', 'detection_s', 'decision_s', 'work_s', 'file_sha256', 'journal_sha256'],
] as const

/** Renders a header line and one data line. Unknown values are left empty. */
export function renderDrillCsv(report: DrillReport): string {
  const { figures } = report
  const rto = (service: string): number | null =>
    figures.services.find(entry => entry.service === service)?.rtoSeconds ?? null
  const rpo = (of: string): number | null => figures.losses.find(entry => entry.of === of)?.rpoSeconds ?? null
  const values = [
    ...[
      report.id,
      report.name,
      report.mode,
      report.outcome,
      report.passed,
      report.startedAt,
      report.endedAt,
      report.by,
    ],
    ...[rto('pull'), rto('push'), rto('metadata'), figures.redundancySeconds, rpo('images'), rpo('metadata')],
    ...[
      figures.losses.reduce((sum, entry) => sum + entry.lost.length, 0),
      figures.detectionSeconds,
      figures.decisionSeconds,
    ],
    ...[figures.workSeconds, report.file, report.journal],
  ]
  return `${csvColumns.join(',')}\n${values.map(formatCsvCell).join(',')}\n`
}

/**
 * Prefixes text that starts with =, +, -, @ or a tab with an apostrophe, so that spreadsheets do not run it as a
 * formula.
 */
function formatCsvCell(value: string | number | boolean | null): string {
  if (value === null) return ''
  const text = String(value)
  const safe = typeof value === 'string' && /^[=+\-@\t]/.test(text) ? `'${text}` : text
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

function escapeXml(text: string): string {
  return escapeMarkup(text.replaceAll(/[^\t\n\r\u0020-\uD7FF\uE000-\uFFFD]/g, ''))
}
