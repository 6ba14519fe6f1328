import { joinFirstNames } from '../plan/collections.ts'
import { arePlansEqual, comparePlans } from '../plan/difference.ts'
import { quote } from '../plan/quote.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { FACT_COMMANDS_HEADING, listFactCommandsWithTheirHosts } from './factCommands.ts'
import { type FindingEntry, summarizePreexistingFindings, listFindings } from './findings.ts'
import { formatPlanTitle, listPlanImpacts, summarizeChanges } from './impact.ts'
import { formatUtcTime } from './layout.ts'
import { renderChangeTable, renderEntryDetails } from './markdownEntries.ts'
import {
  escapeMarkdown,
  renderCodeBlock,
  renderCollapsible,
  renderInlineCode,
  renderOmittedCount,
} from './markdownText.ts'
import { renderMarkdownTable } from './markup.ts'
import { getPlanOutline } from './outline.ts'
import * as overview from './overview.ts'
import { describeDeferredHandlers } from './pendingHandlers.ts'
import { buildPlanPicture } from './picture.ts'
import { renderMermaid } from './pictureMermaid.ts'
import type { PlanReport } from './planReport.ts'
import { formatQuorumTableCell } from './quorumText.ts'
import { type Detail, listCommandsAndDiffs, listChangeDetails, ShellPrograms } from './stepDetails.ts'
import { describeWhenKnown, formatRuntimeValueName, listRuntimeValues } from './unknowns.ts'
import { mergeStepDetails } from './variants.ts'
import { compareSeverity } from './lists.ts'

export interface MarkdownOptions {
  /** How much to show: 'titles' is only the table of changes, 'changes' adds file diffs, and 'commands' adds every command. */
  readonly detail?: 'commands' | 'changes' | 'titles'
  readonly playbook: string
  /** File name of the saved plan, shown in the suggested commands. */
  readonly saved?: string
  /** Git commit from which the plan was made. Lets readers of a pull request see whether the comment is outdated. */
  readonly commit?: string
  /** Plan of the previous push, to compare against. */
  readonly previous?: Plan
  /** Steps that are also in the base branch's plan, and are therefore not caused by the pull request. */
  readonly drift?: readonly StepId[]
  /** Time at which the hosts of a live plan were read (RFC 3339, UTC). */
  readonly seenAt?: string
  /** True to omit the Mermaid diagram of the cluster, because the Git host cannot render it or the comment would be too long. */
  readonly withoutPicture?: boolean
  readonly link?: string
  /** Maximum number of entries per table or list. The rest are only counted. */
  readonly rows?: number
}

const severityEmojis = { error: '🔴', warning: '🟠', note: '🟡' } as const

/** Renders the plan for a pull request comment or a CI job summary. Equal input gives identical output. */
export function renderPlanMarkdown(rawReport: PlanReport, options: MarkdownOptions): string {
  const report = escapeReportForDisplay(rawReport)
  const { detail = 'changes', rows = Infinity } = options
  const showsAllDetails = detail === 'commands'
  const { changes, checks } = getPlanOutline(report)
  const programs = new ShellPrograms()
  const listDetails = (step: Step): readonly Detail[] =>
    showsAllDetails ? listCommandsAndDiffs(report, step, programs) : listChangeDetails(report, step, true)
  const entries = [...changes, ...checks].map(entry => ({
    entry,
    variants: detail === 'titles' ? [] : mergeStepDetails(report, entry.steps, listDetails, showsAllDetails),
  }))
  const findings = listFindings(report, showsAllDetails)
  const errors = findings.filter(({ severity }) => severity === 'error')
  const summary = summarizeChanges(report)
  // The summary says what the plan does, and the edit what was typed. They mostly agree, so only one opens the comment.
  const [opening, ...editAsContext] = [
    ...(summary === '' ? [] : [`**${escapeMarkdown(summary)}**`]),
    ...(report.edit === undefined ? [] : [escapeMarkdown(report.edit)]),
  ]
  const paragraphs = [
    [
      renderHeadline(report),
      ...(opening === undefined ? [] : [opening, '']),
      ...renderRefusal(errors, rows),
      ...renderImpacts(report, rows),
    ],
    renderChangeTable(entries.slice(0, changes.length), rows, !showsAllDetails),
    renderVerificationSteps(report, rows),
    changes.length === 0 || detail === 'titles' || options.withoutPicture ? [] : renderPicture(report),
    ...entries.map(detailed => renderEntryDetails(detailed, !showsAllDetails)),
    ...(detail === 'titles' ? [] : renderFactCommands(report)),
    renderFindings(findings.slice(errors.length), showsAllDetails, rows),
    ...describeDeferredHandlers(report).map(line => [escapeMarkdown(line)]),
    renderChangesSinceLastPush(report, options),
    renderPreexistingDriftSection(options),
    ...(showsAllDetails ? [renderQuorumTimeline(report), renderRuntimeValues(report)] : []),
    ...programs
      .list()
      .map(({ name, text }) => renderCollapsible(`Shell program ${name}`, renderCodeBlock('sh', text))),
    editAsContext,
    renderFooter(report, options),
  ]
  return `${paragraphs.flatMap(lines => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n')}\n`
}

/** Returns the most detailed Markdown that fits the size budget, or the shortest Markdown if none fits. */
export function renderMarkdownWithinBudget(
  report: PlanReport,
  options: MarkdownOptions,
  budget: number,
  sizeOf: (text: string) => number = text => text.length,
): string {
  const attempts: readonly Partial<MarkdownOptions>[] = [
    ...(options.detail === 'commands' ? [{}] : []),
    { detail: 'changes' },
    { detail: 'changes', withoutPicture: true },
    ...[Infinity, 100, 40, 15, 5].map(rows => ({ detail: 'titles' as const, rows })),
  ]
  let text = ''
  for (const attempt of attempts) {
    text = renderPlanMarkdown(report, { ...options, ...attempt })
    if (sizeOf(text) <= budget) break
  }
  return text
}

function hasErrors({ findings }: PlanReport): boolean {
  return findings.some(({ finding }) => finding.severity === 'error')
}

function getEmojiForWorstPlanSeverity(report: PlanReport): string {
  const severities = new Set(listPlanImpacts(report).map(({ severity }) => severity))
  if (hasErrors(report)) return '🔴'
  if (report.unseen) return '🟠'
  if (overview.listPendingSteps(report).length === 0) return '⚪'
  if (severities.has('error')) return '🔴'
  return severities.has('warning') ? '🟠' : '🟢'
}

function renderHeadline(report: PlanReport): string {
  return `### ${getEmojiForWorstPlanSeverity(report)} runbook plan · ${escapeMarkdown(formatPlanTitle(report))}`
}

function renderRefusal(errors: readonly FindingEntry[], maxRows: number): readonly string[] {
  if (errors.length === 0) return []
  return [...renderFindings(errors, false, maxRows), '', '**This plan cannot be applied.**', '']
}

function renderPicture(report: PlanReport): readonly string[] {
  const diagram = renderCodeBlock('mermaid', renderMermaid(buildPlanPicture(report)))
  return renderCollapsible('Picture', diagram)
}

function renderImpacts(report: PlanReport, maxRows: number): readonly string[] {
  const impact = listPlanImpacts(report)
  // If the list must be cut short, sort it by severity so that errors and warnings remain.
  const lines = impact.length <= maxRows ? impact : impact.toSorted(compareSeverity)
  return [
    ...lines.slice(0, maxRows).map(({ severity, label, text }) => {
      const emoji = severity === 'note' ? '' : `${severityEmojis[severity]} `
      const subject = severity === 'note' ? escapeMarkdown(label) : `**${escapeMarkdown(label)}**`
      return `- ${emoji}${subject}${text === '' ? '' : `: ${escapeMarkdown(text.replaceAll(' -> ', ' → '))}`}`
    }),
    ...renderOmittedCount(impact.length - maxRows),
  ]
}

function renderVerificationSteps(report: PlanReport, maxRows: number): readonly string[] {
  const checks = getPlanOutline(report).checks.map(({ title, hosts }) =>
    escapeMarkdown(`${title} (${hosts})`),
  )
  if (checks.length === 0) return []
  return [`Checks: ${checks.slice(0, maxRows).join('; ')}.`, ...renderOmittedCount(checks.length - maxRows)]
}

function renderFactCommands(report: PlanReport): readonly (readonly string[])[] {
  const paragraphs = listFactCommandsWithTheirHosts(report).flatMap(({ hosts, command }) => [
    [`_on ${escapeMarkdown(hosts)}:_`],
    renderCodeBlock('sh', `$ ${command}`),
  ])
  return paragraphs.length === 0 ? [] : [[`**${FACT_COMMANDS_HEADING}**`], ...paragraphs]
}

function renderFindings(
  findings: readonly FindingEntry[],
  showsAllDetails: boolean,
  maxRows: number,
): readonly string[] {
  return [
    ...findings.slice(0, maxRows).map(({ severity, code, message, where, help }) => {
      const advice = help === undefined || (severity === 'note' && !showsAllDetails) ? '' : `. Help: ${help}`
      return `- ${severityEmojis[severity]} ${severity} ${escapeMarkdown(`${code}: ${message}${where === '' ? '' : ` (${where})`}${advice}`)}`
    }),
    ...renderOmittedCount(findings.length - maxRows),
  ]
}

function renderFooter(report: PlanReport, options: MarkdownOptions): readonly string[] {
  const { playbook, saved, seenAt, commit, link, detail } = options
  const counts = [
    overview.describeOmittedStepCounts(report),
    detail === 'commands'
      ? overview.describeCriticalPathAndEstimateSource(report)
      : summarizePreexistingFindings(report),
  ]
  const hasChanges = overview.listPendingSteps(report).length > 0 && !report.unseen
  const allCommands =
    saved === undefined
      ? '`runbook plan` with `--commands`'
      : renderInlineCode(`runbook show ${quote(saved)} --commands`)
  const commandsHint = link === undefined ? `All commands: ${allCommands}.` : `[All commands](${link}).`
  const sentences = [
    ...counts.map(escapeMarkdown),
    `Plan \`${report.digest.slice(0, 12)}\`${commit === undefined ? '' : ` of commit ${commit.slice(0, 12)}`} for ${escapeMarkdown(playbook)},`,
    `${escapeMarkdown(overview.describePlanSource(report))}${seenAt === undefined ? '' : ` on ${formatUtcTime(seenAt)}`}.`,
    detail === 'titles' ? 'Changes to files and commands are left out to fit.' : '',
    detail === 'commands' || !hasChanges ? '' : commandsHint,
    // `apply` refuses a plan with errors, and an offline plan, which only assumes the hosts' state.
    saved === undefined || !hasChanges || hasErrors(report) || report.level === 'offline'
      ? ''
      : `Apply with ${renderInlineCode(`runbook apply ${quote(saved)}`)}.`,
  ]
  return [sentences.filter(sentence => sentence !== '').join(' ')]
}

function renderQuorumTimeline(report: PlanReport): readonly string[] {
  const rows = overview.buildQuorumTimeline(report)
  const columns = overview.listTimelineColumns(rows)
  if (rows.length <= 1) return []
  return [
    '#### Quorum timeline',
    ...renderMarkdownTable(
      ['after step', ...columns.map(({ heading }) => escapeMarkdown(heading))],
      rows.map(row => [
        row.label === 'now' ? 'now' : `\`${row.label}\``,
        ...columns.map(({ name }) => formatQuorumTableCell(row.low[name], row.after[name])),
      ]),
    ),
    '',
    'Each cell shows members up/total, and (how many more may fail). "low" is the number up during the step.',
  ]
}

function renderChangesSinceLastPush(
  report: PlanReport,
  { previous, rows: maxRows = Infinity }: MarkdownOptions,
): readonly string[] {
  if (previous === undefined) return []
  const diff = comparePlans(previous, report.plan)
  const title = `#### Changed since last push (plan \`${diff.from.slice(0, 12)}\`)`
  if (arePlansEqual(diff)) return [title, 'Nothing: it is the same plan.']
  const listIds = (sign: string, ids: readonly string[], verb: string): string => {
    const quotedIds = ids.map(id => `\`${id}\``)
    return `${sign} ${ids.length === 0 ? 'nothing' : joinFirstNames(quotedIds, maxRows)} ${verb}`
  }
  const changed = diff.changed.map(change => change.step)
  return [
    title,
    `${listIds('+', diff.added, 'added')} · ${listIds('~', changed, 'changed')} · ${listIds('–', diff.removed, 'removed')}`,
    ...(diff.inputs.length === 0 ? [] : [`Other differences: ${diff.inputs.join(', ')}.`]),
  ]
}

function renderRuntimeValues(report: PlanReport): readonly string[] {
  const items = listRuntimeValues(report).map(
    value => `- \`${formatRuntimeValueName(value)}\` ${describeWhenKnown(report, value)}, \`${value.step}\``,
  )
  return items.length === 0 ? [] : renderCollapsible(`Values known only at run time (${items.length})`, items)
}

function renderPreexistingDriftSection(options: MarkdownOptions): readonly string[] {
  const { drift = [], rows: maxRows = Infinity } = options
  if (drift.length === 0) return []
  return renderCollapsible(`Drift not caused by this change (${drift.length})`, [
    ...drift.slice(0, maxRows).map(id => `- \`${id}\``),
    ...renderOmittedCount(drift.length - maxRows),
  ])
}
