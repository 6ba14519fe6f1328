import { createHash } from 'node:crypto'
import { checkHolds } from '../plan/check.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import type { FactRef, Plan } from '../plan/step.ts'
import { applyEvent, type Run } from '../run/fold.ts'
import type { FactCache } from '../run/factCache.ts'
import { type Estate, SETTLED_MS } from './estate.ts'

/**
 * Checkpoints speed up rehearsals, which simulate one plan thousands of times with different injected faults.
 * While the run and all hosts are idle, the rest of the run depends only on plain data. A fault case therefore
 * starts at the last checkpoint before its fault, and stops at the first state whose outcome is already known.
 */

/** The state of a simulation while no step or remote command is running. */
export interface IdleState {
  readonly estate: Estate
  readonly nowMs: number
  readonly run: Run
  /** The cached facts about the hosts. Absent until the run has gathered facts. */
  readonly knowledge?: FactCache
  readonly secrets: ReadonlySet<string>
}

/** A snapshot from which a simulation can be continued any number of times. */
export interface Checkpoint {
  /** Number of remote calls made before this checkpoint. */
  readonly calls: number
  readonly nowMs: number
  /** The state of the simulated hosts, serialized as JSON. */
  readonly estate: string
  readonly run: Run
  readonly observed: { readonly facts: Facts; readonly refs: readonly FactRef[] }
  /** All facts that the plan needs. */
  readonly asked: readonly FactRef[]
  readonly secrets: readonly string[]
}

export function createCheckpoint(
  { estate, nowMs, run, knowledge: cache, secrets }: IdleState & { readonly knowledge: FactCache },
  calls: number,
  asked: readonly FactRef[],
): Checkpoint {
  const refs = asked.filter(ref => cache.isFresh([ref]))
  return {
    calls,
    nowMs,
    estate: JSON.stringify(estate),
    run: { ...run, steps: new Map(run.steps) },
    observed: { facts: new Map(cache.latest()), refs },
    asked,
    secrets: [...secrets],
  }
}

/**
 * Hashes everything that the rest of a run depends on. Equal hashes imply the same outcome. Equivalent states may hash
 * differently, which only costs time.
 */
export function hashIdleState(plan: Plan, moment: IdleState): string {
  const { estate, nowMs, knowledge: cache, secrets } = moment
  const run = cache ? moment.run : asResumed(moment.run)
  const hosts = Object.entries(estate.hosts).map(([name, host]) => [
    name,
    { ...host, jobs: Object.entries(host.jobs).filter(([job]) => isJobStillRelevant(job, run)) },
  ])
  const steps = plan.steps.flatMap(({ id }) => {
    const step = run.steps.get(id)
    if (step === undefined || step.state === 'done') return []
    const { state, attempt, ended, open, touched, sent, behind } = step
    return [[id, state, attempt, ended, open, touched, sent, behind]]
  })
  return createHash('sha256')
    .update(makeTimestampsRelative(JSON.stringify([hosts, estate.shared]), nowMs))
    .update(JSON.stringify([steps, [...secrets].sort()]))
    .update(cache ? knownStateKey(plan, run, cache) : '')
    .digest('base64')
}

function asResumed(run: Run): Run {
  const { id, plan } = run
  return applyEvent(run, { kind: 'run-started', at: '', run: id, plan, name: '', steps: 0, resumed: true })
}

/**
 * Serializes the cached facts that affect scheduling: which steps are known to be done, and the state of quorum
 * members.
 */
function knownStateKey(plan: Plan, run: Run, cache: FactCache): string {
  const cachedFacts = cache.latest()
  const goalsMet = plan.steps
    .filter(({ id }) => run.steps.get(id)?.state !== 'done')
    .flatMap(({ goal }) =>
      goal.map(check => Number(checkHolds(check, cachedFacts) && cache.isFresh([check]))),
    )
  const voters = plan.quorums.flatMap(quorum => quorum.voters.flatMap(({ member, up }) => [member, up]))
  return JSON.stringify([goalsMet.join(''), voters.map(ref => cachedFacts.get(factKey(ref)) ?? 'unknown')])
}

const JOB_NAME = /^[^.]+\.(.+)\.(\d+)\.\d+$/

/** True if the run may still query this job. That is the case only for current and future attempts of unfinished steps. */
function isJobStillRelevant(job: string, run: Run): boolean {
  const [, id, attempt] = JOB_NAME.exec(job) ?? []
  const step = id === undefined ? undefined : run.steps.get(id)
  if (step === undefined) return true
  if (step.state === 'done') return false
  return Number(attempt) > step.attempt || (step.state !== 'waiting' && Number(attempt) === step.attempt)
}

/** Matches timestamp members in JSON: names that end in `Ms`, except durations such as `afterMs`. */
const TIMESTAMP_MEMBER = /(?<!fter)Ms":(\d+)/g

/** Replaces recent timestamps with their age, and old timestamps with their rank. */
function makeTimestampsRelative(json: string, nowMs: number): string {
  const isSettled = (atMs: number, before: string): boolean =>
    atMs <= nowMs - SETTLED_MS && !before.endsWith('From')
  const settled = new Set<number>()
  for (const { 1: digits, index } of json.matchAll(TIMESTAMP_MEMBER)) {
    const atMs = Number(digits)
    if (isSettled(atMs, json.slice(index - 4, index))) settled.add(atMs)
  }
  const places = new Map([...settled].sort((a, b) => a - b).map((atMs, place) => [atMs, place]))
  return json.replace(TIMESTAMP_MEMBER, (_, digits: string, index: number) => {
    const atMs = Number(digits)
    return isSettled(atMs, json.slice(index - 4, index))
      ? `Ms":"${String(places.get(atMs))}th"`
      : `Ms":"${String(nowMs - atMs)} ago"`
  })
}
