import { type Facts } from '../plan/fact.ts'
import type { Finding } from '../plan/finding.ts'
import { describePendingAction } from '../plan/owed.ts'
import type { StepForecast } from '../plan/preview.ts'
import { computeMargins } from '../plan/quorum.ts'
import { isRehearsalClean, type RehearsalResult, summarizeRehearsal } from '../plan/rehearsed.ts'
import { type Paces, estimateStepDuration } from '../plan/pace.ts'
import type { FactSource } from '../plan/saved.ts'
import { showOp } from '../plan/show.ts'
import type { Digest, Op, Plan, Step, StepId } from '../plan/step.ts'
import {
  groupEquivalentSteps,
  formatHostRanges,
  formatStepNumbers,
  maskStepHost,
  replaceHostInTitle,
} from './groupSteps.ts'
import { summarizePath } from './criticalPath.ts'
import { listFileChanges, type CurrentFiles } from './fileChange.ts'
import {
  countQueriedHosts,
  formatOnlyFlag,
  describeRunCondition,
  getPlanCriticalPath,
  estimatePlanDuration,
  describeIdlePlan,
  countIfNeededSteps,
  countStepsWithHistory,
  findLowestMargin,
  listPendingSteps,
  describeSatisfiedSteps,
  buildQuorumTimeline,
} from './overview.ts'
import { renderLegend } from './legend.ts'
import { describeDeferredWork } from './owed.ts'
import { formatQuorumCell, formatMembersUp, describeSpareMembers } from './quorumText.ts'
import { getStepPosition } from './stepLookup.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { renderRiskTable } from './risks.ts'
import { type LaterBatches, findLaterBatches } from './rollingBatches.ts'
import { renderRuntimeValues } from './unknowns.ts'
import {
  formatApproxDuration,
  pluralize,
  truncate,
  foldScripts,
  noPaint,
  type Paint,
  formatMinutes,
  alignColumns,
  wrapText,
  wrapCommand,
} from './layout.ts'

/** The critical path is shown only for plans estimated to take at least this long. */
const CRITICAL_PATH_MIN_SECONDS = 300

/** A finding with its location in the playbook, as `file:line:column`. */
export interface PlacedFinding {
  readonly finding: Finding
  readonly place?: string
}

/** Everything that the views need to display a plan before it runs. */
export interface PlanReport {
  readonly plan: Plan
  readonly digest: Digest
  /** Facts observed on the hosts, or assumed for an offline plan. */
  readonly facts: Facts
  /** Source of the facts: the live hosts, a snapshot, or assumptions (offline). */
  readonly level: FactSource
  /** Time of the snapshot (RFC 3339, UTC). Unset for live plans, to keep their output reproducible. */
  readonly seenAt?: string
  /** For offline plans: the playbook that is assumed to have been applied to the hosts already. */
  readonly after?: string
  readonly rehearsed?: RehearsalResult
  /** Step durations measured in earlier runs. */
  readonly paces?: Paces
  /** Current contents of the managed files, used for diffs. */
  readonly present?: CurrentFiles
  readonly outlooks: readonly StepForecast[]
  readonly findings: readonly PlacedFinding[]
}

const NO_BREAK_SPACE = '\u00A0'
const forecastMarkers = { run: '+', hold: '=', depend: '?' } as const

/** Renders the plan for the terminal: summary, findings, risks, quorums, then every step. */
export function renderPlanText(rawReport: PlanReport, paint: Paint = noPaint): string {
  const report = escapeReportForDisplay(rawReport)
  return [
    renderHeaderSections(report, paint),
    ...renderSections(report, paint),
    ...renderLegend(report.outlooks, paint.columns),
    ...describeDeferredWork(report).flatMap(line => [
      '',
      ...wrapText(line, paint.columns, '  ').map(paint.yellow),
    ]),
  ]
    .join('\n')
    .concat('\n')
}

/** Renders everything in the plan except the list of steps. */
export function renderPlanHeader(report: PlanReport, paint: Paint = noPaint): string {
  return renderHeaderSections(escapeReportForDisplay(report), paint)
}

function renderHeaderSections(report: PlanReport, paint: Paint): string {
  return [
    ...renderSummaryLines(report, paint),
    ...renderFindings(report.findings, paint),
    ...renderRiskTable(report, paint),
    ...renderQuorumTimeline(report, paint),
    ...renderRuntimeValues(report, paint),
  ].join('\n')
}

/** Counts the steps that will run, are already satisfied (`hold`), or may run (`depend`). */
export function countForecasts(outlooks: readonly StepForecast[]): {
  readonly run: number
  readonly hold: number
  readonly depend: number
} {
  const countWith = (will: StepForecast['will']): number =>
    outlooks.filter(outlook => outlook.will === will).length
  return { run: countWith('run'), hold: countWith('hold'), depend: countWith('depend') }
}

export function renderPlanSummary(report: PlanReport, paint: Paint = noPaint): string {
  return renderSummaryLines(escapeReportForDisplay(report), paint).join('\n')
}

function renderSummaryLines(report: PlanReport, paint: Paint): readonly string[] {
  const { plan, outlooks } = report
  const { run, hold, depend } = countForecasts(outlooks)
  const asked =
    report.level === 'offline'
      ? `no host was asked (taken as ${report.after === undefined ? 'bare' : `${report.after} leaves them`})`
      : report.level === 'snapshot'
        ? `no host was asked (as seen ${report.seenAt ?? 'earlier'})`
        : `${pluralize(countQueriedHosts(report), 'host')} asked`
  const identity = [
    ...wrapText(
      `plan ${report.digest.slice(0, 12)}, ${formatOnlyFlag(report)}${asked}, nothing was changed`,
      paint.columns,
      '  ',
    ).map(paint.dim),
    ...renderRehearsal(report, paint),
  ]
  if (run + depend === 0)
    return [
      ...wrapText(
        `${plan.name}: ${describeIdlePlan(report)}, ${describeSatisfiedSteps(report)}`,
        paint.columns,
        '  ',
      ).map(paint.bold),
      ...identity,
    ]
  const pending = listPendingSteps(report)
  const { p50Seconds, p90Seconds } = estimatePlanDuration(report)
  const opaque = pending.filter(step => step.opaque).length
  const ifNeeded = countIfNeededSteps(report)
  const learnt = countStepsWithHistory(report)
  const irreversible = pending.filter(step => step.risk === 'irreversible' && step.undo === undefined).length
  const parts = [
    `${pluralize(run, 'step')} to run`,
    ...(ifNeeded > 0 ? [`${ifNeeded} more only if still needed`] : []),
    ...(depend > ifNeeded ? [`${depend - ifNeeded} may run`] : []),
    `${hold} already hold`,
    `${formatApproxDuration(p50Seconds)} (slow: ${formatMinutes(p90Seconds)})`,
    ...(learnt > 0 ? [`${learnt} of the steps by earlier runs here`] : []),
    ...(opaque > 0 ? [`${opaque} opaque (${opaque === 1 ? 'runs' : 'run'} every time)`] : []),
    ...(irreversible > 0 ? [`${pluralize(irreversible, 'step')} cannot be undone`] : []),
    // Playbooks with only custom steps have no quorums to report on.
    ...(plan.quorums.length > 0 ? [describeLowestMargin(report)] : []),
  ]
  const whole = parts.map(part => part.replaceAll(' ', NO_BREAK_SPACE)).join(', ')
  const lines = wrapText(`${plan.name}: ${whole}`, paint.columns, '  ').map(line =>
    line.replaceAll(NO_BREAK_SPACE, ' '),
  )
  return [
    ...lines.map(line => paint.bold(line)),
    ...renderCriticalPath(report, p50Seconds, paint),
    ...identity,
  ]
}

function renderCriticalPath(report: PlanReport, p50Seconds: number, paint: Paint): readonly string[] {
  if (p50Seconds < CRITICAL_PATH_MIN_SECONDS) return []
  const path = getPlanCriticalPath(report)
  if (path.length < 2) return []
  const description = `critical path: ${pluralize(path.length, 'step')}, mostly ${summarizePath(path, formatMinutes)}`
  return wrapText(description, paint.columns, '  ').map(paint.dim)
}

function renderRehearsal({ rehearsed }: PlanReport, paint: Paint): readonly string[] {
  if (rehearsed === undefined) return []
  const problems = [...rehearsed.stuck, ...rehearsed.diverged, ...rehearsed.wrong]
  return [
    ...wrapText(summarizeRehearsal(rehearsed), paint.columns, '  ').map(
      isRehearsalClean(rehearsed) ? paint.green : paint.red,
    ),
    ...problems.flatMap(line => wrapText(`  ${line}`, paint.columns, '    ')),
  ]
}

function describeLowestMargin(report: PlanReport): string {
  const now = computeMargins(report.plan.quorums, report.facts)
  if (Object.values(now).every(margin => margin.members === 0)) return 'no quorum exists yet'
  const lowest = findLowestMargin(report)
  if (lowest === undefined) return 'no quorum is touched'
  return `lowest margin ${lowest.name} ${formatMembersUp(lowest.margin)}, ${describeSpareMembers(lowest.margin)}`
}

function renderFindings(findings: readonly PlacedFinding[], paint: Paint): readonly string[] {
  if (findings.length === 0) return []
  const colour = { error: paint.red, warning: paint.yellow, note: paint.cyan }
  return [
    '',
    paint.bold(`Findings (${findings.length})`),
    ...findings.flatMap(({ finding, place }) => {
      const where = [finding.host, place].filter(part => part !== undefined).join(', ')
      const [first = '', ...rest] = wrapText(
        `${finding.severity}[${finding.code}] ${finding.message}${where === '' ? '' : ` (${where})`}`,
        paint.columns - 2,
        '  ',
      )
      const help =
        finding.help === undefined
          ? []
          : wrapText(`  = help: ${finding.help}`, paint.columns - 2, '          ')
      const head = `${finding.severity}[${finding.code}]`
      return [
        `  ${first.replace(head, colour[finding.severity](head))}`,
        ...rest.map(indent),
        ...help.map(indent),
      ]
    }),
  ]
}

/** Shows one row per quorum change. Splits the columns into several tables if the terminal is too narrow. */
function renderQuorumTimeline(report: PlanReport, paint: Paint): readonly string[] {
  const names = report.plan.quorums.map(quorum => quorum.name)
  if (names.length === 0) return []
  const rows = buildQuorumTimeline(report)
  if (rows.length === 1) {
    const existing = Object.entries(rows[0]?.after ?? {}).filter(([, margin]) => margin.members > 0)
    if (existing.length === 0) return []
    return [
      '',
      paint.bold('Quorums'),
      ...alignColumns(
        existing.map(([name, margin]) => [
          `  ${name}`,
          `${formatMembersUp(margin)} up`,
          describeSpareMembers(margin),
        ]),
      ),
    ]
  }
  const labelWidth = Math.min(34, Math.max(10, ...rows.map(row => row.label.length)))
  const tables: string[][] = []
  let room = 0
  for (const name of names) {
    const wide =
      2 + Math.max(name.length, ...rows.map(row => formatQuorumCell(row.low[name], row.after[name]).length))
    if (tables.length === 0 || wide > room) {
      tables.push([])
      room = paint.columns - 2 - labelWidth
    }
    tables.at(-1)?.push(name)
    room -= wide
  }
  const blocks: string[] = []
  for (const [i, columns] of tables.entries()) {
    const lines = alignColumns([
      ['  after step'.padEnd(labelWidth + 2), ...columns],
      ...rows.map(row => [
        `  ${truncate(row.label, labelWidth)}`,
        ...columns.map(name => formatQuorumCell(row.low[name], row.after[name])),
      ]),
    ])
    blocks.push(...(i === 0 ? [] : ['']), ...lines)
  }
  return [
    '',
    ...wrapText(
      'Quorums: members up (how many more can be lost; "low": while the step runs)',
      paint.columns,
      '  ',
    ).map(paint.bold),
    ...blocks,
  ]
}

function renderSections(report: PlanReport, paint: Paint): readonly string[] {
  const will = new Map(report.outlooks.map(outlook => [outlook.step, outlook.will]))
  const sections = new Map<string, Step[]>()
  for (const step of report.plan.steps) {
    const known = sections.get(step.section)
    if (known === undefined) sections.set(step.section, [step])
    else known.push(step)
  }
  // Tracks the step in which each command or diff was first printed, so that repeats can refer to it.
  const firstPrintedAt = new Map<string, number>()
  return [...sections].flatMap(([section, inside]) => {
    if (inside.every(step => will.get(step.id) === 'hold'))
      return ['', `${paint.bold(section)}: ${describeSatisfiedSection(inside.length)}`]
    const turns = findLaterBatches(report, inside)
    const later = new Set(turns.flatMap(turn => turn.steps))
    const first = inside.filter(step => !later.has(step))
    return [
      '',
      paint.bold(section),
      ...groupEquivalentSteps(report, first).flatMap(group => [
        ...renderStepGroup(report, group, will, firstPrintedAt, paint),
        ...turns
          .filter(({ after }) => group.includes(after))
          .flatMap(turn => renderLaterBatches(report, turn, paint)),
      ]),
    ]
  })
}

/** Renders a line such as '6-250 then the same on w2 to w50, one at a time'. */
function renderLaterBatches(
  report: PlanReport,
  { steps: later, words }: LaterBatches,
  paint: Paint,
): readonly string[] {
  const margin = ' '.repeat(String(report.plan.steps.length).length + 3)
  return wrapText(`${formatStepNumbers(report, later)} ${words}`, paint.columns - 2, margin).map(line =>
    paint.bold(`  ${line}`),
  )
}

function describeSatisfiedSection(steps: number): string {
  return steps === 1 ? 'its one step already holds' : `all ${steps} steps already hold`
}

/** @param group a single step, or equivalent steps on several hosts */
function renderStepGroup(
  report: PlanReport,
  group: readonly Step[],
  outlooks: ReadonlyMap<StepId, StepForecast['will']>,
  firstPrintedAt: Map<string, number>,
  paint: Paint,
): readonly string[] {
  const { plan } = report
  const [step, ...others] = group
  if (step === undefined) return []
  const will = outlooks.get(step.id) ?? 'depend'
  const numbers = [step, ...others.slice(-1)].map(({ id }) => getStepPosition(plan, id))
  const position = numbers.join('-').padStart(String(plan.steps.length).length)
  const needed = describeRunCondition(report, step, others)
  const hosts = formatHostRanges(group.map(({ host }) => host))
  const title = others.length === 0 ? step.title : replaceHostInTitle(step, pluralize(group.length, 'host'))
  const isDue = will === 'run' && needed !== ''
  const due = isDue ? `: ${describePendingAction(step)}, ${needed}` : ''
  const head = `  ${position} ${forecastMarkers[will]} ${title}${due}`
  const risk = step.risk === 'none' ? '' : `, ${step.risk}`
  const opaque = step.opaque ? ', opaque: runs every time' : ''
  const only = needed === '' || isDue ? '' : `, ${needed}`
  const tail =
    will === 'hold'
      ? step.barrier
        ? '[only order]'
        : others.length === 0
          ? '[holds]'
          : `[${hosts}, holds]`
      : `[${hosts}, ${formatMinutes(estimateStepDuration(step, report.paces).p50Seconds)}${risk}${opaque}${only}]`
  const [first = '', ...rest] = wrapText(
    `${head} ${tail}`.slice(2),
    paint.columns - 2,
    ' '.repeat(position.length + 3),
  )
  const titleLines = [`  ${first}`, ...rest.map(indent)]
  if (will === 'hold') return titleLines.map(line => paint.dim(line))
  const margin = ' '.repeat(position.length + 7)
  const width = paint.columns - margin.length
  const commands = step.run.flatMap(op => renderOperation(op, step, width))
  const files = report.present === undefined ? [] : listFileChanges(step, report.present)
  const same = commands.length > 1 ? firstPrintedAt.get(commands.join('\n')) : undefined
  if (same === undefined) firstPrintedAt.set(commands.join('\n'), getStepPosition(plan, step.id))
  const notes = report.level === 'offline' ? [] : files.flatMap(({ note }) => note ?? [])
  const change = [...notes, ...files.map(file => file.diff)].join('\n')
  // An empty string means that the step has no file changes to show.
  const sameChange = change === '' ? undefined : firstPrintedAt.get(change)
  if (sameChange === undefined) firstPrintedAt.set(change, getStepPosition(plan, step.id))
  // Different commands can share a script, so repeated scripts are tracked separately.
  const place = getStepPosition(plan, step.id)
  const findReference = (script: string): string | undefined => {
    if (script.split('\n').length < 3) return undefined
    const first = firstPrintedAt.get(script)
    if (first === undefined) firstPrintedAt.set(script, place)
    return first === undefined ? undefined : first === place ? ', as above' : `, as in step ${first}`
  }
  const ops = (
    same === undefined
      ? step.run.flatMap(op => renderOperation(op, step, width, findReference))
      : [`the same commands as step ${same}, on ${hosts}`]
  ).map(line => paint.dim(margin + (others.length === 0 ? line : maskStepHost(report, step, line))))
  return [
    ...titleLines.map(line =>
      step.risk === 'irreversible' ? paint.red(line) : will === 'run' ? paint.green(line) : line,
    ),
    ...ops,
    ...(sameChange === undefined
      ? [
          ...notes.flatMap(note =>
            wrapText(`(${note})`, paint.columns - margin.length).map(line => margin + line),
          ),
          ...files.flatMap(file => renderDiff(file.diff, margin, paint)),
        ]
      : sameChange === same
        ? []
        : [paint.dim(`${margin}the same change as in step ${sameChange}`)]),
  ]
}

function renderDiff(diff: string, margin: string, paint: Paint): readonly string[] {
  if (diff === '') return []
  return diff
    .split('\n')
    .map(line =>
      (line.startsWith('+') ? paint.green : line.startsWith('-') ? paint.red : paint.dim)(margin + line),
    )
}

/** @param findReference returns a reference to an earlier printout of a script, or undefined to print it in full */
function renderOperation(
  op: Op,
  step: Step,
  width: number,
  findReference: (script: string) => string | undefined = () => undefined,
): readonly string[] {
  const on =
    !('await' in op || 'ask' in op) && op.on !== undefined && op.on !== step.host ? `(on ${op.on}) ` : ''
  const shown = on + showOp(op)
  return 'exec' in op ? wrapCommand(foldScripts(shown, findReference), width) : wrapText(shown, width, '  ')
}

function indent(line: string): string {
  return `  ${line}`
}
