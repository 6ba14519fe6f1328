import type { Service } from '../../plan/drill.ts'
import type { Event } from '../../run/event.ts'
import { filterByKind, secondsBetween } from '../engine/state.ts'
import { pickDrillConditions } from './content.ts'
import type { DrillReport, ReportPhase } from './report.ts'

/**
 * Exports a drill in Chaos Toolkit's "Experiment Journal" format. Every activity runs a read-only command, so rerunning
 * the exported experiment cannot break anything.
 */
export function renderChaosToolkitJournal(report: DrillReport, events: readonly Event[]): string {
  const readOnlyProvider = { type: 'process', path: 'runbook', arguments: ['drill', 'report', report.id] }
  const activity = (type: 'probe' | 'action', name: string) => ({ type, name, provider: readOnlyProvider })
  const probePhases = new Set<ReportPhase['kind']>(['detect', 'verify'])
  const phaseActivity = ({ id, kind, title }: ReportPhase) =>
    activity(probePhases.has(kind) ? 'probe' : 'action', `${id}: ${title}`)
  const undoActivity = ({ fault, host }: DrillReport['faults'][number]) =>
    activity('action', `undo ${fault} on ${host}`)
  const serviceProbe = (service: Service) => ({ ...activity('probe', service), tolerance: true })
  const tries = filterByKind(events, 'canary').filter(({ ok }) => ok !== null)
  const services = [...new Set(tries.map(attempt => attempt.service))]
  /** Builds Chaos Toolkit's "steady state" from the last test request to each service that had a definite result. */
  const buildSteadyState = (attempts: typeof tries) => {
    const probes = services.flatMap(service => {
      const last = attempts.findLast(attempt => attempt.service === service)
      if (last === undefined) return []
      return {
        activity: serviceProbe(service),
        status: last.ok === true ? 'succeeded' : 'failed',
        ...buildTimeSpan(last.startedAt, last.at),
        tolerance_met: last.ok === true,
        output: last.detail ?? null,
      }
    })
    return probes.length === 0
      ? undefined
      : { steady_state_met: probes.every(probe => probe.tolerance_met), probes }
  }
  const { faultAt } = report.figures
  const before = buildSteadyState(tries.filter(attempt => faultAt === undefined || attempt.at <= faultAt))
  const after =
    faultAt === undefined ? undefined : buildSteadyState(tries.filter(attempt => attempt.at > faultAt))
  const journal = {
    'chaoslib-version': `runbook ${report.tool}`,
    experiment: {
      version: '1.0.0',
      title: report.title,
      description: `Drill ${report.name} (${report.mode}) as runbook ran it. This file is a record, not an experiment to run.`,
      tags: report.controls,
      extensions: [{ name: 'runbook', ...pickDrillConditions(report) }],
      ...(services.length > 0 && {
        'steady-state-hypothesis': { title: 'Clients are served', probes: services.map(serviceProbe) },
      }),
      method: report.phases.map(phaseActivity),
      rollbacks: report.faults.map(undoActivity),
    },
    status: chaosStatuses[report.outcome],
    deviated: report.passed === false,
    ...buildTimeSpan(report.startedAt, report.endedAt),
    steady_states: { ...(before && { before }), ...(after && { after }) },
    run: report.phases.flatMap(phase => {
      const { startedAt, seconds, outcome, detail } = phase
      if (startedAt === undefined) return []
      const endedAt =
        seconds === undefined
          ? report.endedAt
          : new Date(Date.parse(startedAt) + seconds * 1000).toISOString()
      const status = outcome === 'done' ? 'succeeded' : 'failed'
      return {
        activity: phaseActivity(phase),
        status,
        ...buildTimeSpan(startedAt, endedAt),
        output: detail ?? null,
      }
    }),
    rollbacks: report.faults.flatMap(fault => {
      const { undone, by = null } = fault
      if (undone === undefined) return []
      return {
        activity: undoActivity(fault),
        status: 'succeeded',
        ...buildTimeSpan(undone, undone),
        output: by,
      }
    }),
  }
  return `${JSON.stringify(journal, null, 1)}\n`
}

const chaosStatuses = {
  done: 'completed',
  failed: 'failed',
  aborted: 'aborted',
  stopped: 'interrupted',
  'not ended': 'interrupted',
} as const satisfies { readonly [outcome in DrillReport['outcome']]: string }

function buildTimeSpan(start: string, end: string) {
  return { start, end, duration: secondsBetween(start, end) }
}
