import { formatGuardResult, formatSeconds, nameDetector } from './phrases.ts'
import type { DrillReport, ReportPhase } from './report.ts'
import { buildMetricRows, formatMeasurement, formatObjectiveStatus, listMilestones } from './content.ts'
import { formatDuration } from '../../views/layout.ts'

/** Unescaped text of a table cell. Only HTML colours a cell by `passed`, and appends `detail`. */
export type Cell =
  | string
  | { readonly text: string; readonly passed?: boolean | null; readonly detail?: string | undefined }

interface Table {
  readonly head: readonly string[]
  readonly rows: readonly (readonly Cell[])[]
}

/** A paragraph, a list or a table. */
export type Block = string | { readonly items: readonly string[] } | Table

export interface Section {
  readonly title: string
  /** Chart above the blocks, in formats that can show one. */
  readonly chart?: 'trend' | 'timeline' | 'canary' | 'quorum' | 'topology'
  readonly blocks: readonly Block[]
}

/** Lists the sections of a drill report, which the Markdown and HTML formats share. */
export function buildDrillOutline(report: DrillReport): readonly Section[] {
  const { groups, findings, shortcomings } = report
  const objectives = report.objectives.map(result => [
    result.objective,
    formatDuration(result.targetSeconds),
    formatMeasurement(result, report),
    { text: formatObjectiveStatus(result.met), passed: result.met },
  ])
  const moments = listMilestones(report).map(({ name, what, at }) => [name, what, at])
  const faults = report.faults.map(row => [
    row.fault,
    row.host,
    row.on,
    row.undone ?? 'NOT KNOWN',
    row.by ?? '',
  ])
  const quorums = Object.entries(groups.before).map(([name, before]) => [
    name,
    before,
    groups.after[name] ?? 'not known',
  ])
  const guards = report.guards.map(({ guard, ok, detail }) => [guard, formatGuardResult(ok), detail])
  const earlier = shortcomings?.map(({ what, owner, due }) => [what, owner, due])
  const controls = report.controls.map(control => [control, 'this report is supporting evidence'])
  const sections = [
    section(
      'Objectives and results',
      objectives.length === 0
        ? 'The drill has no objectives.'
        : table(['objective', 'target', 'measured', ''], objectives),
    ),
    section('Figures', table(['', '', ''], buildMetricRows(report))),
    { ...section('Trend'), chart: 'trend' },
    { ...section('Timeline', table(['', 'what', 'when'], moments)), chart: 'timeline' },
    { ...section('What clients saw'), chart: 'canary' },
    { ...section('Members that were up, and the quorum'), chart: 'quorum' },
    { ...section('The cluster'), chart: 'topology' },
    buildPhaseSection(report.phases),
    buildStepSection(report.phases),
    section(
      'Faults',
      faults.length === 0 ? 'None.' : table(['fault', 'host', 'injected', 'undone', 'undone by'], faults),
    ),
    section('Before and after', table(['group', 'before', 'after'], quorums)),
    guards.length > 0 && section('Guards', table(['guard', '', ''], guards)),
    section('Findings', findings.length === 0 ? 'None.' : { items: findings }),
    earlier !== undefined &&
      section('Shortcomings of earlier drills', table(['what', 'owner', 'due'], earlier)),
    controls.length > 0 && section('Controls', table(['control', ''], controls), CONTROLS_DISCLAIMER),
  ] as const
  return sections.filter(candidate => candidate !== false)
}

/** Says which drill ran when, who took part, and from which files. */
export function buildProvenanceTable(report: DrillReport): Table {
  const { excluded, owner, analysis, suppliers = [], commit, previous } = report
  const roles = Object.entries(report.roles).map(([role, person]) => `${role}: ${person}`)
  const rows = [
    ['drill', `${report.name}, ${report.id}`],
    ['when', `${report.startedAt} to ${report.endedAt}`],
    ['by', [report.by, ...roles].join(', ')],
    ...(excluded.length === 0 ? [] : [['excluded from helping', excluded.join(', ')]]),
    ...(owner === undefined ? [] : [['owner', owner]]),
    ...(analysis === undefined ? [] : [['analysis', analysis]]),
    ...(suppliers.length === 0 ? [] : [['suppliers', suppliers.join(', ')]]),
    ['drill file', `sha256 ${report.file}`],
    ['playbook', `sha256 ${report.playbook}${commit === undefined ? '' : `, commit ${commit}`}`],
    ['journal', `sha256 ${report.journal}`],
    ['tool', `runbook ${report.tool}`],
    ...(previous === undefined ? [] : [['previous', previous]]),
  ]
  return table(['', ''], rows)
}

const CONTROLS_DISCLAIMER = 'Only an auditor can decide whether a control is met.'

const section = (title: string, ...blocks: readonly Block[]): Section => ({ title, blocks })
const table = (head: Table['head'], rows: Table['rows']): Table => ({ head, rows })
const formatElapsed = (seconds: number | undefined): string =>
  seconds === undefined ? '' : formatSeconds(seconds)

function buildPhaseSection(phases: readonly ReportPhase[]): Section {
  const sum = (key: 'plannedSeconds' | 'seconds'): number =>
    phases.reduce((total, phase) => total + (phase[key] ?? 0), 0)
  const totals = ` (planned ${formatDuration(sum('plannedSeconds'))}, took ${formatDuration(sum('seconds'))})`
  const rows = phases.map(
    ({ id, title, plannedSeconds, seconds, outcome, detail, by, answer, checkpoint }) => [
      id,
      title,
      plannedSeconds === undefined ? '' : formatDuration(plannedSeconds),
      formatElapsed(seconds),
      { text: outcome, detail },
      [by && nameDetector(by), answer]
        .filter(part => part !== undefined)
        .map(part => (typeof part === 'string' ? part : JSON.stringify(part)))
        .join(': '),
      checkpoint ?? '',
    ],
  )
  const head = ['phase', 'what', 'planned', 'took', 'outcome', 'by', 'checkpoint']
  return section(`Phases${sum('plannedSeconds') > 0 ? totals : ''}`, table(head, rows))
}

const describeStepState = (state: string): string => (state === 'held already' ? 'already done' : state)

function buildStepSection(phases: readonly ReportPhase[]): Section {
  const steps = phases.flatMap(phase => phase.steps.map(step => ({ ...step, phase: phase.id })))
  const counts = ['executed', 'held already', 'failed', 'not executed'].map(
    state => `${steps.filter(step => step.state === state).length} ${describeStepState(state)}`,
  )
  const rows = steps.map(step => [
    step.phase,
    step.title,
    step.host,
    describeStepState(step.state),
    formatElapsed(step.seconds),
  ])
  return section(`Steps: ${counts.join(', ')}`, table(['phase', 'step', 'host', 'state', 'took'], rows))
}
