import { createHash } from 'node:crypto'
import { checkHolds } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import type { FactRef, Plan } from '../plan/step.ts'
import { applyEvent, type Run } from '../run/fold.ts'
import type { FactCache } from '../run/factCache.ts'
import { type Simulation, SETTLED_MS } from './simulation.ts'

/** The state of a simulation while no step or remote command is running. */
export interface IdleState {
  readonly simulation: Simulation
  readonly nowMs: number
  readonly run: Run
  /** The cached facts about the hosts. Absent until the run has gathered facts. */
  readonly knowledge?: FactCache
  readonly secrets: ReadonlySet<string>
}

/**
 * A snapshot of a simulated run while no step is running.
 * To save time, each fault test starts from the last snapshot before its fault instead of from the beginning.
 */
export interface Checkpoint {
  readonly calls: number
  readonly nowMs: number
  readonly simulation: string
  readonly run: Run
  readonly observed: { readonly facts: Facts; readonly refs: readonly FactRef[] }
  /** All host queries whose results the plan needs. */
  readonly asked: readonly FactRef[]
  readonly secrets: readonly string[]
}

export function createSimulationCheckpoint(
  { simulation, nowMs, run, knowledge: cache, secrets }: IdleState & { readonly knowledge: FactCache },
  remoteCallCount: number,
  planQueries: readonly FactRef[],
): Checkpoint {
  const freshQueries = planQueries.filter(ref => cache.isFresh([ref]))
  return {
    calls: remoteCallCount,
    nowMs,
    simulation: JSON.stringify(simulation),
    run: { ...run, steps: new Map(run.steps) },
    observed: { facts: new Map(cache.latest()), refs: freshQueries },
    asked: planQueries,
    secrets: [...secrets],
  }
}

/** Hashes everything that the rest of a simulated run depends on, so that equal hashes imply the same outcome. */
export function hashIdleState(plan: Plan, state: IdleState): string {
  const { simulation, nowMs, knowledge: cache, secrets } = state
  const run = cache ? state.run : asResumed(state.run)
  const hosts = Object.entries(simulation.hosts).map(([name, host]) => [
    name,
    { ...host, jobs: Object.entries(host.jobs).filter(([job]) => isJobOfCurrentOrFutureAttempt(job, run)) },
  ])
  const steps = plan.steps.flatMap(({ id }) => {
    const step = run.steps.get(id)
    if (step === undefined || step.state === 'done') return []
    const { attempt, ended, open, touched, sent, previousInBatch } = step
    return [[id, step.state, attempt, ended, open, touched, sent, previousInBatch]]
  })
  return createHash('sha256')
    .update(withTimestampsComparableAcrossRuns(JSON.stringify([hosts, simulation.shared]), nowMs))
    .update(JSON.stringify([steps, [...secrets].sort()]))
    .update(cache ? fingerprintFactsThatSteerScheduler(plan, run, cache) : '')
    .digest('base64')
}

function asResumed(run: Run): Run {
  const { id, plan } = run
  return applyEvent(run, { kind: 'run-started', at: '', run: id, plan, name: '', steps: 0, resumed: true })
}

function fingerprintFactsThatSteerScheduler(plan: Plan, run: Run, cache: FactCache): string {
  const cachedFacts = cache.latest()
  const unfinishedSteps = plan.steps.filter(({ id }) => run.steps.get(id)?.state !== 'done')
  const goalMetBits = unfinishedSteps
    .flatMap(({ goal }) => goal)
    .map(check => Number(checkHolds(check, cachedFacts) && cache.isFresh([check])))
  const voterQueries = plan.quorums.flatMap(({ voters }) => voters.flatMap(({ member, up }) => [member, up]))
  const quorumHealth = voterQueries.map(query => cachedFacts.get(factKey(query)) ?? 'unknown')
  return JSON.stringify([goalMetBits.join(''), quorumHealth])
}

const JOB_NAME = /^[^.]+\.(.+)\.(\d+)\.\d+$/

/** True if the job belongs to a current or future attempt of an unfinished step, so its result may still be needed. */
function isJobOfCurrentOrFutureAttempt(job: string, run: Run): boolean {
  const [, id, attempt] = JOB_NAME.exec(job) ?? []
  const step = id === undefined ? undefined : run.steps.get(id)
  if (step === undefined) return true
  if (step.state === 'done') return false
  return Number(attempt) > step.attempt || (step.state !== 'waiting' && Number(attempt) === step.attempt)
}

/** Matches timestamp properties in JSON. Their names end in `Ms`. Durations such as `afterMs` are excluded. */
const TIMESTAMP_KEY_SUFFIX_AND_VALUE = /(FromMs|(?<!fter)Ms)":(\d+)/g

/** Replaces a recent timestamp by its age, and an old one by its position in chronological order. */
function withTimestampsComparableAcrossRuns(stateJson: string, nowMs: number): string {
  const chronologicalRanks = rankTimestampsThatCountOnlyByOrder(stateJson, nowMs)
  return stateJson.replace(TIMESTAMP_KEY_SUFFIX_AND_VALUE, (_, keySuffix: string, digits: string) => {
    const timestampMs = Number(digits)
    if (countsOnlyByOrder(keySuffix, timestampMs, nowMs))
      return `${keySuffix}":"${String(chronologicalRanks.get(timestampMs))}th"`
    return `${keySuffix}":"${nowMs - timestampMs} ago"`
  })
}

function rankTimestampsThatCountOnlyByOrder(stateJson: string, nowMs: number): ReadonlyMap<number, number> {
  const timestamps = new Set<number>()
  for (const [, keySuffix = '', digits] of stateJson.matchAll(TIMESTAMP_KEY_SUFFIX_AND_VALUE))
    if (countsOnlyByOrder(keySuffix, Number(digits), nowMs)) timestamps.add(Number(digits))
  const oldestFirst = [...timestamps].sort((a, b) => a - b)
  return new Map(oldestFirst.map((timestampMs, rank) => [timestampMs, rank]))
}

function countsOnlyByOrder(keySuffix: string, timestampMs: number, nowMs: number): boolean {
  const startsPeriodWhoseLengthMatters = keySuffix === 'FromMs'
  const isLongAgo = timestampMs <= nowMs - SETTLED_MS
  return isLongAgo && !startsPeriodWhoseLengthMatters
}
