import { existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { compilePlan, stableFacts } from '../../catalog/compile.ts'
import { products } from '../../catalog/index.ts'
import type { Product } from '../../catalog/product.ts'
import { Unreachable } from '../../hosts/session.ts'
import { digest } from '../../plan/canonical.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { forecastPlan } from '../../plan/preview.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { FactRef, HostName, Plan, Step } from '../../plan/step.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import { planWithoutHosts } from '../../plan/without.ts'
import type { JournalContents } from '../../run/journal.ts'
import { createReplica, type JournalReplica, chooseReplicaHosts } from '../../run/replicate.ts'
import { type LeaseEndResult, fenceSessions } from '../../run/lease.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { countForecasts, type PlanReport } from '../../views/text.ts'
import type { ValidPlaybook } from '../reach/load.ts'
import { requireReachable } from '../reach/readHosts.ts'
import { reportSlowHostsDuring } from '../reach/slowHosts.ts'
import { exits, Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import type { OnFailure } from '../terminal/options.ts'
import { parseDurationFlag } from '../terminal/seconds.ts'
import { type LockedHosts, lockHosts, unlockHosts } from './lock.ts'
import { requireNoRunningCommands, requireInDoubt } from './mayResume.ts'
import { formatChangedFacts } from './changedFacts.ts'
import { hasUnresolvedSteps } from './openCommands.ts'
import { areFactsStable } from './stableFacts.ts'
import {
  discardRun,
  readRunFiles,
  type StoredRun,
  loadRun,
  type RunOrigin,
  readRunJournal,
  type RunFolder,
  formatRunArgument,
} from './runFolder.ts'
import { type JournaledRun, runJournaled } from './runJournaled.ts'

export interface LockedRun extends Omit<JournaledRun, 'guard'> {
  /** Hosts to lock: all hosts of the plan except the excluded ones. */
  readonly scope: readonly HostName[]
  /** Ids of the runs that this run replaces or rolls back. */
  readonly continues?: readonly string[]
  /** How long to wait for hosts that another run holds, such as '10m'. */
  readonly lockTimeout: string | undefined
  /** The operator's reason for running although the hosts are frozen. */
  readonly despiteFreeze?: string | undefined
  /** With 'rollback', the hosts stay locked after a failure, for the rollback that follows. */
  readonly onFailure?: OnFailure
  /** Called with the host state that was read after locking. @throws Quit if the plan no longer matches that state */
  readonly requireStillFits?: (facts: Facts) => void
}

/** Lists the hosts that a plan uses, minus the excluded ones. */
export function listHostsToLock(plan: Plan): readonly HostName[] {
  return listInvolvedHosts(plan).filter(host => plan.without?.hosts.includes(host) !== true)
}

/** Marker file next to a run's copies on the hosts. Contains the id of the run that replaced it or rolled it back. */
export const REPLACED_MARKER = 'wound.kept'

/** Maximum wait for replication at the end of a run. */
const SETTLE_MS = 5_000

const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms).unref())

/** Facts up to this age may be reused after locking, if no other controller has held a host in between. */
const REUSE_FACTS_MS = 20_000

/**
 * Locks the hosts, reads them again, runs the plan and releases the hosts. Returns the exit code.
 * @throws Quit if another controller holds one of the hosts
 */
export async function runLocked(job: LockedRun): Promise<number> {
  const { plan, sessions, io, at } = job
  const held = await reportSlowHostsDuring(sessions, io.err, watched =>
    lockScope({ ...job, sessions: watched }),
  )
  let code: number = exits.bug
  let replicated: Promise<unknown> = Promise.resolve()
  let ended: LeaseEndResult | undefined
  try {
    // Read the journal again, because another process may have resumed the run before the lock was taken.
    const past = job.past && readRunJournal(at)
    await requireEarlierCommandsEnded(job, past)
    const refs = [...job.observed.refs, ...listPlanQueries(plan)]
    const facts = await reportSlowHostsDuring(sessions, io.err, watched =>
      readFactsUnderLock(refs, held, { ...job, sessions: watched }),
    )
    const replica = startReplication(job, past)
    code = await runJournaled({
      ...job,
      ...(past && { past }),
      observed: { facts, refs },
      sessions: fenceSessions(sessions, held.lease),
      continued: held.lease.continued,
      guard: {
        beat: () => held.lease.beat(),
        keep: (record, isIntent) => replica.append('journal.kept', record, isIntent),
      },
    })
    replicated = Promise.all([replica, ...markReplacedRuns(job)].map(copy => copy.settle(SETTLE_MS)))
  } catch (error) {
    if (error instanceof Quit) code = exits[error.exit]
    throw error
  } finally {
    ;[ended] = await Promise.all([releaseHosts(held, code, job), replicated])
    discardUnlessHeld(at, ended.untold, io)
  }
  const [lostHost] = ended.lost
  if (lostHost === undefined) return code
  io.err(
    `${lostHost} was taken over by somebody else during this run; runbook lock status FILE shows by whom\n`,
  )
  return exits.locked
}

/**
 * Checks again, now that the hosts are locked, that no earlier command is running.
 * Hosts work through a batch on their own.
 */
async function requireEarlierCommandsEnded(job: LockedRun, past: JournalContents | undefined): Promise<void> {
  const { at, plan, assume, sessions } = job
  if (assume && past) {
    requireInDoubt({ at, plan, past }, assume.step)
    await requireNoRunningCommands({ at, plan, past }, sessions, assume.step)
  }
  const [replacedId] = past === undefined ? (job.continues ?? []) : []
  if (replacedId !== undefined)
    await requireNoRunningCommands(loadRun(dirname(at.folder), replacedId), sessions)
}

function startReplication(
  { at, plan, scope, sessions }: LockedRun,
  past: JournalContents | undefined,
): JournalReplica {
  const hosts = chooseReplicaHosts(scope.flatMap(name => plan.hosts[name] ?? []))
  const replica = createReplica(at.id, hosts, sessions, sleep, past === undefined)
  const files = readRunFiles(at)
  replica.append('plan.kept', files.plan)
  replica.append('run.kept', files.run)
  if (past) replica.append('journal.kept', readFileSync(at.journal).subarray(0, past.bytes))
  return replica
}

/** Marks the replaced runs on the hosts, so that another machine cannot resume its own copy of them. */
function markReplacedRuns({ at, continues = [], scope, sessions }: LockedRun): readonly JournalReplica[] {
  return continues.map(replacedId => {
    const replica = createReplica(replacedId, scope, sessions, sleep)
    replica.append(REPLACED_MARKER, `${at.id}\n`)
    return replica
  })
}

/**
 * Reads the facts under the lock, because the hosts may have changed since planning. Recent facts are reused if no
 * other controller has held the hosts and the facts cannot change on their own.
 */
async function readFactsUnderLock(
  refs: readonly FactRef[],
  { untouched }: LockedHosts,
  { observed, world, sessions, scope, requireStillFits }: LockedRun,
): Promise<Facts> {
  const { before } = observed
  const isTooOld = before === undefined || world.clock.now() - before.atMs >= REUSE_FACTS_MS
  const canReuse = !isTooOld && untouched && areFactsStable(observed.refs, observed.facts, world.facts)
  const reusedKeys = new Set(canReuse ? observed.refs.map(factKey) : [])
  const current = await readFactsFromHosts(
    refs.filter(ref => !reusedKeys.has(factKey(ref))),
    world,
    sessions,
  )
  requireReachable({
    unreachable: new Map([...current.unreachable].filter(([host]) => scope.includes(host))),
  })
  const facts = canReuse ? new Map([...observed.facts, ...current.facts]) : current.facts
  if (!canReuse) requireStillFits?.(facts)
  return facts
}

/**
 * Deletes the folder of a run that never started, unless hosts may still be locked: `runbook abandon` needs the
 * folder.
 */
function discardUnlessHeld(at: RunFolder, hosts: readonly HostName[], io: Io): void {
  if (existsSync(at.journal)) return
  if (hosts.length === 0) discardRun(at)
  else
    io.err(
      `run ${at.id} never began, but ${hosts.join(', ')} may still be locked by it: runbook abandon ${formatRunArgument(at, io.cwd)} releases the lock\n`,
    )
}

async function lockScope({
  scope,
  plan,
  sessions,
  at,
  continues,
  lockTimeout,
  despiteFreeze,
  observed,
  io,
}: LockedRun): Promise<LockedHosts> {
  let unsure: readonly HostName[] = []
  try {
    const lockTimeoutSeconds = parseDurationFlag(lockTimeout ?? '0s', '--lock-timeout')
    const { by } = JSON.parse(readRunFiles(at).run) as RunOrigin
    return await lockHosts(scope, plan, sessions, {
      run: at.id,
      backup: by?.verb === 'backup',
      lockTimeoutSeconds,
      io,
      ...(continues && { continues }),
      ...(despiteFreeze !== undefined && { despiteFreeze }),
      ...(observed.before && { before: observed.before }),
      onUnsure: hosts => void (unsure = hosts),
    })
  } catch (error) {
    discardUnlessHeld(at, unsure, io)
    // Report a host that became unreachable after planning like any other unreachable host.
    if (error instanceof Unreachable) requireReachable({ unreachable: new Map([[error.host, error]]) })
    throw error
  }
}

/**
 * Releases the hosts. They stay blocked for other runs if commands may still be running, if a rollback follows, or if
 * this run failed to replace an unresolved run.
 */
async function releaseHosts(held: LockedHosts, code: number, job: LockedRun): Promise<LeaseEndResult> {
  const { io, onFailure } = job
  const staysBlocked =
    (code === exits.failed && onFailure === 'rollback') || (code !== exits.ok && hasUnresolvedSteps(job))
  const result = Object.entries(exits).find(([, number]) => number === code)?.[0] ?? String(code)
  const unreplaced = findUnreplacedRun(job)
  const ended = await unlockHosts(
    held,
    staysBlocked || unreplaced !== undefined ? 'left' : 'released',
    result,
    io,
  )
  if (unreplaced === undefined || ended.lost.length > 0) return ended
  const lockOptions = { run: unreplaced.at.id, continues: [job.at.id], lockTimeoutSeconds: 0, io }
  // Lock each host again for the earlier run.
  // Do so host by host, so that an unreachable host does not affect the others.
  await Promise.allSettled(
    job.scope.map(async host =>
      unlockHosts(await lockHosts([host], unreplaced.plan, job.sessions, lockOptions), 'left', result, io),
    ),
  )
  return ended
}

/** Returns the unfinished earlier run that this run was meant to replace, if this run never started. */
function findUnreplacedRun({ at, continues }: LockedRun): StoredRun | undefined {
  const [id] = continues ?? []
  if (id === undefined || existsSync(at.journal)) return undefined
  const old = loadRun(dirname(at.folder), id)
  return hasUnresolvedSteps(old) ? old : undefined
}

/**
 * Removes the `mayFollow` hints before plans are compared.
 * They vary with timing and are checked again just before each step.
 */
function withoutMayFollow(step: Step): Omit<Step, 'mayFollow'> {
  const { mayFollow: _, ...rest } = step
  return rest
}

/** Finds steps that the approved plan showed as already done, but that would run now. */
function findUnapprovedSteps(plan: Plan, facts: Facts, outlooks: PlanReport['outlooks']): readonly Step[] {
  const doneInPlan = new Set(outlooks.flatMap(({ step, will }) => (will === 'hold' ? [step] : [])))
  const runsNow = new Set(
    forecastPlan(plan, facts).flatMap(({ step, will }) => (will === 'run' ? [step] : [])),
  )
  return plan.steps.filter(({ id }) => doneInPlan.has(id) && runsNow.has(id))
}

/**
 * Runs a new plan under the lock, after verifying that the hosts still match the plan. A plan that changes nothing
 * runs without a lock.
 */
export async function lockAndRun(
  { topology, digest: playbook }: Pick<ValidPlaybook, 'topology' | 'digest'>,
  { plan, outlooks }: Pick<PlanReport, 'plan' | 'outlooks'>,
  {
    lockTimeout,
    despiteFreeze,
    continues,
    onFailure,
    of = products,
  }: {
    readonly lockTimeout?: string
    readonly despiteFreeze?: string
    readonly continues?: readonly string[]
    readonly onFailure?: OnFailure
    /** Products that the plan was compiled from. Defaults to all products. */
    readonly of?: readonly Product[]
  },
  job: JournaledRun,
): Promise<number> {
  const { run, depend } = countForecasts(outlooks)
  // Lock even for an empty plan if a run is being replaced, because that run may still hold hosts.
  if (run + depend === 0 && continues === undefined) return runJournaled(job)
  return runLocked({
    ...job,
    scope: listHostsToLock(plan),
    ...(continues && { continues }),
    ...(onFailure && { onFailure }),
    lockTimeout,
    despiteFreeze,
    requireStillFits(facts) {
      const recompiled = compilePlan(topology, playbook, of, facts)
      const currentPlan = planWithoutHosts(recompiled, plan.without?.hosts ?? [], facts).plan
      const isSame =
        digest(currentPlan.steps.map(withoutMayFollow)) === digest(plan.steps.map(withoutMayFollow))
      const unapproved = isSame ? findUnapprovedSteps(currentPlan, facts, outlooks) : []
      if (isSame && unapproved.length === 0) return
      const before = stableFacts(of, job.observed.facts)
      // Compare only the facts that were read both before and after locking.
      const after = new Map([...facts].filter(([key]) => before.has(key)))
      throw new Quit(
        'stale',
        [
          'the cluster was changed between the plan and the lock on its hosts',
          ...formatChangedFacts(before, after),
          ...unapproved.map(
            ({ title }) => `  the plan showed this step as done, but it would run now: ${title}`,
          ),
        ].join('\n'),
        'nothing was changed by this run; run the same command again to see the new plan',
      )
    },
  })
}
