import type { Drill, Service } from '../../plan/drill.ts'
import type { DrillEvent } from '../../run/drillEvent.ts'
import type { Event } from '../../run/event.ts'

/** Downtime of one service (pull, push or metadata) during a drill. */
export interface ServiceMetrics {
  readonly service: Service
  readonly tries: number
  readonly failed: number
  /** Number of attempts with an unknown result. They count as neither success nor failure. */
  readonly unknown: number
  /** Time of the first failed request after the fault. `backAt` is the time of the first success after the recovery. */
  readonly firstFailedAt?: string
  readonly backAt?: string
  /**
   * Recovery time, from the fault to `backAt`. 0 if the service never failed. Null if it never recovered, or if a gap
   * between attempts could have hidden an outage.
   */
  readonly rtoSeconds: number | null
  /** Total length of all outages, including repeated ones (flapping). */
  readonly outageSeconds: number
}

/** Data that the registry acknowledged to the test clients but later lost. */
export interface DataLossMetrics {
  readonly of: 'images' | 'metadata'
  /** Number of writes before the fault. `after` counts the later writes. */
  readonly before: number
  readonly after: number
  readonly lost: readonly string[]
  readonly unknown: number
  /**
   * Recovery point (RPO): the time span of writes lost before the fault, counted from the last write before the
   * first lost one.
   * 0 if nothing written before the fault was lost. Null if unknown.
   */
  readonly rpoSeconds: number | null
  /** True if even the oldest write is missing, so `rpoSeconds` is only a lower bound. */
  readonly atLeast?: true
}

/** All measurements of a drill. Timestamps come from the controller's clock. */
export interface DrillMetrics {
  readonly faultAt?: string
  readonly detectedAt?: string
  readonly declaredAt?: string
  readonly recoveryAt?: string
  readonly fullAt?: string
  readonly failbackAt?: string
  readonly services: readonly ServiceMetrics[]
  readonly losses: readonly DataLossMetrics[]
  /** Time from the fault until it was detected. Like the other durations, null if either event did not happen. */
  readonly detectionSeconds: number | null
  readonly decisionSeconds: number | null
  /**
   * Time from the start of the recovery until the last service was back.
   * Null if all services were back before the recovery started.
   */
  readonly workSeconds: number | null
  /** Time from the last service being back until every quorum has all its members again. */
  readonly withoutSpareSeconds: number | null
  readonly redundancySeconds: number | null
  /** True if a quorum still had fewer members up at the last check than before the fault. */
  readonly short?: true
}

type Timestamped<T> = T & { readonly at: string }
const parseTimeMs = (at: string): number => Date.parse(at)

/** Uses only the events, so a running drill and its saved journal give the same result. */
export function computeDrillMetrics(events: readonly Event[], drill: Drill): DrillMetrics {
  const phases = new Map(drill.phases.map(phase => [phase.id, phase.kind]))
  const begun = (kind: string): Timestamped<DrillEvent> | undefined =>
    events.find(
      (event): event is Timestamped<Extract<DrillEvent, { kind: 'phase-started' }>> =>
        event.kind === 'phase-started' && phases.get(event.phase) === kind,
    )
  const faultAt = findFaultStartTime(events, phases)
  const lastStruckAt = events.findLast(event => event.kind === 'fault' && event.state === 'on')?.at
  const detectedAt = events.find(event => event.kind === 'detected')?.at
  const declaredAt = events.find(event => event.kind === 'declared')?.at
  const recoveryAt = begun('recover')?.at
  const failbackAt = events.findLast(
    event =>
      event.kind === 'phase-ended' && phases.get(event.phase) === 'failback' && event.outcome === 'done',
  )?.at
  const services = (['pull', 'push', 'metadata'] as const).flatMap(service => {
    const tries = listAttempts(events, service)
    return tries.length === 0 ? [] : [computeServiceMetrics(service, tries, faultAt, lastStruckAt, drill)]
  })
  const { fullAt, short } = faultAt === undefined ? {} : findRedundancyRestoredTime(events, faultAt)
  const backs = services.flatMap(metrics => metrics.backAt ?? [])
  const lastBack =
    backs.length === 0 ? undefined : backs.reduce((a, b) => (parseTimeMs(a) > parseTimeMs(b) ? a : b))
  const hasBroken = services.some(metrics => metrics.firstFailedAt !== undefined)
  return {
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
    ].filter(loss => loss.before + loss.after > 0),
    detectionSeconds: secondsBetween(faultAt, detectedAt),
    decisionSeconds: secondsBetween(detectedAt, declaredAt),
    workSeconds: secondsBetweenIfOrdered(recoveryAt, hasBroken ? lastBack : fullAt),
    withoutSpareSeconds: secondsBetweenIfOrdered(hasBroken ? lastBack : faultAt, fullAt),
    redundancySeconds: secondsBetween(faultAt, fullAt),
    ...(short && { short }),
  }
}

/**
 * Returns the time at which the first fault command was recorded.
 * Commands are recorded before they are sent, so the fault cannot be earlier.
 */
function findFaultStartTime(
  events: readonly Event[],
  kindByPhase: ReadonlyMap<string, string>,
): string | undefined {
  let inFault = false
  for (const event of events) {
    if (event.kind === 'phase-started') inFault = kindByPhase.get(event.phase) === 'fault'
    if (inFault && event.kind === 'op-started') return event.at
  }
  return undefined
}

interface CanaryAttempt {
  readonly startedAt: string
  readonly at: string
  readonly ok: boolean | null
}

function listAttempts(events: readonly Event[], service: Service): readonly CanaryAttempt[] {
  return events.flatMap(event => (event.kind === 'canary' && event.service === service ? [event] : []))
}

function computeServiceMetrics(
  service: Service,
  attempts: readonly CanaryAttempt[],
  faultAt: string | undefined,
  lastStruckAt: string | undefined,
  { canaries: { goodRun, everySeconds } }: Drill,
): ServiceMetrics {
  const counts = {
    service,
    tries: attempts.length,
    failed: attempts.filter(attempt => attempt.ok === false).length,
    unknown: attempts.filter(attempt => attempt.ok === null).length,
  }
  const known = attempts.filter(attempt => attempt.ok !== null)
  const after =
    faultAt === undefined ? [] : known.filter(attempt => parseTimeMs(attempt.at) >= parseTimeMs(faultAt))
  const first = after.findIndex(attempt => attempt.ok === false)
  const failed = after[first]
  if (faultAt === undefined || failed === undefined) {
    const maxGapMs = (everySeconds[service] ?? 0) * 1000 * goodRun
    const wasObserved =
      faultAt !== undefined && after.length > 0 && findLongestUnobservedGapMs(attempts, faultAt) <= maxGapMs
    return { ...counts, rtoSeconds: wasObserved ? 0 : null, outageSeconds: 0 }
  }
  // Successes between two faults do not count as recovery if the later fault broke the service again.
  const isLater = ({ at }: CanaryAttempt): boolean =>
    lastStruckAt !== undefined && parseTimeMs(at) > parseTimeMs(lastStruckAt)
  const brokeAgain = after.some(attempt => isLater(attempt) && attempt.ok === false)
  // Push and metadata requests are infrequent, so a single success counts as recovered (see watch.ts).
  const minSuccesses = service === 'pull' ? goodRun : 1
  const isRun = (attempts: readonly CanaryAttempt[]): boolean =>
    attempts.length >= minSuccesses && attempts.every(attempt => attempt.ok)
  const back = after.findIndex(
    (attempt, i) => i > first && (!brokeAgain || isLater(attempt)) && isRun(after.slice(i, i + goodRun)),
  )
  const backAt = after[back]?.at
  return {
    ...counts,
    firstFailedAt: failed.at,
    ...(backAt !== undefined && { backAt }),
    rtoSeconds: backAt === undefined ? null : secondsBetween(faultAt, backAt),
    outageSeconds: sumOutageSeconds(after),
  }
}

/** Returns the longest period after the fault without a conclusive attempt, for example while the client host was down. */
function findLongestUnobservedGapMs(attempts: readonly CanaryAttempt[], faultAt: string): number {
  let observedUntilMs = parseTimeMs(faultAt)
  let longest = 0
  for (const { startedAt, at, ok } of attempts) {
    longest = Math.max(longest, parseTimeMs(ok === null ? at : startedAt) - observedUntilMs)
    if (ok !== null) observedUntilMs = Math.max(observedUntilMs, parseTimeMs(at))
  }
  return longest
}

/** Each outage lasts from the start of its first failed attempt to the end of the next successful one. */
function sumOutageSeconds(attempts: readonly CanaryAttempt[]): number {
  let totalMs = 0
  let outageStart: string | undefined
  for (const attempt of attempts) {
    if (attempt.ok === false) outageStart ??= attempt.startedAt
    else if (outageStart !== undefined) {
      totalMs += parseTimeMs(attempt.at) - parseTimeMs(outageStart)
      outageStart = undefined
    }
  }
  const last = attempts.at(-1)
  if (outageStart !== undefined && last !== undefined)
    totalMs += parseTimeMs(last.at) - parseTimeMs(outageStart)
  return totalMs / 1000
}

/**
 * Finds the time at which all quorums regained their size from before the fault.
 * The result has `short` if they never did, and is empty if they never lost a member.
 */
function findRedundancyRestoredTime(
  events: readonly Event[],
  faultAt: string,
): { readonly fullAt?: string; readonly short?: true } {
  const snapshots = events.flatMap(event => (event.kind === 'quorums' ? [event] : []))
  const baseline =
    snapshots.findLast(snapshot => parseTimeMs(snapshot.at) < parseTimeMs(faultAt)) ?? snapshots[0]
  if (!baseline) return {}
  const areAllMembersUp = (snapshot: (typeof snapshots)[number]): boolean =>
    Object.entries(baseline.groups).every(
      ([name, { members }]) => (snapshot.groups[name]?.up ?? 0) >= members,
    )
  const snapshotsAfterFault = snapshots.filter(snapshot => parseTimeMs(snapshot.at) >= parseTimeMs(faultAt))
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
  const isPresentByTag = new Map(
    events.flatMap(event =>
      event.kind === 'found' && event.service === service ? [[event.tag, event.there] as const] : [],
    ),
  )
  const written = events.flatMap(event =>
    event.kind === 'canary' && event.service === service && event.ok === true && event.tag !== undefined
      ? [{ tag: event.tag, at: event.at }]
      : [],
  )
  const before =
    faultAt === undefined ? written : written.filter(write => parseTimeMs(write.at) <= parseTimeMs(faultAt))
  const isPresent = (tag: string): boolean | null => isPresentByTag.get(tag) ?? null
  const lost = written.filter(write => isPresent(write.tag) === false).map(write => write.tag)
  const unknown = written.filter(write => isPresent(write.tag) === null).length
  const counts = { of, before: before.length, after: written.length - before.length, lost, unknown }
  if (faultAt === undefined || before.length === 0) return { ...counts, rpoSeconds: null }
  const firstBad = before.findIndex(write => isPresent(write.tag) !== true)
  if (firstBad === -1) return { ...counts, rpoSeconds: 0 }
  if (before.slice(firstBad).every(write => isPresent(write.tag) === null))
    return { ...counts, rpoSeconds: null }
  const newest = before[firstBad - 1]
  return newest === undefined
    ? { ...counts, rpoSeconds: secondsBetween(before[0]?.at, faultAt), atLeast: true }
    : { ...counts, rpoSeconds: secondsBetween(newest.at, faultAt) }
}

function secondsBetween(from: string | undefined, to: string | undefined): number | null {
  return from === undefined || to === undefined ? null : (parseTimeMs(to) - parseTimeMs(from)) / 1000
}

function secondsBetweenIfOrdered(from: string | undefined, to: string | undefined): number | null {
  const seconds = secondsBetween(from, to)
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
  const verdict = (
    objective: string,
    targetSeconds: number,
    seconds: number | null,
    failed = false,
  ): ObjectiveResult => ({
    objective,
    targetSeconds,
    seconds,
    met: seconds === null ? (failed ? false : null) : seconds <= targetSeconds,
  })
  return [
    ...Object.entries(rtoSeconds).map(([service, target]) => {
      const metrics = figures.services.find(entry => entry.service === service)
      return verdict(
        `RTO ${service}`,
        target,
        metrics?.rtoSeconds ?? null,
        metrics?.firstFailedAt !== undefined,
      )
    }),
    ...(redundancySeconds === undefined
      ? []
      : [verdict('RTO redundancy', redundancySeconds, figures.redundancySeconds, figures.short)]),
    ...Object.entries(rpoSeconds).map(([of, target]) =>
      verdict(`RPO ${of}`, target, figures.losses.find(entry => entry.of === of)?.rpoSeconds ?? null),
    ),
    ...(detectSeconds === undefined ? [] : [verdict('detection', detectSeconds, figures.detectionSeconds)]),
  ]
}
