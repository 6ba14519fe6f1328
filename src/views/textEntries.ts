import { rateRisk } from '../plan/risk.ts'
import { showCheck } from '../plan/show.ts'
import type { Step } from '../plan/step.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { type Style, wrapCommand, wrapText } from './layout.ts'
import type { OutlineEntry } from './outline.ts'
import { describeRunCondition, formatStepDependencies } from './overview.ts'
import type { PlanReport } from './planReport.ts'
import { type Detail, listCommandsAndDiffs, ShellPrograms } from './stepDetails.ts'
import { findStepForecast, getStepNumber } from './stepLookup.ts'
import { mergeStepDetails } from './variants.ts'

interface EntryLayout {
  readonly report: PlanReport
  readonly style: Style
  readonly listDetails: (step: Step) => readonly Detail[]
  /** True to print each host's commands in full, instead of merging similar commands with placeholders. */
  readonly isExact: boolean
  readonly areChecks?: true
}

/** A printed plan gets section headings only if it has at least this many entries. */
const MIN_ENTRIES_FOR_HEADINGS = 12

export function renderEntries(entries: readonly OutlineEntry[], layout: EntryLayout): readonly string[] {
  const { report, style, listDetails, isExact, areChecks } = layout
  const numberWidth = entries.reduce((width, { numbers }) => Math.max(width, numbers.length), 2)
  const margin = ' '.repeat(numberWidth + 4)
  const hasHeadings = !areChecks && entries.length >= MIN_ENTRIES_FOR_HEADINGS
  return entries.flatMap((entry, i) => {
    const { section } = entry.steps[0]
    const variants = mergeStepDetails(report, entry.steps, listDetails, isExact)
    const prefix = ` ${entry.numbers.padStart(numberWidth)} ${areChecks ? ' ' : entry.marker} `
    return [
      ...(hasHeadings && section !== entries[i - 1]?.steps[0].section ? [style.bold(section)] : []),
      ...(entry.rolling === undefined ? [] : wrapText(`${entry.rolling}:`, style.columns)),
      ...renderStepTitleLines(entry, prefix, style.columns).map(getRiskColour(entry, layout)),
      ...variants.flatMap(({ scope, details }) => [
        ...(scope === undefined ? [] : wrapText(`${margin}${scope}:`, style.columns, margin)),
        ...details.flatMap(detail =>
          renderStepDetail(detail, scope === undefined ? margin : `${margin}  `, style),
        ),
      ]),
    ]
  })
}

function getRiskColour({ marker, risk }: OutlineEntry, { style, areChecks }: EntryLayout): Style['red'] {
  if (areChecks || marker === '?') return line => line
  if (risk === 'irreversible') return style.red
  return risk === 'interrupts' ? style.yellow : style.green
}

/** Wraps a step's title, and right-aligns its hosts and duration on the last line, or below if they do not fit. */
function renderStepTitleLines(entry: OutlineEntry, prefix: string, columns: number): readonly string[] {
  const margin = ' '.repeat(prefix.length)
  const remarks = entry.remarks.length === 0 ? '' : ` [${entry.remarks.join('; ')}]`
  const lines = wrapText(entry.title + remarks, columns - prefix.length).map(
    (line, i) => (i === 0 ? prefix : margin) + line,
  )
  const rightColumn = entry.duration === '' ? entry.hosts : `${entry.hosts}, ${entry.duration}`
  const lastLine = lines.at(-1) ?? ''
  if (lastLine.length + 2 + rightColumn.length <= columns)
    return [...lines.slice(0, -1), lastLine + rightColumn.padStart(columns - lastLine.length)]
  return [...lines, ...wrapText(rightColumn, columns - margin.length).map(line => line.padStart(columns))]
}

function renderStepDetail({ type, text }: Detail, margin: string, style: Style): readonly string[] {
  const width = style.columns - margin.length
  if (type === 'note') return wrapText(text, width, '  ').map(line => style.dim(margin + line))
  if (type === 'command') return wrapCommand(text, width).map(line => margin + line)
  const colourLine = (line: string): string =>
    (line.startsWith('+') ? style.green : line.startsWith('-') ? style.red : style.dim)(margin + line)
  return text.split('\n').map(colourLine)
}

export function renderShellPrograms(programs: ShellPrograms, style: Style): readonly (readonly string[])[] {
  return programs
    .list()
    .map(({ name, text }) => [
      style.bold(`${name} stands for this shell script (sh -c):`),
      ...text.split('\n').map(line => style.dim(`  ${line}`.trimEnd())),
    ])
}

/** Renders one step with all its commands, files and conditions. `number` is the step's number on the screen. */
export function renderStepText(rawReport: PlanReport, number: number, style: Style): string {
  const report = escapeReportForDisplay(rawReport)
  const step = report.plan.steps.find(({ id }) => getStepNumber(report, id) === number)
  if (step === undefined) return ''
  const programs = new ShellPrograms()
  const forecasts = { run: 'will run', hold: 'already done', depend: 'may run' }
  const risk = rateRisk(step, report.describer)
  const status = [
    forecasts[findStepForecast(report.forecasts, step.id)?.will ?? 'depend'],
    describeRunCondition(report, step),
    risk === 'none' ? '' : risk,
  ]
  const field = (name: string, values: readonly string[]): readonly string[] =>
    values.flatMap(value => (value === '' ? [] : wrapText(`  ${name}: ${value}`, style.columns, '    ')))
  const operations = (run: Step['run']): readonly string[] =>
    listCommandsAndDiffs(report, { ...step, run }, programs).flatMap(detail =>
      renderStepDetail(detail, '    ', style),
    )
  const lines = [
    ...wrapText(`${number} ${step.title}`, style.columns, '  ').map(style.bold),
    ...field(step.id, [status.filter(part => part !== '').join(', ')]),
    ...field('after', [formatStepDependencies(report, step)]),
    ...field('requires', step.requires.map(showCheck)),
    `  runs on ${step.host}:`,
    ...operations(step.run),
    ...field('done when', step.goal.map(showCheck)),
    ...(step.undo === undefined ? [] : ['  rollback runs:', ...operations(step.undo.run)]),
    ...field('more about this kind of step', [`runbook explain ${step.kind}`]),
  ]
  return `${[lines, ...renderShellPrograms(programs, style)].map(paragraph => paragraph.join('\n')).join('\n\n')}\n`
}
