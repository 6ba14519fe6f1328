import { secondsBetween } from '../engine/state.ts'
import { describeProcedure, formatSeconds } from './phrases.ts'
import { describePhaseOutcome, describeUnmeasuredObjective, type DrillReport } from './report.ts'
import { formatDuration, formatUtcTime, pluralize } from '../../views/layout.ts'

export const formatObjectiveStatus = (met: boolean | null): string =>
  met === null ? 'unknown' : met ? 'met' : 'MISSED'

/**
 * Picks the fields that say how the drill was run. Every report format must include them, so that nobody mistakes a
 * simulation for a real test.
 */
export function pickDrillConditions({ mode, simulated, setting, detectedBy }: DrillReport) {
  return { mode, simulated, setting, ...(detectedBy !== undefined && { detectedBy }) }
}

const headlinePrefixes: { readonly [mode in DrillReport['mode']]?: string } = {
  tabletop: 'Tabletop exercise: ',
  readiness: 'Readiness check: ',
  rehearse: 'Rehearsal: ',
}

/**
 * Returns the drill's title. A drill that broke no real hosts gets a prefix such as "Rehearsal: ", so that nobody
 * mistakes it for a real test.
 */
export function formatDrillHeadline({ mode, title }: DrillReport): string {
  return `${headlinePrefixes[mode] ?? ''}${title}`
}

export function describeDrillCircumstances(report: DrillReport): string {
  const { startedAt, endedAt, by, overview, setting, tool } = report
  const duration = formatDuration((Date.parse(endedAt) - Date.parse(startedAt)) / 1000)
  const when = startedAt === '' ? '' : ` on ${formatUtcTime(startedAt)} for ${duration}`
  const software = overview?.software.length ? `, declared as ${overview.software.join(', ')}` : ''
  const cluster = overview ? ` Cluster ${overview.cluster}${software}.` : ''
  return `Run by ${by}${when} with runbook ${tool}; ${setting}.${cluster}`
}

/** Lists what the drill did to the hosts, with a sentence for each phase that injected faults or ran a procedure. */
export function listInterventions({ phases, procedures = [] }: DrillReport): readonly string[] {
  return phases.flatMap(({ id, kind, steps, startedAt }) => {
    const procedure = procedures.find(({ phase }) => phase === id)
    if (procedure && startedAt !== undefined) return `The phase '${id}' ran ${describeProcedure(procedure)}.`
    const faults = steps.filter(({ state }) => kind === 'fault' && state === 'executed')
    return faults.length === 0 ? [] : `Fault: ${faults.map(({ title }) => title).join('; ')}.`
  })
}

export function describeDrillResult(report: DrillReport): string {
  if (report.outcome !== 'done')
    return `${report.outcome}${report.outcomeDetail === undefined ? '' : `: ${report.outcomeDetail}`}`
  const unproved = report.proofs?.filter(({ ok }) => !ok).map(({ part }) => part) ?? []
  if (unproved.length > 0 && report.passed !== false) return `completed; not verified: ${unproved.join(', ')}`
  if (report.objectives.length === 0) return 'completed, without objectives'
  if (report.passed === true) return 'completed, every objective met'
  if (report.passed === false) return 'completed, objectives missed'
  return report.faults.some(fault => fault.early)
    ? 'completed; the fault was undone before the recovery finished'
    : 'completed; an objective could not be measured'
}

/** If the drill ended without breaking anything, returns a sentence that explains why there are no measurements. */
export function explainWhyNothingWasMeasured(report: DrillReport): string | undefined {
  const { mode, outcome, figures, phases, faults } = report
  if (outcome === 'not ended' || figures.restore) return undefined
  if (mode === 'tabletop') return 'A tabletop exercise contacts no host, so nothing was broken or measured.'
  const hasRecoveryStarted = phases.some(
    ({ kind, startedAt }) => (kind === 'recover' || kind === 'failback') && startedAt !== undefined,
  )
  if (figures.faultAt !== undefined || faults.length > 0 || hasRecoveryStarted) return undefined
  return 'No fault was injected, so nothing was broken or measured.'
}

/**
 * Lists the problems to show in a human-readable report. If the drill measured nothing, the report already says so, and entries
 * such as "this objective was not measured" are omitted.
 */
export function listFindingsToShow(report: DrillReport): readonly string[] {
  if (explainWhyNothingWasMeasured(report) === undefined) return report.findings
  const repetitions = [
    ...report.objectives.map(({ objective }) => describeUnmeasuredObjective(objective)),
    ...report.phases.filter(({ outcome }) => outcome !== 'failed').map(describePhaseOutcome),
  ]
  return report.findings.filter(finding => !repetitions.includes(finding))
}

export interface Milestone {
  readonly label: string
  readonly at: string
  /** True for important milestones, such as "fault injected", which are marked in every chart that has a time axis. */
  readonly isMajor: boolean
}

/** Lists the milestones that a drill reached, in the order of time. */
export function listMilestones({ figures }: DrillReport): readonly Milestone[] {
  const failedServices = figures.services.filter(({ firstFailedAt }) => firstFailedAt !== undefined)
  const [firstFailedAt] = failedServices.map(service => service.firstFailedAt).sort()
  const backTimes = failedServices.map(({ backAt }) => backAt)
  const allBackAt = backTimes.includes(undefined) ? undefined : backTimes.sort().at(-1)
  const milestones = [
    { label: 'fault injected', at: figures.faultAt, isMajor: true },
    { label: 'first failed request', at: firstFailedAt, isMajor: false },
    { label: 'fault detected', at: figures.detectedAt, isMajor: false },
    { label: 'recovery approved', at: figures.declaredAt, isMajor: false },
    { label: 'recovery started', at: figures.recoveryAt, isMajor: true },
    { label: 'all services back', at: allBackAt, isMajor: true },
    { label: 'all members back', at: figures.fullAt, isMajor: true },
    { label: 'failback finished', at: figures.failbackAt, isMajor: false },
  ]
  return milestones
    .filter((milestone): milestone is Milestone => milestone.at !== undefined)
    .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))
}

/** Returns time zero of the report: the time of the first fault, or the drill's start if no fault was injected. */
export const getTimeOrigin = ({ figures, startedAt }: DrillReport): string => figures.faultAt ?? startedAt

export function formatTimeSinceOrigin(report: DrillReport, at: string): string {
  const seconds = secondsBetween(getTimeOrigin(report), at)
  return `${seconds < 0 ? '-' : '+'}${formatDuration(Math.abs(seconds))}`
}

/** Summarizes the test requests to each service, as in "3 of 40 requests failed". */
export function listClientResults({
  figures,
}: DrillReport): readonly (readonly [service: string, result: string])[] {
  return figures.services.map(({ service, tries, failed, unknown, outageSeconds, rtoSeconds }) => {
    const counts = `${failed} of ${pluralize(tries, 'request')} failed`
    const unknowns = unknown > 0 ? `, and ${unknown} had an unknown result` : ''
    const withoutOutage = rtoSeconds === 0 ? '; no outage' : ''
    const outage = outageSeconds > 0 ? `; down for ${formatSeconds(outageSeconds)} in total` : withoutOutage
    return [service, `${counts}${unknowns}${outage}`]
  })
}
