import { countSuccessesNeeded, type Drill, drillServices, type Service } from '../../plan/drill.ts'
import type { Event } from '../../run/event.ts'
import {
  type EventOfKind,
  filterByKind,
  listRestoredBackups,
  RESTORING_STEPS,
  secondsBetween,
} from './state.ts'

/** Downtime of one service during a drill. */
export interface ServiceMetrics {
  readonly service: Service
  readonly tries: number
  readonly failed: number
  /** Number of test requests with an unknown result, which count as neither success nor failure. */
  readonly unknown: number
  /** Time of the first test request that failed after the fault was injected. */
  readonly firstFailedAt?: string
  readonly backAt?: string
  /**
   * Recovery time (RTO): seconds from the fault until the service worked again, or 0 if it never failed. Null if the
   * service never recovered, or was tested too rarely to rule out an outage.
   */
  readonly rtoSeconds: number | null
  /** Total length of all outages, including repeated ones (flapping). */
  readonly outageSeconds: number
}

/** Data that the registry acknowledged to the test clients but later lost. */
export interface DataLossMetrics {
  readonly of: 'images' | 'metadata' | 'data'
  /** Number of test writes to the registry before the fault was injected. */
  readonly before: number
  readonly after: number
  readonly lost: readonly string[]
  readonly unknown: number
  /** Recovery point (RPO): how many seconds of writes before the fault were lost. Null if unknown. */
  readonly rpoSeconds: number | null
  /** True if the real data loss may be larger than `rpoSeconds`, because even the drill's oldest test write was lost. */
  readonly atLeast?: true
}

/** All measurements of a drill. Timestamps come from the controller's clock. */
export interface DrillMetrics {
  /** For a drill on spare hosts: the backup, the time taken to verify and restore it (RTO), and its age at the start (RPO). */
  readonly restore?: {
    readonly set: string | null
    readonly seconds: number | null
    readonly ageSeconds: number | null
  }
  readonly faultAt?: string
  readonly detectedAt?: string
  readonly declaredAt?: string
  readonly recoveryAt?: string
  readonly fullAt?: string
  readonly failbackAt?: string
  readonly services: readonly ServiceMetrics[]
  readonly losses: readonly DataLossMetrics[]
  /** Seconds from the backup of an application's data until the fault. Absent unless the drill has restored such data. */
  readonly dataRpoSeconds?: number
  /** Seconds from the fault until it was detected. Null if there was no fault, or it was never detected. */
  readonly detectionSeconds: number | null
  readonly decisionSeconds: number | null
  /** Seconds from the start of the recovery until the last service was back. Null if all were back before it started. */
  readonly workSeconds: number | null
  /** Seconds during which the services were working again, but some cluster members were still down. */
  readonly withoutSpareSeconds: number | null
  readonly redundancySeconds: number | null
  /**
   * True if the cluster never got back to full size: at the last check, some quorum had fewer running
   * members than before the fault.
   */
  readonly short?: true
}

/** Computes a drill's recovery times and data loss. Uses only its events, so the journal reproduces the results. */
export function computeDrillMetrics(allEvents: readonly Event[], drill: Drill): DrillMetrics {
  const events = withoutAssumedObservations(allEvents)
  const phases = new Map(drill.phases.map(phase => [phase.id, phase.kind]))
  const faultAt = findFaultStartTime(events, phases)
  const lastFaultAt = events.findLast(event => event.kind === 'fault' && event.state === 'on')?.at
  const detectedAt = events.find(event => event.kind === 'detected')?.at
  const declaredAt = events.find(event => event.kind === 'declared')?.at
  const startedPhases = filterByKind(events, 'phase-started')
  const donePhases = filterByKind(events, 'phase-ended').filter(({ outcome }) => outcome === 'done')
  const recoveryAt = startedPhases.find(({ phase }) => phases.get(phase) === 'recover')?.at
  const failbackAt = donePhases.findLast(({ phase }) => phases.get(phase) === 'failback')?.at
  const services = drillServices.flatMap(service => {
    const tries = listAttempts(events, service)
    return tries.length === 0 ? [] : [computeServiceMetrics(service, tries, faultAt, lastFaultAt, drill)]
  })
  const { fullAt, short } = faultAt === undefined ? {} : findRedundancyRestoredTime(events, faultAt)
  const recoveryTimes = services.flatMap(metrics => metrics.backAt ?? [])
  const lastRecoveredAt = recoveryTimes.sort((a, b) => Date.parse(a) - Date.parse(b)).at(-1)
  const dataRpoSeconds = secondsBetweenIfOrdered(findBackupTimeOfRestoredData(events), faultAt)
  const hasBroken = services.some(metrics => metrics.firstFailedAt !== undefined)
  return {
    ...(drill.spare !== undefined && { restore: measureRestore(events, drill) }),
    ...(faultAt !== undefined && { faultAt }),
    ...(detectedAt !== undefined && { detectedAt }),
    ...(declaredAt !== undefined && { declaredAt }),
    ...(recoveryAt !== undefined && { recoveryAt }),
    ...(fullAt !== undefined && { fullAt }),
    ...(failbackAt !== undefined && { failbackAt }),
    services,
    losses: [
      computeDataLoss(events, 'push', 'images', faultAt),
      computeDataLoss(events, 'metadata', 'metadata', faultAt),
      computeDataLoss(events, 'write', 'data', faultAt),
    ].filter(loss => loss.before + loss.after > 0),
    ...(dataRpoSeconds !== null && { dataRpoSeconds }),
    detectionSeconds: secondsBetweenIfKnown(faultAt, detectedAt),
    decisionSeconds: secondsBetweenIfKnown(detectedAt, declaredAt),
    workSeconds: secondsBetweenIfOrdered(recoveryAt, hasBroken ? lastRecoveredAt : fullAt),
    withoutSpareSeconds: secondsBetweenIfOrdered(hasBroken ? lastRecoveredAt : faultAt, fullAt),
    redundancySeconds: secondsBetweenIfKnown(faultAt, fullAt),
    ...(short && { short }),
  }
}

function withoutAssumedObservations(events: readonly Event[]): readonly Event[] {
  if (!events.some(event => event.kind === 'caveat' && event.voidsFigures)) return events
  return events.filter(({ kind }) => !['canary', 'found', 'quorums', 'detected'].includes(kind))
}

function measureRestore(events: readonly Event[], { mode }: Drill): NonNullable<DrillMetrics['restore']> {
  const measure = (id: string): number | null =>
    secondsBetweenIfKnown(
      filterByKind(events, 'phase-started').find(({ phase }) => phase === id)?.at,
      filterByKind(events, 'phase-ended').find(({ phase, outcome }) => phase === id && outcome === 'done')
        ?.at,
    )
  const { set = null, madeAt } =
    filterByKind(events, 'planned').find(({ restores }) => restores)?.restores ?? {}
  const restoreSeconds = measure('restore')
  // An incomplete restore must not count as meeting an objective, so report no times for it.
  if (restoreSeconds === null || filterByKind(events, 'proof').some(({ ok }) => ok === false))
    return { set, seconds: null, ageSeconds: null }
  const seconds = Number((restoreSeconds + (measure('read') ?? 0)).toFixed(3))
  return {
    set,
    seconds,
    ageSeconds: mode === 'rehearse' ? null : secondsBetweenIfOrdered(madeAt, events[0]?.at),
  }
}

function findFaultStartTime(
  events: readonly Event[],
  kindByPhase: ReadonlyMap<string, string>,
): string | undefined {
  let isInFaultPhase = false
  for (const event of events) {
    if (event.kind === 'phase-started') isInFaultPhase = kindByPhase.get(event.phase) === 'fault'
    if (isInFaultPhase && event.kind === 'op-started') return event.at
  }
  return undefined
}

/**
 * Returns the creation time of the oldest backup that the drill restored. Backups that the drill made itself are ignored.
 * Returns undefined if any of the creation times is unknown.
 */
function findTimeOfEarlierBackup(
  events: readonly Event[],
  of: keyof typeof RESTORING_STEPS,
): string | undefined {
  const [oldest] = listRestoredBackups(events, of)
    .map(({ madeAt = '' }) => madeAt)
    .sort()
  return oldest === '' ? undefined : oldest
}

/** If the drill restored application data, returns the time at which that data was backed up. */
function findBackupTimeOfRestoredData(events: readonly Event[]): string | undefined {
  if (listRestoredBackups(events, 'data').length > 0) return findTimeOfEarlierBackup(events, 'data')
  const isRestored = events.some(
    event => event.kind === 'step-done' && event.how === 'changed' && RESTORING_STEPS.data.test(event.step),
  )
  if (!isRestored) return undefined
  return events.find(event => event.kind === 'step-started' && event.step.includes('backup.data@'))?.at
}

type CanaryAttempt = EventOfKind<'canary'>

function listAttempts(events: readonly Event[], service: Service): readonly CanaryAttempt[] {
  return filterByKind(events, 'canary').filter(attempt => attempt.service === service)
}

function computeServiceMetrics(
  service: Service,
  attempts: readonly CanaryAttempt[],
  faultAt: string | undefined,
  lastFaultAt: string | undefined,
  { canaries: { goodRun, everySeconds } }: Drill,
): ServiceMetrics {
  const counts = {
    service,
    tries: attempts.length,
    failed: attempts.filter(attempt => attempt.ok === false).length,
    unknown: attempts.filter(attempt => attempt.ok === null).length,
  }
  const conclusive = attempts.filter(attempt => attempt.ok !== null)
  const afterFault =
    faultAt === undefined ? [] : conclusive.filter(attempt => Date.parse(attempt.at) >= Date.parse(faultAt))
  const firstFailureIndex = afterFault.findIndex(attempt => attempt.ok === false)
  const failed = afterFault[firstFailureIndex]
  if (faultAt === undefined || failed === undefined) {
    const maxGapMs = (everySeconds[service] ?? 0) * 1000 * goodRun
    const wasObserved =
      faultAt !== undefined &&
      afterFault.length > 0 &&
      findLongestUnobservedGapMs(attempts, faultAt) <= maxGapMs
    return { ...counts, rtoSeconds: wasObserved ? 0 : null, outageSeconds: 0 }
  }
  // In a drill with several faults, a service may recover and then fail again.
  // Its recovery time then runs until the later recovery.
  const isAfterLastFault = ({ at }: CanaryAttempt): boolean =>
    lastFaultAt !== undefined && Date.parse(at) > Date.parse(lastFaultAt)
  const brokeAgain = afterFault.some(attempt => isAfterLastFault(attempt) && attempt.ok === false)
  const minSuccesses = countSuccessesNeeded(service, goodRun)
  const isSuccessStreak = (attempts: readonly CanaryAttempt[]): boolean =>
    attempts.length >= minSuccesses && attempts.every(attempt => attempt.ok)
  const recoveryIndex = afterFault.findIndex(
    (attempt, i) =>
      i > firstFailureIndex &&
      (!brokeAgain || isAfterLastFault(attempt)) &&
      isSuccessStreak(afterFault.slice(i, i + goodRun)),
  )
  const backAt = afterFault[recoveryIndex]?.at
  return {
    ...counts,
    firstFailedAt: failed.at,
    ...(backAt !== undefined && { backAt }),
    rtoSeconds: secondsBetweenIfKnown(faultAt, backAt),
    outageSeconds: sumOutageSeconds(afterFault),
  }
}

/** Returns the longest period after the fault in which no test request showed whether the registry worked. */
function findLongestUnobservedGapMs(attempts: readonly CanaryAttempt[], faultAt: string): number {
  let observedUntilMs = Date.parse(faultAt)
  let longestGapMs = 0
  for (const { startedAt, at: endedAt, ok } of attempts) {
    const isConclusive = ok !== null
    const unobservedUntil = isConclusive ? startedAt : endedAt
    longestGapMs = Math.max(longestGapMs, Date.parse(unobservedUntil) - observedUntilMs)
    if (isConclusive) observedUntilMs = Math.max(observedUntilMs, Date.parse(endedAt))
  }
  return longestGapMs
}

/** Adds up a service's outages. Each lasts from its first failed test request to the end of the next successful one. */
function sumOutageSeconds(attempts: readonly CanaryAttempt[]): number {
  let totalMs = 0
  let outageStart: string | undefined
  for (const attempt of attempts) {
    if (attempt.ok === false) outageStart ??= attempt.startedAt
    else if (outageStart !== undefined) {
      totalMs += Date.parse(attempt.at) - Date.parse(outageStart)
      outageStart = undefined
    }
  }
  const last = attempts.at(-1)
  if (outageStart !== undefined && last !== undefined)
    totalMs += Date.parse(last.at) - Date.parse(outageStart)
  return totalMs / 1000
}

/**
 * Finds the time at which all cluster members were up again after the fault. Returns `{ short: true }` if some member never came
 * back, and `{}` if no member went down.
 */
function findRedundancyRestoredTime(
  events: readonly Event[],
  faultAt: string,
): { readonly fullAt?: string; readonly short?: true } {
  const snapshots = filterByKind(events, 'quorums')
  const baseline =
    snapshots.findLast(snapshot => Date.parse(snapshot.at) < Date.parse(faultAt)) ?? snapshots[0]
  if (!baseline) return {}
  const areAllMembersUp = (snapshot: EventOfKind<'quorums'>): boolean =>
    Object.entries(baseline.groups).every(
      ([name, { members }]) => (snapshot.groups[name]?.up ?? 0) >= members,
    )
  const snapshotsAfterFault = snapshots.filter(snapshot => Date.parse(snapshot.at) >= Date.parse(faultAt))
  const lastDegradedIndex = snapshotsAfterFault.findLastIndex(snapshot => !areAllMembersUp(snapshot))
  if (lastDegradedIndex === -1) return {}
  const restored = snapshotsAfterFault[lastDegradedIndex + 1]
  return restored === undefined ? { short: true } : { fullAt: restored.at }
}

function computeDataLoss(
  events: readonly Event[],
  service: Service,
  of: DataLossMetrics['of'],
  faultAt: string | undefined,
): DataLossMetrics {
  const checks = filterByKind(events, 'found').filter(check => check.service === service)
  const isPresentByTag = new Map(checks.map(({ tag, there }) => [tag, there]))
  const written = listAttempts(events, service).flatMap(({ ok, tag, at }) =>
    ok === true && tag !== undefined ? [{ tag, at }] : [],
  )
  const before =
    faultAt === undefined ? written : written.filter(write => Date.parse(write.at) <= Date.parse(faultAt))
  const isPresent = (tag: string): boolean | null => isPresentByTag.get(tag) ?? null
  const lost = written.filter(write => isPresent(write.tag) === false).map(write => write.tag)
  const unknown = written.filter(write => isPresent(write.tag) === null).length
  const counts = { of, before: before.length, after: written.length - before.length, lost, unknown }
  if (faultAt === undefined || before.length === 0) return { ...counts, rpoSeconds: null }
  const firstMissingIndex = before.findIndex(write => isPresent(write.tag) !== true)
  if (firstMissingIndex === -1) return { ...counts, rpoSeconds: 0 }
  if (before.slice(firstMissingIndex).every(write => isPresent(write.tag) === null))
    return { ...counts, rpoSeconds: null }
  const lastSurvivingWrite = before[firstMissingIndex - 1]
  if (lastSurvivingWrite) return { ...counts, rpoSeconds: secondsBetween(lastSurvivingWrite.at, faultAt) }
  const backupAt = findTimeOfEarlierBackup(events, of === 'data' ? 'data' : 'registry')
  const isBackupOlderThanWrites = secondsBetweenIfOrdered(backupAt, before[0]?.at) !== null
  if (isBackupOlderThanWrites) return { ...counts, rpoSeconds: secondsBetweenIfKnown(backupAt, faultAt) }
  return { ...counts, rpoSeconds: secondsBetweenIfKnown(before[0]?.at, faultAt), atLeast: true }
}

function secondsBetweenIfKnown(from: string | undefined, to: string | undefined): number | null {
  return from === undefined || to === undefined ? null : secondsBetween(from, to)
}

function secondsBetweenIfOrdered(from: string | undefined, to: string | undefined): number | null {
  const seconds = secondsBetweenIfKnown(from, to)
  return seconds !== null && seconds < 0 ? null : seconds
}

/** An objective and its measured value. `met` is null if the result is unknown. */
export interface ObjectiveResult {
  readonly objective: string
  readonly targetSeconds: number
  readonly seconds: number | null
  readonly met: boolean | null
}

/** Compares the measurements with the drill's objectives. An objective without a measurement is neither met nor missed. */
export function evaluateObjectives(figures: DrillMetrics, { objectives }: Drill): readonly ObjectiveResult[] {
  const { rtoSeconds, redundancySeconds, rpoSeconds, detectSeconds } = objectives
  return [
    ...Object.entries(rtoSeconds).map(([service, target]) => {
      const hasFailed = figures.services.some(
        entry => entry.service === service && entry.firstFailedAt !== undefined,
      )
      return judgeObjective(`RTO ${service}`, target, getRtoSeconds(figures, service), hasFailed)
    }),
    ...(redundancySeconds === undefined
      ? []
      : [judgeObjective('RTO redundancy', redundancySeconds, figures.redundancySeconds, figures.short)]),
    ...Object.entries(rpoSeconds).map(([of, target]) => {
      const result = judgeObjective(`RPO ${of}`, target, getRpoSeconds(figures, of))
      // A data loss (RPO) target of 0 means that no write may be lost at all.
      // So check the writes after the first fault too, which the measured RPO ignores.
      const hasLostAny = figures.losses.some(loss => loss.of === 'data' && loss.lost.length > 0)
      if (of === 'data' && target === 0 && hasLostAny) return { ...result, met: false }
      const isLowerBound = figures.losses.some(loss => loss.of === of && loss.atLeast)
      return isLowerBound && result.met ? { ...result, seconds: null, met: null } : result
    }),
    ...(detectSeconds === undefined
      ? []
      : [judgeObjective('detection', detectSeconds, figures.detectionSeconds)]),
  ]
}

function judgeObjective(
  objective: string,
  targetSeconds: number,
  seconds: number | null,
  isMissedIfUnmeasured = false,
): ObjectiveResult {
  const metIfUnmeasured = isMissedIfUnmeasured ? false : null
  const met = seconds === null ? metIfUnmeasured : seconds <= targetSeconds
  return { objective, targetSeconds, seconds, met }
}

export function getRtoSeconds({ services, restore }: DrillMetrics, service: string): number | null {
  if (service === 'restore') return restore?.seconds ?? null
  return services.find(metrics => metrics.service === service)?.rtoSeconds ?? null
}

export function getRpoSeconds(
  { losses, dataRpoSeconds, restore }: DrillMetrics,
  dataKind: string,
): number | null {
  if (dataKind === 'backup') return restore?.ageSeconds ?? null
  const measured = losses.find(loss => loss.of === dataKind)
  if (measured) return measured.rpoSeconds
  return dataKind === 'data' ? (dataRpoSeconds ?? null) : null
}

export function countLostWrites({ losses }: DrillMetrics): number {
  return losses.reduce((sum, loss) => sum + loss.lost.length, 0)
}
