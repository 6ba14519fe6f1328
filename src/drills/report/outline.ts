import { formatGuardResult, formatSeconds, nameDetector } from './phrases.ts'
import type { DrillReport, ReportPhase } from './report.ts'
import {
  describeDrillCircumstances,
  describeDrillResult,
  explainWhyNothingWasMeasured,
  formatDrillHeadline,
  listInterventions,
  formatObjectiveStatus,
  formatTimeSinceOrigin,
  listClientResults,
  listFindingsToShow,
  listMilestones,
} from './content.ts'
import { formatMeasuredValue, listMeasurements, RTO_AND_RPO } from './measurements.ts'
import { compareWithPreviousRun } from './trend.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { formatProofStatus } from '../../run/drillEvent.ts'
import {
  type Block,
  formatDateAndTime,
  formatTime,
  type ReportDocument,
  type Section,
  section,
  type Table,
  table,
} from '../../views/document.ts'
import { formatDuration } from '../../views/layout.ts'

export interface DrillSection extends Section {
  /** The chart to draw at the top of the section, if the report format supports charts. */
  readonly chart?: 'trend' | 'timeline' | 'canary' | 'quorum' | 'topology'
  /** Text that replaces the chart if the report format does not support charts. */
  readonly chartAsText?: Block
}

/** Builds the document that both the Markdown and the HTML report render. Each format passes `withChart` to add the charts. */
export function buildDrillDocument(
  report: DrillReport,
  withChart: (section: DrillSection) => Section,
  earlier: readonly DrillReport[],
): ReportDocument {
  return {
    title: formatDrillHeadline(report),
    result: describeDrillResult(report),
    // A simulation proves nothing about real hosts, so do not show a simulated drill as passed (in green).
    passed: report.simulated && report.passed === true ? undefined : report.passed,
    introduction: [...listInterventions(report), describeDrillCircumstances(report)],
    sections: buildDrillOutline(report, earlier).map(withChart),
  }
}

function buildDrillOutline(report: DrillReport, earlier: readonly DrillReport[]): readonly DrillSection[] {
  const { shortcomings } = report
  const whyUnmeasured = explainWhyNothingWasMeasured(report)
  const findings = listFindingsToShow(report)
  const faults = report.faults.map(({ fault, host, on, undone, by = '' }) => [
    fault,
    host,
    formatTime(on),
    undone === undefined ? 'NOT KNOWN' : formatTime(undone),
    by,
  ])
  const guards = report.guards.map(({ guard, ok, detail }) => [guard, formatGuardResult(ok), detail])
  const open = shortcomings?.map(({ what, owner, due }) => [what, owner, due])
  const controls = report.controls.map(control => [control, 'this report is supporting evidence'])
  const sections = [
    ...(whyUnmeasured === undefined ? buildResultSections(report) : [section('Result', whyUnmeasured)]),
    findings.length > 0 && section('Findings', { items: findings }),
    whyUnmeasured === undefined && buildTimelineSection(report),
    buildQuorumSection(report),
    whyUnmeasured === undefined && buildTrendSection(report, earlier),
    { ...section('The cluster'), chart: 'topology' },
    buildPhaseSection(report.phases),
    faults.length > 0 &&
      section('Faults', table(['fault', 'host', 'injected (UTC)', 'undone (UTC)', 'undone by'], faults)),
    guards.length > 0 && section('Guards', table(['guard', 'result', 'details'], guards)),
    buildStepSection(report.phases),
    open !== undefined &&
      section('Shortcomings of earlier drills', table(['shortcoming', 'owner', 'due'], open)),
    controls.length > 0 && section('Controls', table(['control', 'status'], controls), CONTROLS_DISCLAIMER),
    section('Provenance', buildProvenanceTable(report)),
  ] as const
  return sections.filter(candidate => candidate !== false)
}

/**
 * Builds the sections with the results. A test restore on spare hosts sends no test requests, so its first section is "What was
 * restored" instead of "What clients saw".
 */
function buildResultSections(report: DrillReport): readonly DrillSection[] {
  const clients = listClientResults(report).map(([service, result]) => `${service}: ${result}`)
  const proofs = (report.proofs ?? []).map(({ part, ok, detail }) => [
    part,
    { text: formatProofStatus(ok), passed: ok },
    detail,
  ])
  const measurements = listMeasurements(report).map(measurement => {
    const { name, objective, note } = measurement
    const target = objective ? formatSeconds(objective.targetSeconds) : ''
    const result = objective ? { text: formatObjectiveStatus(objective.met), passed: objective.met } : ''
    return [name, formatMeasuredValue(measurement), target, result, note]
  })
  const sections = [
    clients.length > 0 && ({ ...section('What clients saw', { items: clients }), chart: 'canary' } as const),
    proofs.length > 0 && section('What was restored', table(['part', 'result', 'details'], proofs)),
    measurements.length > 0 &&
      section(
        'Objectives and measurements',
        table(['measurement', 'value', 'target', 'result', 'details'], measurements),
        `${RTO_AND_RPO}.`,
      ),
  ] as const
  return sections.filter(candidate => candidate !== false)
}

function buildTrendSection(report: DrillReport, earlier: readonly DrillReport[]): DrillSection {
  const comparison = compareWithPreviousRun(report, earlier)
  if (!comparison) return { ...section('Trend'), chart: 'trend' }
  const rows = comparison.changes.map(({ name, before, now, change }) => [name, before, now, change])
  const changes = table(['measurement', 'that run', 'this run', 'change'], rows)
  return { ...section('Trend', `${comparison.heading}:`, changes), chart: 'trend' }
}

function buildTimelineSection(report: DrillReport): DrillSection {
  const rows = listMilestones(report).map(({ label, at }) => [
    formatTime(at),
    formatTimeSinceOrigin(report, at),
    label,
  ])
  const chartAsText = table(['time (UTC)', 'elapsed', 'event'], rows)
  return { ...section('Timeline'), chart: 'timeline', ...(rows.length > 0 && { chartAsText }) }
}

function buildQuorumSection({ groups: { before, after } }: DrillReport): DrillSection {
  const rows = Object.entries(before).map(([key, up]) => [nameQuorums([key]), up, after[key] ?? 'not known'])
  const chartAsText = table(['quorum', 'healthy before the drill', 'healthy after the drill'], rows)
  return { ...section('Quorums'), chart: 'quorum', ...(rows.length > 0 && { chartAsText }) }
}

/** Says which drill ran when, who took part, and from which files. */
function buildProvenanceTable(report: DrillReport): Table {
  const { excluded, owner, analysis, suppliers = [], commit, previous } = report
  const roles = Object.entries(report.roles).map(([role, person]) => `${role}: ${person}`)
  const rows = [
    ['drill', `${report.name}, ${report.id}`],
    ['when', `${formatDateAndTime(report.startedAt)} to ${formatDateAndTime(report.endedAt)} UTC`],
    ['by', [report.by, ...roles].join(', ')],
    ...(excluded.length === 0 ? [] : [['not allowed to take part', excluded.join(', ')]]),
    ...(owner === undefined ? [] : [['owner', owner]]),
    ...(analysis === undefined ? [] : [['analysis', analysis]]),
    ...(suppliers.length === 0 ? [] : [['suppliers', suppliers.join(', ')]]),
    ['drill file', `sha256 ${report.file}`],
    ['playbook', `sha256 ${report.playbook}${commit === undefined ? '' : `, commit ${commit}`}`],
    ...(report.procedures ?? []).map(({ file, digest }) => [file, `sha256 ${digest}`]),
    ['journal', `sha256 ${report.journal}`],
    ['tool', `runbook ${report.tool}`],
    ...(previous === undefined ? [] : [['previous run', previous]]),
  ]
  return table(['', ''], rows)
}

const CONTROLS_DISCLAIMER = 'Only an auditor can decide whether a control is met.'

const formatElapsed = (seconds: number | undefined): string =>
  seconds === undefined ? '' : formatDuration(seconds)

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
  const head = ['phase', 'title', 'planned', 'took', 'outcome', 'by', 'checkpoint']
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
