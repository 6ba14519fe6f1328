/** The tables of `runbook status --verbose`. */
import type { ProductHealth, StatusRow } from '../compile/product.ts'
import { pluralize, truncate, prefixWithHost, type Paint, alignColumns, wrapText } from './layout.ts'
import { limitLines } from './lists.ts'
import { formatQuorumRow } from './quorumText.ts'
import type { OverdueDrill, StatusReport } from './status.ts'

export function renderStatusTables(report: StatusReport, paint: Paint): readonly string[] {
  const unreachableLines = Object.entries(report.unreachable).flatMap(([host, reason]) =>
    wrapText(`  ${prefixWithHost(host, reason)}`, paint.columns, '    '),
  )
  const rows = report.rows.filter(
    ({ state, host = '' }) => state !== 'unknown' || !Object.hasOwn(report.unreachable, host),
  )
  return [
    ...renderSection('Could not be asked', unreachableLines, paint),
    ...renderProductHealth(report.health, paint),
    ...renderSection('Quorums', alignColumns(Object.entries(report.quorums).map(formatQuorumRow)), paint),
    ...renderStatusRows(rows, paint),
    ...renderDriftFromPlaybook(report.drift, paint),
    ...renderFindings('Findings', report.findings, paint),
    ...renderFindings('Errors that refuse the repair', report.refusals ?? [], paint),
    ...renderOverdueDrills(report.overdue ?? [], paint),
  ]
}

function renderSection(title: string, lines: readonly string[], paint: Paint): readonly string[] {
  return lines.length === 0 ? [] : ['', paint.bold(title), ...lines]
}

function getStateColour(state: StatusRow['state'] | ProductHealth['state'], paint: Paint): Paint['red'] {
  if (state === 'ok' || state === 'healthy') return paint.green
  if (state === 'absent') return paint.dim
  return state === 'degraded' ? paint.yellow : paint.red
}

function renderProductHealth(health: readonly ProductHealth[], paint: Paint): readonly string[] {
  if (health.length === 0) return []
  const lines = alignColumns([
    ['PRODUCT', 'VERDICT', 'VERSION', 'ALLOWED NOW'],
    ...health.map(({ product, verdict, versions, wanted: desired, allows }) => [
      product,
      verdict.join(', '),
      formatRunningVersusDesiredVersion(versions, desired),
      allows?.join(', ') ?? '',
    ]),
  ])
  const indent = ' '.repeat((lines[0] ?? '').indexOf('ALLOWED'))
  return [
    '',
    ...lines.flatMap((line, i) => {
      const product = health[i - 1]
      if (product === undefined) return [paint.dim(line)]
      const word = product.verdict.join(', ')
      return wrapText(line, paint.columns, indent).map((part, j) =>
        j === 0 ? part.replace(word, getStateColour(product.state, paint)(word)) : part,
      )
    }),
  ]
}

function formatRunningVersusDesiredVersion(versions: readonly string[], desired: string): string {
  if (versions.length === 0) return desired && `wants ${desired}`
  const mixed = versions.length > 1 ? ' (mixed)' : ''
  const isDesired = versions.every(version => version === desired || version.startsWith(`${desired}.`))
  return `${versions.join(', ')}${mixed}${isDesired ? '' : `, wants ${desired}`}`
}

function renderStatusRows(unsortedRows: readonly StatusRow[], paint: Paint): readonly string[] {
  const rows = [
    ...unsortedRows.filter(row => row.state !== 'ok'),
    ...unsortedRows.filter(row => row.state === 'ok'),
  ]
  const heads = alignColumns([
    ['STATE', 'ITEM', 'HOST', 'DETAIL'],
    ...rows.map(row => [row.state, row.item, row.host ?? '', '']),
  ])
  const indent = Math.max(...heads.map(line => line.indexOf('DETAIL')))
  const hang = ' '.repeat(indent)
  return [
    '',
    ...heads.flatMap((line, i) => {
      const row = rows[i - 1]
      if (row === undefined) return [paint.dim(line)]
      const whole = wrapText(`${line.padEnd(indent)}${row.detail}`, paint.columns, hang)
      const colouredState = getStateColour(row.state, paint)(row.state)
      return whole.map((part, j) => (j === 0 ? part.replace(row.state, colouredState) : part))
    }),
  ]
}

function renderDriftFromPlaybook(drift: StatusReport['drift'], paint: Paint): readonly string[] {
  if (drift.length === 0) return ['', `${paint.bold('Drift')}: none, the hosts match the playbook`]
  const certainCount = drift.filter(step => step.will === 'run').length
  const uncertainNote =
    certainCount < drift.length ? `, ${drift.length - certainCount} that could not be checked` : ''
  const lines = drift.map(({ step, title, will }) =>
    truncate(`  ${will === 'run' ? '+' : '?'} ${title}  [${step}]`, paint.columns),
  )
  return [
    '',
    `${paint.bold('Drift')}: ${pluralize(certainCount, 'change')}${uncertainNote}`,
    ...limitLines(lines),
  ]
}

function renderFindings(title: string, findings: StatusReport['findings'], paint: Paint): readonly string[] {
  const colours = { error: paint.red, warning: paint.yellow, note: paint.cyan }
  const lines = findings.flatMap(({ severity, code, message, help }) => {
    const [firstLine = '', ...moreLines] = wrapText(
      `  ${severity} ${code}: ${message}`,
      paint.columns,
      '    ',
    )
    const helpLines = help === undefined ? [] : wrapText(`    = help: ${help}`, paint.columns, '      ')
    return [firstLine.replace(severity, colours[severity](severity)), ...moreLines, ...helpLines]
  })
  return renderSection(`${title} (${findings.length})`, lines, paint)
}

function renderOverdueDrills(drills: readonly OverdueDrill[], paint: Paint): readonly string[] {
  const lines = drills.map(({ drill, everyDays, days }) => {
    const lastRun = days === undefined ? 'never' : `${days} days ago`
    return truncate(`  ${drill}: ${lastRun}, every ${everyDays} days`, paint.columns)
  })
  return renderSection(`Drills overdue (${drills.length})`, limitLines(lines), paint)
}
