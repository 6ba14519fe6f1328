import type { ProductHealth, StatusRow } from '../catalog/product.ts'
import { canonical } from '../plan/canonical.ts'
import type { Finding } from '../plan/finding.ts'
import type { Margin } from '../plan/quorum.ts'
import { visibleInside, visibleJson } from '../plan/visible.ts'
import { count, cut, noPaint, ofHost, type Paint, table, wrap } from './layout.ts'
import { share, spareWords } from './marginWords.ts'

/** What is there now. */
export interface StatusReport {
  readonly name: string
  /** When it was looked at, RFC 3339 in UTC. */
  readonly at: string
  /** Products as a whole, in order of need. */
  readonly health: readonly ProductHealth[]
  readonly rows: readonly StatusRow[]
  readonly quorums: { readonly [name: string]: Margin }
  /** Steps of the playbook that do not hold. 'depend': some of it could not be seen. */
  readonly drift: readonly {
    readonly step: string
    readonly title: string
    readonly will: 'run' | 'depend'
  }[]
  /** What rules say of what was seen; the playbook's own mistakes are for `validate`. */
  readonly findings: readonly Pick<Finding, 'code' | 'severity' | 'message' | 'help' | 'host'>[]
  /** Hosts that could not be asked, with the reason. */
  readonly unreachable: { readonly [host: string]: string }
  /** Names of the recipes of `recover` that the hosts point to. */
  readonly recipes?: readonly string[]
  /** Drills of this playbook that were not carried out for real within their cadence. */
  readonly overdue?: readonly OverdueDrill[]
  /** The run that holds the hosts. `interrupted`: its process is gone, and it has not ended. */
  readonly run?: {
    readonly id: string
    readonly interrupted: boolean
    readonly by: string
    readonly since: string
  }
  /** What to type, most urgent first; empty when nothing is to be done. */
  readonly next: readonly string[]
}

export interface OverdueDrill {
  readonly drill: string
  readonly file: string
  readonly everyDays: number
  /** Since the last one; absent: never. */
  readonly days?: number
}

/** One word for all of it. 'lost': a majority is gone for sure. */
export type Overall = StatusRow['state'] | 'lost'

const MOST_SHOWN = 20

/** The worst word of all products, rows, groups and findings: 'ok' only when nothing is amiss or unknown. */
export function overall(report: Omit<StatusReport, 'next'>): Overall {
  const { health, rows, quorums, findings, unreachable } = report
  if (health.some(one => one.state === 'lost')) return 'lost'
  const states = [
    ...rows.map(row => row.state),
    ...health.map(one => (one.state === 'healthy' ? 'ok' : one.state)),
  ]
  const short = Object.values(quorums).some(margin => margin.up < margin.members)
  if (states.includes('unknown') || Object.keys(unreachable).length > 0) return 'unknown'
  if (states.length > 0 && states.every(state => state === 'absent')) return 'absent'
  const refused = findings.some(({ severity }) => severity === 'error')
  return short || refused || states.some(state => state !== 'ok') ? 'degraded' : 'ok'
}

/**
 * Who is silent, verdicts, the groups that need a majority, a table of what is there, what is not as declared, what to do. What is wrong
 * comes first: `--watch` has room for the first lines only. 80 columns.
 */
export function statusText(given: StatusReport, paint: Paint = noPaint): string {
  const report = visibleInside(given)
  const state = overall(report)
  return [
    `${paint.bold(report.name)}: ${stateColour(state, paint)(state)}`,
    ...runLines(report, paint),
    ...Object.entries(report.unreachable).flatMap(([host, reason], i) => [
      ...(i === 0 ? ['', paint.bold('Could not be asked')] : []),
      ...wrap(`  ${ofHost(host, reason)}`, paint.columns, '    '),
    ]),
    ...verdicts(report.health, paint),
    ...quorumLines(report.quorums, paint),
    ...rowLines(report.rows, paint),
    ...driftLines(report.drift, paint),
    ...findingLines(report.findings, paint),
    ...drillLines(report.overdue ?? [], paint),
    ...recipes(report.health, paint),
    ...(report.recipes ?? []).flatMap((name, i) => [
      ...(i === 0 ? ['', paint.bold('Recipe that fits')] : []),
      `  ${name}`,
    ]),
  ]
    .join('\n')
    .concat('\n')
}

/** One line that says how it is, for where nothing may be drawn. */
export function statusLine(given: StatusReport): string {
  const report = visibleInside(given)
  const verdicts = report.health.map(one => `${one.product} ${one.verdict.join(' and ')}`)
  const margins = Object.entries(report.quorums).map(([name, margin]) => `${name} ${share(margin)}`)
  const drift = report.drift.length === 0 ? [] : [count(report.drift.length, 'change') + ' to the playbook']
  return [`${report.at} ${report.name}: ${overall(report)}`, ...verdicts, ...margins, ...drift].join('; ')
}

/** The same as one canonical JSON document and a newline. */
export function statusDocument(report: StatusReport): string {
  return `${visibleJson(canonical({ format: 'runbook.status/1', state: overall(report), ...report }))}\n`
}

function runLines({ run }: StatusReport, paint: Paint): readonly string[] {
  if (run === undefined) return []
  const text = run.interrupted
    ? `Run ${run.id} (${run.by}, ${run.since}) broke off and still holds the hosts. Resume it, or give it up with \`runbook abandon ${run.id}\`.`
    : `Run ${run.id} (${run.by}, ${run.since}) is at work, so what follows may be its doing.`
  return ['', ...wrap(text, paint.columns, '')]
}

function stateColour(state: Overall | ProductHealth['state'], paint: Paint): (text: string) => string {
  if (state === 'ok' || state === 'healthy') return paint.green
  if (state === 'absent') return paint.dim
  return state === 'degraded' ? paint.yellow : paint.red
}

function verdicts(health: readonly ProductHealth[], paint: Paint): readonly string[] {
  if (health.length === 0) return []
  const lines = table([
    ['PRODUCT', 'VERDICT', 'VERSION', 'ALLOWED NOW'],
    ...health.map(({ product, verdict, versions, wanted, allows }) => [
      product,
      verdict.join(', '),
      versionWords(versions, wanted),
      allows?.join(', ') ?? '',
    ]),
  ])
  const indent = ' '.repeat((lines[0] ?? '').indexOf('ALLOWED'))
  return [
    '',
    ...lines.flatMap((line, i) => {
      const one = health[i - 1]
      if (one === undefined) return [paint.dim(line)]
      const word = one.verdict.join(', ')
      return wrap(line, paint.columns, indent).map((part, j) =>
        j === 0 ? part.replace(word, stateColour(one.state, paint)(word)) : part,
      )
    }),
  ]
}

function versionWords(versions: readonly string[], wanted: string): string {
  if (versions.length === 0) return `wants ${wanted}`
  const mixed = versions.length > 1 ? ' (mixed)' : ''
  const isWanted = versions.every(version => version === wanted || version.startsWith(`${wanted}.`))
  return `${versions.join(', ')}${mixed}${isWanted ? '' : `, wants ${wanted}`}`
}

function rowLines(all: readonly StatusRow[], paint: Paint): readonly string[] {
  const rows = [...all.filter(row => row.state !== 'ok'), ...all.filter(row => row.state === 'ok')]
  const colour = { ok: paint.green, degraded: paint.yellow, absent: paint.dim, unknown: paint.red }
  const heads = table([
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
      const whole = wrap(`${line.padEnd(indent)}${row.detail}`, paint.columns, hang)
      return whole.map((one, j) => (j === 0 ? one.replace(row.state, colour[row.state](row.state)) : one))
    }),
  ]
}

function quorumLines(quorums: StatusReport['quorums'], paint: Paint): readonly string[] {
  const lines = Object.entries(quorums).map(([name, margin]) => [
    '',
    name,
    `${share(margin)} up`,
    spareWords(margin),
  ])
  return lines.length === 0 ? [] : ['', paint.bold('Quorums'), ...table(lines)]
}

function driftLines(drift: StatusReport['drift'], paint: Paint): readonly string[] {
  if (drift.length === 0) return ['', `${paint.bold('Drift')}: none, all is as the playbook says`]
  const sure = drift.filter(one => one.will === 'run').length
  const parts = [
    count(sure, 'change'),
    ...(sure < drift.length ? [`${drift.length - sure} that could not be seen`] : []),
  ]
  return [
    '',
    `${paint.bold('Drift')}: ${parts.join(', ')}`,
    ...drift
      .slice(0, MOST_SHOWN)
      .map(({ step, title, will }) =>
        cut(`  ${will === 'run' ? '+' : '?'} ${title}  [${step}]`, paint.columns),
      ),
    ...(drift.length > MOST_SHOWN ? [`  ... and ${drift.length - MOST_SHOWN} more`] : []),
  ]
}

function findingLines(findings: StatusReport['findings'], paint: Paint): readonly string[] {
  if (findings.length === 0) return []
  const colour = { error: paint.red, warning: paint.yellow, note: paint.cyan }
  return [
    '',
    paint.bold(`Findings (${findings.length})`),
    ...findings.flatMap(one => [
      ...wrap(`  ${one.severity} ${one.code}: ${one.message}`, paint.columns, '    ').map((line, i) =>
        i === 0 ? line.replace(one.severity, colour[one.severity](one.severity)) : line,
      ),
      ...(one.help === undefined ? [] : wrap(`    = help: ${one.help}`, paint.columns, '      ')),
    ]),
  ]
}

function drillLines(drills: readonly OverdueDrill[], paint: Paint): readonly string[] {
  if (drills.length === 0) return []
  return [
    '',
    paint.bold(`Drills overdue (${drills.length})`),
    ...drills
      .slice(0, MOST_SHOWN)
      .map(({ drill, everyDays, days }) =>
        cut(
          `  ${drill}: ${days === undefined ? 'never' : `${days} days ago`}, every ${everyDays} days`,
          paint.columns,
        ),
      ),
    ...(drills.length > MOST_SHOWN ? [`  ... and ${drills.length - MOST_SHOWN} more`] : []),
  ]
}

function recipes(health: readonly ProductHealth[], paint: Paint): readonly string[] {
  return health.flatMap(({ product, recipe }) =>
    recipe === undefined
      ? []
      : ['', paint.bold(`What to do about ${product}`), ...wrap(`  ${recipe}`, paint.columns, '  ')],
  )
}
