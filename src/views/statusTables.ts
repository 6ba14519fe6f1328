/** The tables of `runbook status --verbose`. */
import type { ProductHealth, StatusRow } from '../compile/product.ts'
import { pluralize, truncate, prefixWithHost, type Style, alignColumns, wrapText } from './layout.ts'
import { limitLines } from './lists.ts'
import { formatQuorumRow } from './quorumText.ts'
import type { OverdueDrill, StatusReport } from './status.ts'

export function renderStatusTables(report: StatusReport, style: Style): readonly string[] {
  const unreachableLines = Object.entries(report.unreachable).flatMap(([host, reason]) =>
    wrapText(`  ${prefixWithHost(host, reason)}`, style.columns, '    '),
  )
  const rows = report.rows.filter(
    ({ state, host = '' }) => state !== 'unknown' || !Object.hasOwn(report.unreachable, host),
  )
  return [
    ...renderSection('Unreachable', unreachableLines, style),
    ...renderProductHealth(report.health, style),
    ...renderSection('Quorums', alignColumns(Object.entries(report.quorums).map(formatQuorumRow)), style),
    ...renderStatusRows(rows, style),
    ...renderDriftFromPlaybook(report.drift, style),
    ...renderFindings('Findings', report.findings, style),
    ...renderFindings('Errors that block the repair', report.refusals ?? [], style),
    ...renderOverdueDrills(report.overdue ?? [], style),
  ]
}

function renderSection(title: string, lines: readonly string[], style: Style): readonly string[] {
  return lines.length === 0 ? [] : ['', style.bold(title), ...lines]
}

function getStateColour(state: StatusRow['state'] | ProductHealth['state'], style: Style): Style['red'] {
  if (state === 'ok' || state === 'healthy') return style.green
  if (state === 'absent') return style.dim
  return state === 'degraded' ? style.yellow : style.red
}

function renderProductHealth(health: readonly ProductHealth[], style: Style): readonly string[] {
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
      if (product === undefined) return [style.dim(line)]
      const word = product.verdict.join(', ')
      return wrapText(line, style.columns, indent).map((part, j) =>
        j === 0 ? part.replace(word, getStateColour(product.state, style)(word)) : part,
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

function renderStatusRows(unsortedRows: readonly StatusRow[], style: Style): readonly string[] {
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
      if (row === undefined) return [style.dim(line)]
      const whole = wrapText(`${line.padEnd(indent)}${row.detail}`, style.columns, hang)
      const colouredState = getStateColour(row.state, style)(row.state)
      return whole.map((part, j) => (j === 0 ? part.replace(row.state, colouredState) : part))
    }),
  ]
}

function renderDriftFromPlaybook(drift: StatusReport['drift'], style: Style): readonly string[] {
  if (drift.length === 0) return ['', `${style.bold('Drift')}: none, the hosts match the playbook`]
  const certainCount = drift.filter(step => step.will === 'run').length
  const uncertainNote =
    certainCount < drift.length ? `, ${drift.length - certainCount} that could not be checked` : ''
  const lines = drift.map(({ step, title, will }) =>
    truncate(`  ${will === 'run' ? '+' : '?'} ${title}  [${step}]`, style.columns),
  )
  return [
    '',
    `${style.bold('Drift')}: ${pluralize(certainCount, 'change')}${uncertainNote}`,
    ...limitLines(lines),
  ]
}

function renderFindings(title: string, findings: StatusReport['findings'], style: Style): readonly string[] {
  const colours = { error: style.red, warning: style.yellow, note: style.cyan }
  const lines = findings.flatMap(({ severity, code, message, help }) => {
    const text = `  ${severity} ${code}: ${message}`
    const [firstLine = '', ...moreLines] = wrapText(text, style.columns, '    ')
    const helpLines = help === undefined ? [] : wrapText(`    = help: ${help}`, style.columns, '      ')
    return [firstLine.replace(severity, colours[severity](severity)), ...moreLines, ...helpLines]
  })
  return renderSection(`${title} (${findings.length})`, lines, style)
}

function renderOverdueDrills(drills: readonly OverdueDrill[], style: Style): readonly string[] {
  const lines = drills.map(({ drill, everyDays, days }) => {
    const lastRun = days === undefined ? 'never' : `${days} days ago`
    return truncate(`  ${drill}: ${lastRun}, every ${everyDays} days`, style.columns)
  })
  return renderSection(`Drills overdue (${drills.length})`, limitLines(lines), style)
}
