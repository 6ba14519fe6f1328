import { createHash } from 'node:crypto'
import { checkHolds } from '../plan/check.ts'
import { mapValues } from '../plan/collections.ts'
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
  /** Cached results of the read-only queries to the hosts. Undefined until the run has queried the hosts. */
  readonly knowledge?: FactCache
  readonly secrets: ReadonlySet<string>
}

/** To save time, each fault test starts from the last checkpoint before its fault instead of from the beginning. */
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
    // Drop the logs of step batches. A run that starts from this checkpoint would reuse their names.
    simulation: JSON.stringify({ ...simulation, hosts: mapValues(simulation.hosts, withoutSequenceLogs) }),
    run: { ...run, steps: new Map(run.steps) },
    observed: { facts: new Map(cache.latest()), refs: freshQueries },
    asked: planQueries,
    secrets: [...secrets],
  }
}

const isSequenceLog = (job: string): boolean => job.includes('.sequence-')

function withoutSequenceLogs(host: Simulation['hosts'][string]) {
  return {
    ...host,
    jobs: Object.fromEntries(Object.entries(host.jobs).filter(([job]) => !isSequenceLog(job))),
  }
}

/** Hashes everything that the rest of a simulated run depends on, so that equal hashes imply the same outcome. */
export function hashIdleState(plan: Plan, state: IdleState): string {
  const { simulation, nowMs, knowledge: cache, secrets } = state
  const run = cache ? state.run : asResumed(state.run)
  const hosts = Object.entries(simulation.hosts).map(([name, host]) => [
    name,
    { ...host, jobs: Object.entries(host.jobs).filter(([job]) => mayJobResultBeNeeded(job, run)) },
  ])
  const steps = plan.steps.flatMap(({ id }) => {
    const step = run.steps.get(id)
    if (step === undefined || step.state === 'done') return []
    const { attempt, ended, open, touched, sent, previousInSequence } = step
    return [[id, step.state, attempt, ended, open, touched, sent, previousInSequence]]
  })
  return createHash('sha256')
    .update(normalizeTimestampsForHashing(JSON.stringify([hosts, simulation.shared]), nowMs))
    .update(JSON.stringify([steps, [...secrets].sort()]))
    .update(cache ? fingerprintGoalsAndQuorumHealth(plan, run, cache) : '')
    .digest('base64')
}

function asResumed(run: Run): Run {
  const { id, plan } = run
  return applyEvent(run, { kind: 'run-started', at: '', run: id, plan, name: '', steps: 0, resumed: true })
}

function fingerprintGoalsAndQuorumHealth(plan: Plan, run: Run, cache: FactCache): string {
  const cachedFacts = cache.latest()
  const unfinishedSteps = plan.steps.filter(({ id }) => run.steps.get(id)?.state !== 'done')
  const goalMetBits = unfinishedSteps
    .flatMap(({ goal }) => goal)
    .map(check => Number(checkHolds(check, cachedFacts) && cache.isFresh([check])))
  const voterChecks = plan.quorums.flatMap(({ voters }) => voters.flatMap(({ member, up }) => [member, up]))
  const quorumHealth = voterChecks.map(query => cachedFacts.get(factKey(query)) ?? 'unknown')
  return JSON.stringify([goalMetBits.join(''), quorumHealth])
}

const JOB_NAME = /^[^.]+\.(.+)\.(\d+)\.\d+$/

function mayJobResultBeNeeded(job: string, run: Run): boolean {
  const [, id, attempt] = JOB_NAME.exec(job) ?? []
  const step = id === undefined ? undefined : run.steps.get(id)
  if (step === undefined)
    return !isSequenceLog(job) || run.steps.values().some(({ previousInSequence }) => previousInSequence)
  if (step.state === 'done') return false
  const oldestLiveAttempt = step.state === 'waiting' ? step.attempt + 1 : step.attempt
  return Number(attempt) >= oldestLiveAttempt
}

/** Matches timestamps in JSON by their property names, which end in `Ms`. Does not match durations such as `afterMs`. */
const TIMESTAMP = /(FromMs|(?<!fter)Ms)":(\d+)/g

function normalizeTimestampsForHashing(stateJson: string, nowMs: number): string {
  const timestamps = [...stateJson.matchAll(TIMESTAMP)].map(([, key = '', ms]) => ({ key, ms: Number(ms) }))
  const settled = timestamps.filter(({ key, ms }) => !doesAgeMatter(key, nowMs - ms)).map(({ ms }) => ms)
  const rankByMs = new Map([...new Set(settled)].sort((a, b) => a - b).map((ms, rank) => [ms, rank]))
  return stateJson.replace(TIMESTAMP, (_, key: string, ms: string) => {
    const ageMs = nowMs - Number(ms)
    const ageOrRank = doesAgeMatter(key, ageMs) ? `${ageMs} ago` : `${String(rankByMs.get(Number(ms)))}th`
    return `${key}":"${ageOrRank}"`
  })
}

function doesAgeMatter(keySuffix: string, ageMs: number): boolean {
  const startsMeasuredPeriod = keySuffix === 'FromMs'
  return startsMeasuredPeriod || ageMs < SETTLED_MS
}
