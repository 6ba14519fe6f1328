import { pluralize } from '../../views/layout.ts'
import type { DataLossMetrics, DrillMetrics, ObjectiveResult } from '../engine/metrics.ts'
import { formatSeconds } from './phrases.ts'
import type { DrillReport } from './report.ts'

interface Figure {
  readonly name: string
  readonly seconds: number | null
  /** True if the real value may be higher. */
  readonly isLowerBound?: boolean
  /** Explains the value, either by saying what is measured or by giving the underlying counts. */
  readonly note: string
  /** True if `note` contains results, such as a count of lost writes. The measurement is then shown even if `seconds` is null. */
  readonly hasObservations?: boolean
}

/** A measured value, such as the recovery time, together with the drill's target for that value. */
export interface Measurement extends Figure {
  readonly objective?: ObjectiveResult
}

export const RTO_AND_RPO = 'RTO: time to recover; RPO: how much recent data may be lost'

/**
 * Lists the drill's measurements without duplicates. Measurements that have a target come first. A measurement without a target
 * is omitted if it has no result.
 */
export function listMeasurements(report: DrillReport): readonly Measurement[] {
  const { figures, objectives } = report
  const all = figures.restore ? listRestoreFigures(figures.restore) : listRecoveryFigures(report)
  const withObjective = objectives.map(objective => {
    const { objective: name, seconds } = objective
    return { name, seconds, note: '', ...all.find(figure => figure.name === name), objective }
  })
  const others = all
    .filter(({ name }) => !objectives.some(({ objective }) => objective === name))
    .filter(({ seconds, hasObservations }) => seconds !== null || hasObservations)
  return [...withObjective, ...others]
}

export function formatMeasuredValue({ seconds, isLowerBound }: Measurement): string {
  return `${isLowerBound ? 'at least ' : ''}${formatSeconds(seconds)}`
}

function listRestoreFigures(restore: NonNullable<DrillMetrics['restore']>): readonly Figure[] {
  const backup = restore.set === null ? 'the backup' : `backup ${restore.set}`
  return [
    { name: 'RTO restore', seconds: restore.seconds, note: 'time to verify and restore the backup' },
    { name: 'RPO backup', seconds: restore.ageSeconds, note: `age of ${backup}`, hasObservations: true },
  ]
}

function listRecoveryFigures({ figures, detectedBy }: DrillReport): readonly Figure[] {
  const { services, losses, dataRpoSeconds = null } = figures
  const hadOutage = services.some(({ firstFailedAt }) => firstFailedAt !== undefined)
  const backupAge = {
    name: 'RPO data',
    seconds: dataRpoSeconds,
    note: 'from the backup to the fault; anything written in between is lost',
    hasObservations: dataRpoSeconds !== null,
  }
  return [
    ...services.map(({ service, rtoSeconds }) => ({
      name: `RTO ${service}`,
      seconds: rtoSeconds,
      note: rtoSeconds === 0 ? 'no outage' : 'from the fault until requests succeeded again',
    })),
    {
      name: 'RTO redundancy',
      seconds: figures.redundancySeconds,
      note: 'from the fault until all members were back',
    },
    ...losses.map(loss => ({
      name: `RPO ${loss.of}`,
      seconds: loss.rpoSeconds,
      isLowerBound: loss.atLeast === true,
      note: describeLostWrites(loss),
      hasObservations: true,
    })),
    ...(losses.some(({ of }) => of === 'data') ? [] : [backupAge]),
    {
      name: 'detection',
      seconds: figures.detectionSeconds,
      note: `from the fault until it was noticed${detectedBy === undefined ? '' : ` by ${detectedBy}`}`,
      hasObservations: detectedBy !== undefined,
    },
    {
      name: 'decision',
      seconds: figures.decisionSeconds,
      note: 'from detection until the decision to recover',
    },
    {
      name: 'recovery work',
      seconds: figures.workSeconds,
      note: `from its start until all ${hadOutage ? 'services' : 'members'} were back`,
    },
    {
      name: 'degraded',
      seconds: figures.withoutSpareSeconds,
      note: 'clients were served, but members were missing',
    },
  ]
}

/**
 * Describes how many test writes were lost.
 * Also gives the number of writes before the fault, because the measured data loss (RPO) may rest on very few writes.
 */
function describeLostWrites({ of, before, after, lost, unknown }: DataLossMetrics): string {
  const [noun, plural] = WRITE_NOUNS[of]
  const written = pluralize(before + after, noun, plural)
  const verified = pluralize(before + after - unknown, noun, plural)
  const basis = `${before} written before the fault`
  if (unknown === before + after) return `${written} could not be checked (${basis})`
  const unchecked = unknown > 0 ? `; ${unknown} more could not be checked` : ''
  return `${lost.length === 0 ? 'nothing' : lost.length} lost of ${verified}${unchecked} (${basis})`
}

const WRITE_NOUNS = {
  data: ['write', 'writes'],
  images: ['image', 'images'],
  metadata: ['repository', 'repositories'],
} as const
