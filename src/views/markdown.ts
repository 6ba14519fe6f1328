import type { Margin } from '../plan/quorum.ts'
import { isClean } from '../plan/rehearsed.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import { difference, isSame } from '../plan/difference.ts'
import { count, roughly } from './layout.ts'
import { hosts, wholeList } from './markdownHosts.ts'
import { details, text } from './markdownText.ts'
import { numbersOf, titleOfAll } from './alike.ts'
import { alikeRisks } from './alikeRisks.ts'
import * as overview from './overview.ts'
import { cell, share, spareWords } from './marginWords.ts'
import { renderMarkdownTable } from './markup.ts'
import { owedLines } from './owed.ts'
import { seenReport } from './seen.ts'
import { counts, type PlanReport } from './text.ts'
import { nameOf, unknownsOf, whenKnown } from './unknowns.ts'

/**
 * How much the Markdown plan is shortened. 0: complete. 1: unchanged hosts are only counted. 2: so are file diffs. 3:
 * so are commands. 4: only the header, risks and quorums remain.
 */
export type Degree = 0 | 1 | 2 | 3 | 4
export const degrees: readonly Degree[] = [0, 1, 2, 3, 4]

export interface MarkdownOptions {
  readonly degree: Degree
  /** Path of the playbook as given by the user. */
  readonly playbook: string
  /** File name of the saved plan, shown in the suggested `apply` command. */
  readonly saved?: string
  /** Commit that the plan was made from. Shown because the comment remains if a later push produces no plan. */
  readonly commit?: string
  /** Plan of the previous push, to compare against. */
  readonly previous?: Plan
  /** Steps that the base branch's plan also contains, and that this change therefore did not cause. */
  readonly drift?: readonly StepId[]
  /** Age of the host data, already formatted by the caller so that rendering needs no clock. */
  readonly age?: string
  /** URL of the complete plan. */
  readonly link?: string
  /** Maximum number of entries per table or list. The rest are only counted. */
  readonly rows?: number
}

const degreeWords = [
  '',
  'hosts that stay as they are are only counted',
  'file diffs are only counted',
  'commands are only counted',
  'only the head, risks and quorums are shown',
]

/** Renders the plan for a pull request comment or a CI job summary. Equal input gives identical output. */
export function planMarkdown(rawReport: PlanReport, options: MarkdownOptions): string {
  const report = seenReport(rawReport)
  const { degree } = options
  return [
    ...head(report, options),
    ...rehearsal(report, options),
    ...findings(report, options),
    ...risks(report, options),
    ...timeline(report, options),
    ...sinceLast(report, options),
    ...driftLines(options),
    ...(degree === 4 ? [] : hosts(report, degree)),
    ...(degree === 4 ? [] : later(report, options)),
    ...owedLines(report).flatMap(line => ['', text(line)]),
    ...(degree < 3 ? wholeList(report) : []),
    ...(degree === 0
      ? []
      : [
          '',
          `_Level ${degree} of 4: ${degreeWords[degree] ?? ''}.${options.link === undefined ? ' All of it is in the job summary and in the saved plan.' : ` [All of it](${options.link}).`}_`,
        ]),
  ]
    .join('\n')
    .concat('\n')
}

/**
 * Returns the most detailed rendering that fits the budget, or the shortest rendering if none fits.
 * @param sizeOf measures the text; defaults to the number of characters
 */
export function fitted(
  report: PlanReport,
  options: Omit<MarkdownOptions, 'degree'>,
  budget: number,
  sizeOf: (text: string) => number = text => text.length,
): string {
  let text = ''
  for (const degree of degrees) {
    text = planMarkdown(report, { ...options, degree })
    if (sizeOf(text) <= budget) return text
  }
  for (const rows of [100, 40, 15, 5]) {
    text = planMarkdown(report, { ...options, degree: 4, rows })
    if (sizeOf(text) <= budget) return text
  }
  return text
}

export function mark(report: PlanReport): string {
  const { run, depend } = counts(report.outlooks)
  if (report.findings.some(({ finding }) => finding.severity === 'error')) return '🔴'
  if (report.rehearsed !== undefined && !isClean(report.rehearsed)) return '🔴'
  if (run + depend === 0) return '⚪'
  const worst = overview.riskRows(report)[0]?.severity
  return worst === 'error' ? '🔴' : worst === 'warning' ? '🟠' : '🟢'
}

function head(report: PlanReport, { playbook, saved, age, commit }: MarkdownOptions): readonly string[] {
  const { run, depend } = counts(report.outlooks)
  const name = playbook.split('/').at(-1) ?? playbook
  const level = `${overview.levelWords(report)}${age === undefined ? '' : `, ${age} old`}`
  const identity = `Plan \`${report.digest.slice(0, 12)}\`${commit === undefined ? '' : ` of commit ${commit.slice(0, 12)}`}${saved === undefined ? '' : ` · apply with \`runbook apply ${saved}\``} · refused when anything has moved`
  if (run + depend === 0)
    return [
      `### ${mark(report)} runbook plan · ${text(name)} · ${text(report.plan.name)} · ${overview.idleWords(report)}`,
      `${text(overview.restWords(report).replace(/^all/, 'All'))} · ${text(level)}`,
      identity,
    ]
  const { create, update, delete: remove } = overview.actions(report)
  const { p50Seconds, p90Seconds } = overview.estimateOf(report)
  const lowest = overview.lowestMargin(report)
  const irreversible = overview.pointsOfNoReturn(report)
  const opaque = overview.opaqueCount(report)
  return [
    `### ${mark(report)} runbook plan · ${text(name)} · ${text(report.plan.name)} · ${create} add, ${update} change, ${remove} remove`,
    [
      overview.movingWords(report),
      count(overview.stepsByHost(report).size, 'host'),
      `~${roughly(p50Seconds)} (p90 ${roughly(p90Seconds)})${overview.learntWords(report)}`,
      lowest === undefined
        ? 'no quorum is brought nearer to loss'
        : `lowest margin **${text(lowest.name)} ${share(lowest.margin)}, ${spareWords(lowest.margin)}**`,
      irreversible.length === 0
        ? 'no point of no return'
        : `${count(irreversible.length, 'point')} of no return (first: step ${overview.numberOf(report, irreversible[0] as Step)})`,
      `${opaque} opaque`,
      text(level),
    ].join(' · '),
    identity,
  ]
}

/** Returns no lines for a clean rehearsal, because the header already reports that. */
function rehearsal({ rehearsed }: PlanReport, { rows: maxRows = 20 }: MarkdownOptions): readonly string[] {
  if (rehearsed === undefined || isClean(rehearsed)) return []
  const problems = [...rehearsed.stuck, ...rehearsed.diverged, ...rehearsed.wrong]
  return [
    '',
    `#### 🔴 Did not pass its rehearsal (${problems.length})`,
    ...problems.slice(0, maxRows).map(line => `- ${text(line)}`),
    ...more(problems.length - maxRows),
  ]
}

const signs = { error: '🔴', warning: '🟠', note: '🟡' } as const

function findings(report: PlanReport, { rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  if (report.findings.length === 0) return []
  return [
    '',
    `#### Findings (${report.findings.length})`,
    '| | code | what | where | help |',
    '|---|---|---|---|---|',
    ...worst(report.findings, maxRows).map(
      ({ finding, place }) =>
        `| ${signs[finding.severity]} | ${finding.code} | ${text(finding.message)} | ${text([finding.host, place].filter(part => part !== undefined).join(', '))} | ${text(finding.help ?? '')} |`,
    ),
    ...more(report.findings.length - maxRows),
  ]
}

function risks(report: PlanReport, { rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  const rows = alikeRisks(report)
  if (rows.length === 0) return []
  return [
    '',
    `#### Risks (${overview.riskRows(report).length})`,
    '| | step | why | guard |',
    '|---|---|---|---|',
    ...rows.slice(0, maxRows).map(({ severity, steps, why, guard }) => {
      const [only] = steps
      const name = steps.length === 1 && only ? `\`${only.id}\`` : text(titleOfAll(steps))
      return `| ${signs[severity]} | ${numbersOf(report, steps)} ${name} | ${text(why)} | ${text(guard)} |`
    }),
    ...more(rows.slice(maxRows).flatMap(({ steps }) => steps).length),
  ]
}

function timeline(report: PlanReport, { rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  const rows = overview.timelineRows(report)
  const names = report.plan.quorums.map(quorum => quorum.name)
  if (rows.length === 0) return []
  return [
    '',
    '#### Quorum timeline',
    ...renderMarkdownTable(
      ['after step', ...names.map(text)],
      rows
        .slice(0, maxRows)
        .map(row => [
          row.label === 'now' ? 'now' : `\`${row.label}\``,
          ...names.map(name => bold(row.after[name], cell(row.low[name], row.after[name]))),
        ]),
    ),
    ...more(rows.length - maxRows),
    '',
    'Members up / members (how many more can be lost; "low": while the step runs).',
  ]
}

/** Keeps the original order if all findings fit. Otherwise prefers errors, then warnings. */
function worst(findings: PlanReport['findings'], maxRows: number): PlanReport['findings'] {
  if (findings.length <= maxRows) return findings
  const rank = { error: 0, warning: 1, note: 2 }
  return [...findings].sort((a, b) => rank[a.finding.severity] - rank[b.finding.severity]).slice(0, maxRows)
}

function more(omitted: number): readonly string[] {
  return omitted > 0 ? ['', `... and ${omitted} more.`] : []
}

function bold(margin: Margin | undefined, shown: string): string {
  return margin !== undefined && margin.members > 1 && margin.spare <= 0 ? `**${shown}**` : shown
}

function sinceLast(
  report: PlanReport,
  { previous, rows: maxRows = Infinity }: MarkdownOptions,
): readonly string[] {
  if (previous === undefined) return []
  const diff = difference(previous, report.plan)
  const title = `#### Changed since last push (plan \`${diff.from.slice(0, 12)}\`)`
  if (isSame(diff)) return ['', title, 'Nothing: it is the same plan.']
  const line = (sign: string, ids: readonly string[], word: string): string =>
    ids.length === 0
      ? `${sign} nothing ${word}`
      : `${sign} ${ids
          .slice(0, maxRows)
          .map(id => `\`${id}\``)
          .join(', ')}${ids.length > maxRows ? ` and ${ids.length - maxRows} more` : ''} ${word}`
  return [
    '',
    title,
    [
      line('+', diff.added, 'added'),
      line(
        '~',
        diff.changed.map(change => change.step),
        'changed',
      ),
      line('–', diff.removed, 'removed'),
    ].join(' · '),
    ...(diff.inputs.length === 0 ? [] : [`Beside the steps: ${diff.inputs.join(', ')}.`]),
  ]
}

/** Lists the values that are only known at run time, in a collapsed block. */
function later(report: PlanReport, { rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  const unknowns = unknownsOf(report)
  if (unknowns.length === 0) return []
  return details(`Known only later (${unknowns.length})`, [
    ...unknowns
      .slice(0, maxRows)
      .map(unknown => `- \`${nameOf(unknown)}\` ${whenKnown(report, unknown)}, \`${unknown.step}\``),
    ...more(unknowns.length - maxRows),
  ])
}

function driftLines({ drift, rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  if (drift === undefined || drift.length === 0) return []
  return [
    '',
    ...details(`Drift not caused by this change (${drift.length})`, [
      ...drift.slice(0, maxRows).map(id => `- \`${id}\``),
      ...more(drift.length - maxRows),
    ]),
  ]
}
