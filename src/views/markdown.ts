import type { Margin } from '../plan/quorum.ts'
import { isRehearsalClean } from '../plan/rehearsed.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import { comparePlans, arePlansEqual } from '../plan/difference.ts'
import { pluralize, formatMinutes } from './layout.ts'
import { renderHostSections, renderOrderedStepList } from './markdownHosts.ts'
import { renderCollapsible, escapeMarkdown } from './markdownText.ts'
import { formatStepNumbers, formatGroupTitle } from './groupSteps.ts'
import { groupRiskRows } from './groupRisks.ts'
import * as overview from './overview.ts'
import { formatQuorumCell, formatMembersUp, describeSpareMembers } from './quorumText.ts'
import { renderMarkdownTable } from './markup.ts'
import { describeDeferredWork } from './owed.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { countForecasts, type PlanReport } from './text.ts'
import { formatRuntimeValueName, listRuntimeValues, describeWhenKnown } from './unknowns.ts'

/**
 * How much the Markdown plan is shortened. 0: complete. 1: unchanged hosts are only counted. 2: so are file diffs. 3:
 * so are commands. 4: only the header, risks and quorums remain.
 */
export type AbridgeLevel = 0 | 1 | 2 | 3 | 4
export const abridgeLevels: readonly AbridgeLevel[] = [0, 1, 2, 3, 4]

export interface MarkdownOptions {
  readonly degree: AbridgeLevel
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

const abridgeNotes = [
  '',
  'hosts that stay as they are are only counted',
  'file diffs are only counted',
  'commands are only counted',
  'only the head, risks and quorums are shown',
]

/** Renders the plan for a pull request comment or a CI job summary. Equal input gives identical output. */
export function renderPlanMarkdown(rawReport: PlanReport, options: MarkdownOptions): string {
  const report = escapeReportForDisplay(rawReport)
  const { degree } = options
  return [
    ...renderHeader(report, options),
    ...renderRehearsalFailures(report, options),
    ...renderFindings(report, options),
    ...renderRisks(report, options),
    ...renderQuorumTimeline(report, options),
    ...renderChangesSinceLastPush(report, options),
    ...renderDrift(options),
    ...(degree === 4 ? [] : renderHostSections(report, degree)),
    ...(degree === 4 ? [] : renderRuntimeValues(report, options)),
    ...describeDeferredWork(report).flatMap(line => ['', escapeMarkdown(line)]),
    ...(degree < 3 ? renderOrderedStepList(report) : []),
    ...(degree === 0
      ? []
      : [
          '',
          `_Level ${degree} of 4: ${abridgeNotes[degree] ?? ''}.${options.link === undefined ? ' All of it is in the job summary and in the saved plan.' : ` [All of it](${options.link}).`}_`,
        ]),
  ]
    .join('\n')
    .concat('\n')
}

/**
 * Returns the most detailed rendering that fits the budget, or the shortest rendering if none fits.
 * @param sizeOf measures the text; defaults to the number of characters
 */
export function renderMarkdownWithinBudget(
  report: PlanReport,
  options: Omit<MarkdownOptions, 'degree'>,
  budget: number,
  sizeOf: (text: string) => number = text => text.length,
): string {
  let text = ''
  for (const degree of abridgeLevels) {
    text = renderPlanMarkdown(report, { ...options, degree })
    if (sizeOf(text) <= budget) return text
  }
  for (const rows of [100, 40, 15, 5]) {
    text = renderPlanMarkdown(report, { ...options, degree: 4, rows })
    if (sizeOf(text) <= budget) return text
  }
  return text
}

export function getSeverityEmoji(report: PlanReport): string {
  const { run, depend } = countForecasts(report.outlooks)
  if (report.findings.some(({ finding }) => finding.severity === 'error')) return '🔴'
  if (report.rehearsed !== undefined && !isRehearsalClean(report.rehearsed)) return '🔴'
  if (run + depend === 0) return '⚪'
  const worst = overview.buildRiskRows(report)[0]?.severity
  return worst === 'error' ? '🔴' : worst === 'warning' ? '🟠' : '🟢'
}

function renderHeader(
  report: PlanReport,
  { playbook, saved, age, commit }: MarkdownOptions,
): readonly string[] {
  const { run, depend } = countForecasts(report.outlooks)
  const name = playbook.split('/').at(-1) ?? playbook
  const level = `${overview.describePlanSource(report)}${age === undefined ? '' : `, ${age} old`}`
  const identity = `Plan \`${report.digest.slice(0, 12)}\`${commit === undefined ? '' : ` of commit ${commit.slice(0, 12)}`}${saved === undefined ? '' : ` · apply with \`runbook apply ${saved}\``} · refused when anything has moved`
  if (run + depend === 0)
    return [
      `### ${getSeverityEmoji(report)} runbook plan · ${escapeMarkdown(name)} · ${escapeMarkdown(report.plan.name)} · ${overview.describeIdlePlan(report)}`,
      `${escapeMarkdown(overview.describeSatisfiedSteps(report).replace(/^all/, 'All'))} · ${escapeMarkdown(level)}`,
      identity,
    ]
  const { create, update, delete: remove } = overview.countActions(report)
  const { p50Seconds, p90Seconds } = overview.estimatePlanDuration(report)
  const lowest = overview.findLowestMargin(report)
  const irreversible = overview.listIrreversibleSteps(report)
  const opaque = overview.countOpaqueSteps(report)
  return [
    `### ${getSeverityEmoji(report)} runbook plan · ${escapeMarkdown(name)} · ${escapeMarkdown(report.plan.name)} · ${create} add, ${update} change, ${remove} remove`,
    [
      overview.describePendingCounts(report),
      pluralize(overview.groupPendingStepsByHost(report).size, 'host'),
      `~${formatMinutes(p50Seconds)} (p90 ${formatMinutes(p90Seconds)})${overview.describeEstimateHistory(report)}`,
      lowest === undefined
        ? 'no quorum is brought nearer to loss'
        : `lowest margin **${escapeMarkdown(lowest.name)} ${formatMembersUp(lowest.margin)}, ${describeSpareMembers(lowest.margin)}**`,
      irreversible.length === 0
        ? 'no point of no return'
        : `${pluralize(irreversible.length, 'point')} of no return (first: step ${overview.getStepNumber(report, irreversible[0] as Step)})`,
      `${opaque} opaque`,
      escapeMarkdown(level),
    ].join(' · '),
    identity,
  ]
}

/** Returns no lines for a clean rehearsal, because the header already reports that. */
function renderRehearsalFailures(
  { rehearsed }: PlanReport,
  { rows: maxRows = 20 }: MarkdownOptions,
): readonly string[] {
  if (rehearsed === undefined || isRehearsalClean(rehearsed)) return []
  const problems = [...rehearsed.stuck, ...rehearsed.diverged, ...rehearsed.wrong]
  return [
    '',
    `#### 🔴 Did not pass its rehearsal (${problems.length})`,
    ...problems.slice(0, maxRows).map(line => `- ${escapeMarkdown(line)}`),
    ...renderOmittedCount(problems.length - maxRows),
  ]
}

const severityEmojis = { error: '🔴', warning: '🟠', note: '🟡' } as const

function renderFindings(
  report: PlanReport,
  { rows: maxRows = Infinity }: MarkdownOptions,
): readonly string[] {
  if (report.findings.length === 0) return []
  return [
    '',
    `#### Findings (${report.findings.length})`,
    '| | code | what | where | help |',
    '|---|---|---|---|---|',
    ...keepMostSevere(report.findings, maxRows).map(
      ({ finding, place }) =>
        `| ${severityEmojis[finding.severity]} | ${finding.code} | ${escapeMarkdown(finding.message)} | ${escapeMarkdown([finding.host, place].filter(part => part !== undefined).join(', '))} | ${escapeMarkdown(finding.help ?? '')} |`,
    ),
    ...renderOmittedCount(report.findings.length - maxRows),
  ]
}

function renderRisks(report: PlanReport, { rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  const rows = groupRiskRows(report)
  if (rows.length === 0) return []
  return [
    '',
    `#### Risks (${overview.buildRiskRows(report).length})`,
    '| | step | why | guard |',
    '|---|---|---|---|',
    ...rows.slice(0, maxRows).map(({ severity, steps, why, guard }) => {
      const [only] = steps
      const name = steps.length === 1 && only ? `\`${only.id}\`` : escapeMarkdown(formatGroupTitle(steps))
      return `| ${severityEmojis[severity]} | ${formatStepNumbers(report, steps)} ${name} | ${escapeMarkdown(why)} | ${escapeMarkdown(guard)} |`
    }),
    ...renderOmittedCount(rows.slice(maxRows).flatMap(({ steps }) => steps).length),
  ]
}

function renderQuorumTimeline(
  report: PlanReport,
  { rows: maxRows = Infinity }: MarkdownOptions,
): readonly string[] {
  const rows = overview.buildQuorumTimeline(report)
  const names = report.plan.quorums.map(quorum => quorum.name)
  if (rows.length === 0) return []
  return [
    '',
    '#### Quorum timeline',
    ...renderMarkdownTable(
      ['after step', ...names.map(escapeMarkdown)],
      rows
        .slice(0, maxRows)
        .map(row => [
          row.label === 'now' ? 'now' : `\`${row.label}\``,
          ...names.map(name =>
            boldIfNoSpare(row.after[name], formatQuorumCell(row.low[name], row.after[name])),
          ),
        ]),
    ),
    ...renderOmittedCount(rows.length - maxRows),
    '',
    'Members up / members (how many more can be lost; "low": while the step runs).',
  ]
}

/** Keeps the original order if all findings fit. Otherwise prefers errors, then warnings. */
function keepMostSevere(findings: PlanReport['findings'], maxRows: number): PlanReport['findings'] {
  if (findings.length <= maxRows) return findings
  const rank = { error: 0, warning: 1, note: 2 }
  return [...findings].sort((a, b) => rank[a.finding.severity] - rank[b.finding.severity]).slice(0, maxRows)
}

function renderOmittedCount(omitted: number): readonly string[] {
  return omitted > 0 ? ['', `... and ${omitted} more.`] : []
}

function boldIfNoSpare(margin: Margin | undefined, shown: string): string {
  return margin !== undefined && margin.members > 1 && margin.spare <= 0 ? `**${shown}**` : shown
}

function renderChangesSinceLastPush(
  report: PlanReport,
  { previous, rows: maxRows = Infinity }: MarkdownOptions,
): readonly string[] {
  if (previous === undefined) return []
  const diff = comparePlans(previous, report.plan)
  const title = `#### Changed since last push (plan \`${diff.from.slice(0, 12)}\`)`
  if (arePlansEqual(diff)) return ['', title, 'Nothing: it is the same plan.']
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
function renderRuntimeValues(
  report: PlanReport,
  { rows: maxRows = Infinity }: MarkdownOptions,
): readonly string[] {
  const unknowns = listRuntimeValues(report)
  if (unknowns.length === 0) return []
  return renderCollapsible(`Known only later (${unknowns.length})`, [
    ...unknowns
      .slice(0, maxRows)
      .map(
        unknown =>
          `- \`${formatRuntimeValueName(unknown)}\` ${describeWhenKnown(report, unknown)}, \`${unknown.step}\``,
      ),
    ...renderOmittedCount(unknowns.length - maxRows),
  ])
}

function renderDrift({ drift, rows: maxRows = Infinity }: MarkdownOptions): readonly string[] {
  if (drift === undefined || drift.length === 0) return []
  return [
    '',
    ...renderCollapsible(`Drift not caused by this change (${drift.length})`, [
      ...drift.slice(0, maxRows).map(id => `- \`${id}\``),
      ...renderOmittedCount(drift.length - maxRows),
    ]),
  ]
}
