import type { DataLossMetrics, ObjectiveResult } from '../engine/metrics.ts'
import { formatSeconds } from './phrases.ts'
import type { DrillReport } from './report.ts'
import { formatDuration, formatUtcTime, pluralize } from '../../views/layout.ts'
import { formatProofStatus } from '../../run/drillEvent.ts'

export const formatObjectiveStatus = (met: boolean | null): string =>
  met === null ? 'unknown' : met ? 'met' : 'MISSED'

/** Picks the fields that every format must carry, so that a simulation cannot pass for a real test. */
export function pickDrillConditions({ mode, simulated, setting, detectedBy }: DrillReport) {
  return { mode, simulated, setting, ...(detectedBy !== undefined && { detectedBy }) }
}

const headlinePrefixes: { readonly [mode in DrillReport['mode']]?: string } = {
  tabletop: 'Tabletop exercise: ',
  readiness: 'Readiness check: ',
  rehearse: 'Rehearsal: ',
}

/** Returns the drill's title. A drill that broke nothing real says so first, so that it cannot pass for one that did. */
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

export function describeDrillResult(report: DrillReport): string {
  if (report.outcome !== 'done')
    return `${report.outcome}${report.outcomeDetail === undefined ? '' : `: ${report.outcomeDetail}`}`
  const unproved = report.proofs?.filter(({ ok }) => !ok).map(({ part }) => part) ?? []
  if (unproved.length > 0 && report.passed !== false) return `completed; not proved: ${unproved.join(', ')}`
  if (report.objectives.length === 0) return 'completed, without objectives'
  if (report.passed === true) return 'completed, every objective met'
  if (report.passed === false) return 'completed, objectives missed'
  return report.faults.some(fault => fault.early)
    ? 'completed; the fault was undone before the recovery finished'
    : 'completed; an objective could not be measured'
}

/** Lists the milestones that a drill reached, such as T0 (fault injected) and T2 (fault noticed). */
export function listMilestones({ figures }: DrillReport) {
  const firstFailed = figures.services.flatMap(service => service.firstFailedAt ?? []).sort()[0]
  const lastBack = figures.services
    .flatMap(service => service.backAt ?? [])
    .sort()
    .at(-1)
  const timesByMeaning = {
    fault: figures.faultAt,
    'first failed request': firstFailed,
    noticed: figures.detectedAt,
    declared: figures.declaredAt,
    'recovery began': figures.recoveryAt,
    'every service back': lastBack,
    'full redundancy': figures.fullAt,
    'failback done': figures.failbackAt,
  }
  return Object.entries(timesByMeaning).flatMap(([what, at], i) =>
    at === undefined ? [] : [{ name: `T${i}`, what, at }],
  )
}

function countWrites({ of }: DataLossMetrics, count: number): string {
  if (of === 'data') return pluralize(count, 'write')
  return of === 'images' ? pluralize(count, 'image') : pluralize(count, 'repository', 'repositories')
}

/** Formats an objective's measurement. An RPO says how many writes it is based on, since that may be a single one. */
export function formatMeasurement({ objective, seconds }: ObjectiveResult, { figures }: DrillReport): string {
  const loss = figures.losses.find(({ of }) => objective === `RPO ${of}`)
  return `${formatSeconds(seconds)}${loss ? `; based on ${countWrites(loss, loss.before)} from before the fault` : ''}`
}

export function buildMetricRows(report: DrillReport): readonly (readonly [string, string, string])[] {
  const { figures, detectedBy } = report
  if (figures.restore)
    return [
      ['RTO restore', formatSeconds(figures.restore.seconds), 'to verify the set and restore it'],
      [
        'RPO backup',
        formatSeconds(figures.restore.ageSeconds),
        `the age of ${figures.restore.set ?? 'the set'}`,
      ],
      ...(report.proofs ?? []).map(({ part, ok, detail }) => [part, formatProofStatus(ok), detail] as const),
    ]
  const byWhom = detectedBy === undefined ? '' : ` by ${detectedBy}`
  const hadOutage = figures.services.some(service => service.firstFailedAt !== undefined)
  const workEnd = hadOutage ? 'clients were served' : 'all members were back'
  return [
    ...figures.services.map(service => {
      const unknown = service.unknown > 0 ? `, ${service.unknown} unknown` : ''
      const outage = service.failed > 0 ? `; outage ${formatSeconds(service.outageSeconds)} in total` : ''
      const failed = `${service.failed} of ${service.tries} requests failed${unknown}${outage}`
      return [
        `RTO ${service.service}`,
        service.rtoSeconds === 0 ? 'no outage' : formatSeconds(service.rtoSeconds),
        failed,
      ] as const
    }),
    ...figures.losses.map(loss => {
      const value =
        loss.rpoSeconds === 0 && loss.lost.length === 0
          ? `nothing lost of ${countWrites(loss, loss.before + loss.after - loss.unknown)}`
          : `${loss.atLeast ? 'at least ' : ''}${formatSeconds(loss.rpoSeconds)}`
      const counts = `${loss.before} written before the fault, ${loss.after} after it; ${loss.lost.length} lost${loss.unknown > 0 ? `, ${loss.unknown} unknown` : ''}`
      return [`RPO ${loss.of}`, value, counts] as const
    }),
    ...(figures.dataRpoSeconds === undefined || figures.losses.some(({ of }) => of === 'data')
      ? []
      : [
          [
            'RPO data',
            formatSeconds(figures.dataRpoSeconds),
            'from the backup to the fault; anything written in between is lost',
          ] as const,
        ]),
    ['detection', formatSeconds(figures.detectionSeconds), `from the fault until it was noticed${byWhom}`],
    ...(figures.declaredAt === undefined
      ? []
      : [
          [
            'decision',
            formatSeconds(figures.decisionSeconds),
            'from then until the decision to recover',
          ] as const,
        ]),
    ['work', formatSeconds(figures.workSeconds), `from the start of the recovery until ${workEnd}`],
    [
      'without spare',
      formatSeconds(figures.withoutSpareSeconds),
      'serving clients, but with members missing',
    ],
    ['redundancy', formatSeconds(figures.redundancySeconds), 'from the fault until all members were back'],
  ]
}
