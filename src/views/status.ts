import type { ProductHealth, StatusRow } from '../compile/product.ts'
import type { StoredFinding } from '../plan/finding.ts'
import { canonicalJson } from '../plan/canonical.ts'
import type { Margin } from '../plan/quorum.ts'
import { escapeStringsDeep, escapeInvisibleInJson } from '../plan/visible.ts'
import { pluralize, truncate, noPaint, prefixWithHost, type Paint, alignColumns, wrapText } from './layout.ts'
import { limitLines } from './lists.ts'
import { formatMembersUp, formatQuorumRow } from './quorumText.ts'

export interface StatusReport {
  readonly name: string
  readonly at: string
  readonly health: readonly ProductHealth[]
  readonly rows: readonly StatusRow[]
  readonly quorums: { readonly [name: string]: Margin }
  /** Steps that `runbook apply` would run. `will` is 'depend' for a step that may turn out to be unnecessary. */
  readonly drift: readonly {
    readonly step: string
    readonly title: string
    readonly will: 'run' | 'depend'
  }[]
  /** Problems found on the hosts. Mistakes in the playbook itself are reported by `validate`. */
  readonly findings: readonly Pick<StoredFinding, 'code' | 'severity' | 'message' | 'help' | 'host'>[]
  /** Further errors with which repairs would be refused. They say nothing about the cluster's health. */
  readonly refusals?: StatusReport['findings']
  readonly unreachable: { readonly [host: string]: string }
  readonly recipes?: readonly string[]
  /** Disaster-recovery drills that have not run on real hosts within their required interval. */
  readonly overdue?: readonly OverdueDrill[]
  /** The run that has locked the hosts. `interrupted` is true if its process died before the run ended. */
  readonly run?: {
    readonly id: string
    readonly interrupted: boolean
    readonly by: string
    readonly since: string
    /** The run's state, such as 'resumable', and sentences that say why and what a person can do. */
    readonly state: string
    readonly advice: string
  }
  /** Suggested commands, most urgent first. Empty if nothing needs to be done. */
  readonly next: readonly string[]
}

export interface OverdueDrill {
  readonly drill: string
  readonly file: string
  readonly everyDays: number
  /** Days since the drill last ran. Undefined if it never ran. */
  readonly days?: number
}

/** State of the whole cluster. 'lost' means that a quorum has definitely lost its majority. */
export type OverallState = StatusRow['state'] | 'lost'

export function getOverallState(report: Omit<StatusReport, 'next'>): OverallState {
  const { health, rows, quorums, findings, unreachable } = report
  if (health.some(product => product.state === 'lost')) return 'lost'
  const states = [
    ...rows.map(row => row.state),
    ...health.map(product => (product.state === 'healthy' ? 'ok' : product.state)),
  ]
  const isMemberDown = Object.values(quorums).some(margin => margin.up < margin.members)
  if (states.includes('unknown') || Object.keys(unreachable).length > 0) return 'unknown'
  if (states.length > 0 && states.every(state => state === 'absent')) return 'absent'
  const hasErrorFinding = findings.some(({ severity }) => severity === 'error')
  return isMemberDown || hasErrorFinding || states.some(state => state !== 'ok') ? 'degraded' : 'ok'
}

/** Renders the status for the terminal. Problems come first, because `--watch` may only have room for the first lines. */
export function renderStatusText(rawReport: StatusReport, paint: Paint = noPaint): string {
  const report = escapeStringsDeep(rawReport)
  const state = getOverallState(report)
  const unreachableLines = Object.entries(report.unreachable).flatMap(([host, reason]) =>
    wrapText(`  ${prefixWithHost(host, reason)}`, paint.columns, '    '),
  )
  const recipeLines = (report.recipes ?? []).map(name => `  ${name}`)
  const headline = `${paint.bold(report.name)}: ${getStateColour(state, paint)(state)}`
  const isLost = state === 'lost'
  // After a loss the products' advice competes, and only that of the first lost one can be followed yet.
  const advised = isLost
    ? report.health.filter(product => product.state === 'lost').slice(0, 1)
    : report.health
  const rows = report.rows.filter(
    row =>
      !(row.state === 'ok'
        ? isLost
        : row.state === 'unknown' && Object.hasOwn(report.unreachable, row.host ?? '')),
  )
  const verdicts = report.health.map(({ product, verdict }) => `${product} ${verdict.join(', ')}`)
  return [
    headline,
    ...renderLockHolderNotice(report, paint),
    ...renderSection('Could not be asked', unreachableLines, paint),
    ...renderProductHealth(report.health, paint),
    ...renderSection('Quorums', alignColumns(Object.entries(report.quorums).map(formatQuorumRow)), paint),
    ...renderStatusRows(rows, paint),
    ...renderDriftFromPlaybook(report.drift, !isLost, paint),
    ...renderFindings('Findings', report.findings, paint),
    ...renderFindings('Errors that refuse the repair', report.refusals ?? [], paint),
    ...renderOverdueDrills(report.overdue ?? [], paint),
    ...renderRecoveryAdvice(advised, paint),
    ...renderSection('Recipe that fits', recipeLines, paint),
    // The first line has left the screen by now.
    ...(isLost ? ['', headline, ...wrapText(`  ${verdicts.join('; ')}`, paint.columns, '  ')] : []),
    '',
  ].join('\n')
}

function renderSection(title: string, lines: readonly string[], paint: Paint): readonly string[] {
  return lines.length === 0 ? [] : ['', paint.bold(title), ...lines]
}

/** Renders the status as a single line, for output that cannot be redrawn. */
export function renderStatusLine(rawReport: StatusReport): string {
  const report = escapeStringsDeep(rawReport)
  const verdicts = report.health.map(product => `${product.product} ${product.verdict.join(' and ')}`)
  const quorumCounts = Object.entries(report.quorums).map(
    ([name, margin]) => `${name} ${formatMembersUp(margin)}`,
  )
  const drift =
    report.drift.length === 0
      ? []
      : [pluralize(report.drift.length, 'change') + ' needed to match the playbook']
  const headline = `${report.at} ${report.name}: ${getOverallState(report)}`
  return [headline, ...verdicts, ...quorumCounts, ...drift].join('; ')
}

/** Renders the `next:` lines. If silent hosts leave nothing to type, says so. */
export function renderNextCommands({ next, unreachable }: StatusReport): string {
  const silent = Object.keys(unreachable).sort()
  return next.length === 0 && silent.length > 0
    ? `no command helps while ${silent.join(', ')} cannot be asked: replace the host in the playbook, put a new machine under its name, or bring it back. Then status names the next command\n`
    : next.map(command => `next: ${command}\n`).join('')
}

export function renderStatusJson(report: StatusReport): string {
  return `${escapeInvisibleInJson(canonicalJson({ format: 'runbook.status/1', state: getOverallState(report), ...report }))}\n`
}

function renderLockHolderNotice({ run }: StatusReport, paint: Paint): readonly string[] {
  if (run === undefined) return []
  const text = run.interrupted
    ? `Run ${run.id} (${run.by}, ${run.since}) was interrupted and still locks the hosts. ${run.advice}`
    : `Run ${run.id} (${run.by}, ${run.since}) is in progress and may be the cause of the problems below.`
  return ['', ...wrapText(text, paint.columns, '')]
}

function getStateColour(state: OverallState | ProductHealth['state'], paint: Paint): Paint['red'] {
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
  if (versions.length === 0) return `wants ${desired}`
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

function renderDriftFromPlaybook(
  drift: StatusReport['drift'],
  listsSteps: boolean,
  paint: Paint,
): readonly string[] {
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
    ...(listsSteps ? limitLines(lines) : []),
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

function renderRecoveryAdvice(health: readonly ProductHealth[], paint: Paint): readonly string[] {
  return health.flatMap(({ product, recipe }) =>
    recipe === undefined
      ? []
      : ['', paint.bold(`What to do about ${product}`), ...wrapText(`  ${recipe}`, paint.columns, '  ')],
  )
}
