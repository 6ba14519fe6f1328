import type { StepForecast } from '../plan/forecast.ts'
import type { Step } from '../plan/step.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { FACT_COMMANDS_HEADING, listFactCommandsWithTheirHosts } from './factCommands.ts'
import { summarizePreexistingFindings, type FindingEntry, foldFindings, listFindings } from './findings.ts'
import { formatPlanHeadline, formatPlanTitle, listPlanImpacts, summarizeChanges } from './impact.ts'
import { plainStyle, type Style, pluralize, wrapCommand, wrapText } from './layout.ts'
import { groupBy } from './lists.ts'
import { getPlanOutline, listChangesWithBulkActionsMerged } from './outline.ts'
import {
  countQueriedHosts,
  describeCriticalPathAndEstimateSource,
  describeOmittedStepCounts,
  describeOnlySelection,
  listPendingSteps,
} from './overview.ts'
import { describeDeferredHandlers } from './pendingHandlers.ts'
import type { PlanReport } from './planReport.ts'
import { renderQuorumTimeline } from './quorumTimeline.ts'
import { type Detail, listCommandsAndDiffs, listChangeDetails, ShellPrograms } from './stepDetails.ts'
import { renderEntries, renderShellPrograms } from './textEntries.ts'
import { renderRuntimeValues } from './unknowns.ts'

export interface TextOptions {
  readonly commands?: boolean
  /** True to collapse long lists of similar warnings or steps. The command must support `--verbose`, which shows them all. */
  readonly folds?: boolean
  /** A closing line that tells the user which flag prints the full commands. */
  readonly hint?: string
  /** True if the command exits after printing the plan. The footer can then say that nothing was changed. */
  readonly isDryRun?: boolean
}

/** Renders the plan for the terminal: its impact first, then a line for each change. */
export function renderPlanText(
  rawReport: PlanReport,
  style: Style = plainStyle,
  { commands = false, folds = false, hint = '', isDryRun = false }: TextOptions = {},
): string {
  const report = escapeReportForDisplay(rawReport)
  const { changes, checks } = getPlanOutline(report)
  const findings = folds ? foldFindings(listFindings(report, commands)) : listFindings(report, commands)
  const programs = new ShellPrograms()
  const listDetails = (step: Step): readonly Detail[] =>
    commands ? listCommandsAndDiffs(report, step, programs) : listChangeDetails(report, step, false)
  const layout = { report, style, listDetails, isExact: commands }
  const wrap = (text: string): readonly string[] => (text === '' ? [] : wrapText(text, style.columns, '  '))
  const problems = findings.filter(({ severity }) => severity !== 'note')
  const notes = findings.filter(({ severity }) => severity === 'note')
  const preexistingFindings = commands ? '' : summarizePreexistingFindings(report)
  const harmlessNote = isDryRun && report.level === 'live' ? ', nothing was changed' : ''
  const footer = [
    `${describeOmittedStepCounts(report)} ${preexistingFindings}`.trim(),
    commands ? describeCriticalPathAndEstimateSource(report) : '',
    formatPlanIdAndDataSource(report) + harmlessNote,
    commands || changes.length === 0 ? '' : hint,
  ]
  return joinParagraphs([
    renderPlanHeadlineAndImpacts(report, style, { folds }),
    renderFindings(problems, style),
    ...(commands ? [renderQuorumTimeline(report, style), renderRuntimeValues(report, style)] : []),
    renderEntries(folds ? listChangesWithBulkActionsMerged(report) : changes, layout),
    checks.length === 0
      ? []
      : [style.bold('Checks during the run'), ...renderEntries(checks, { ...layout, areChecks: true })],
    renderFactCommands(report, style),
    describeDeferredHandlers(report).flatMap(wrap).map(style.yellow),
    renderFindings(notes, style, commands),
    ...renderShellPrograms(programs, style),
    footer.flatMap(wrap).map(style.dim),
  ])
}

/** Renders the top of a printed plan: the summary of its impact, its errors and warnings, and its digest. */
export function renderPlanHeader(rawReport: PlanReport, style: Style = plainStyle): string {
  const report = escapeReportForDisplay(rawReport)
  const wrap = (text: string): readonly string[] => (text === '' ? [] : wrapText(text, style.columns, '  '))
  return [
    ...renderPlanHeadlineAndImpacts(report, style, { folds: true }),
    ...renderFindings(foldFindings(listFindings(report, false)), style),
    ...describeDeferredHandlers(report).flatMap(wrap).map(style.yellow),
    ...wrap(formatPlanIdAndDataSource(report)).map(style.dim),
  ].join('\n')
}

/**
 * Renders the heading of one stage of `runbook repair`: its duration, its impact (such as downtime), and its warnings.
 * @param isUnagreed true if the user has not consented to the stage. Deleted data is then the only impact shown.
 */
export function renderStageHeader(rawReport: PlanReport, style: Style, isUnagreed: boolean): string {
  const report = escapeReportForDisplay(rawReport)
  const findings = foldFindings(listFindings(report, false))
  const impacts = listPlanImpacts(report, { folds: true }).filter(({ severity, label }) =>
    isUnagreed ? label === 'deletes' : severity !== 'note',
  )
  const wrap = (text: string): readonly string[] => wrapText(`  ${text}`, style.columns, '    ')
  const costs = groupBy(impacts, ({ label }) => label).flatMap(group =>
    wrap(`${group[0].label}: ${[...new Set(group.map(({ gist, text }) => gist ?? text))].join('; ')}`).map(
      group[0].severity === 'error' ? style.red : style.yellow,
    ),
  )
  const warnings = findings.flatMap(({ severity, code, message, help, host, where }) =>
    wrap(`${severity}[${code}] ${message}${host ? ` (${where})` : ''}${help ? `; ${help}` : ''}`),
  )
  const isIdle = isUnagreed || listPendingSteps(report).length === 0
  const lines = [...(isIdle ? [] : wrap(formatPlanHeadline(report))), ...costs, ...warnings]
  return lines.map(line => `${line}\n`).join('')
}

export function renderPlanSummary(report: PlanReport, style: Style = plainStyle): string {
  return renderPlanHeadlineAndImpacts(escapeReportForDisplay(report), style).join('\n')
}

/** Counts the steps that will run, are already satisfied (`hold`), or may run (`depend`). */
export function countStepsByForecast(
  forecasts: readonly StepForecast[],
): Record<StepForecast['will'], number> {
  const countWith = (will: StepForecast['will']): number =>
    forecasts.filter(forecast => forecast.will === will).length
  return { run: countWith('run'), hold: countWith('hold'), depend: countWith('depend') }
}

function joinParagraphs(paragraphs: readonly (readonly string[])[]): string {
  const texts = paragraphs.filter(lines => lines.length > 0).map(lines => lines.join('\n'))
  return `${texts.join('\n\n')}\n`
}

function renderPlanHeadlineAndImpacts(
  report: PlanReport,
  style: Style,
  options?: TextOptions,
): readonly string[] {
  const summary = summarizeChanges(report)
  const impacts = listPlanImpacts(report, options)
  const colours = { error: style.red, warning: style.yellow, note: (line: string) => line }
  return [
    ...(summary === '' ? [] : wrapText(summary, style.columns, '  ').map(style.bold)),
    ...wrapText(formatPlanTitle(report), style.columns, '  ').map(style.bold),
    ...impacts.flatMap(({ severity, label, text }) =>
      wrapText(`  ${label}${text === '' ? '' : `: ${text}`}`, style.columns, '    ').map(colours[severity]),
    ),
  ]
}

function renderFactCommands(report: PlanReport, style: Style): readonly string[] {
  const lines = listFactCommandsWithTheirHosts(report).flatMap(({ hosts, command }) => [
    ...wrapText(`  on ${hosts}:`, style.columns, '  '),
    ...wrapCommand(`$ ${command}`, style.columns - 4).map(line => `    ${line}`),
  ])
  return lines.length === 0 ? [] : [style.bold(FACT_COMMANDS_HEADING), ...lines]
}

function formatPlanIdAndDataSource(report: PlanReport): string {
  const prefix = `plan ${report.digest.slice(0, 12)}, ${describeOnlySelection(report)}`
  const assumedState = report.after === undefined ? 'fresh hosts' : `${report.after} was applied`
  if (report.level === 'offline') return `${prefix}no host was contacted (assumes ${assumedState})`
  if (report.level === 'snapshot')
    return `${prefix}no host was contacted (as seen ${report.seenAt ?? 'earlier'})`
  return `${prefix}${pluralize(countQueriedHosts(report), 'host')} queried`
}

function renderFindings(
  findings: readonly FindingEntry[],
  style: Style,
  withHelpForNotes = false,
): readonly string[] {
  const colours = { error: style.red, warning: style.yellow, note: style.cyan }
  return findings.flatMap(({ severity, code, message, where, help }) => {
    const head = `${severity}[${code}]`
    const text = `${head} ${message}${where === '' ? '' : ` (${where})`}`
    const [firstLine = '', ...moreLines] = wrapText(text, style.columns, '  ')
    const showsHelp = help !== undefined && (severity !== 'note' || withHelpForNotes)
    const helpLines = showsHelp ? wrapText(`  = help: ${help}`, style.columns, '          ') : []
    return [firstLine.replace(head, colours[severity](head)), ...moreLines, ...helpLines]
  })
}
