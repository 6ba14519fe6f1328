import type { LeaseStatus } from '../hosts/agent/lease.ts'
import { Unreachable } from '../hosts/session.ts'
import type { HostName } from '../plan/step.ts'
import { parseStored } from '../plan/stored.ts'
import {
  createLease,
  deductTimeFromFreeze,
  endOwnLocks,
  type HostLock,
  type Lease,
  type LeaseSnapshot,
} from './lease.ts'
import {
  sendLeaseRequest,
  pickAuditFields,
  type LeaseEnding,
  type Holder,
  type HostLease,
  deriveLeaseStateFromStatus,
  readLeases,
  readLeaseStatus,
} from './leaseState.ts'
import { type Clock, monotonicMs, type Sessions } from './runtime.ts'

export interface TakeLeaseOptions {
  readonly nonce: string
  /** Ids of the runs being resumed or rolled back. The host locks that they left behind may be taken over. */
  readonly continues: readonly string[]
  /** True if the holder's process is known to have exited. */
  readonly hasProcessExited: (holder: Holder) => boolean
  readonly mayBypassFreeze?: (freeze: Holder) => boolean
  /** Lifts the change freeze permanently, instead of restoring it after the run. */
  readonly thaws?: true
  /** How long to wait for a host lock that another runbook process holds. */
  readonly waitSeconds: number
  readonly onWait: (blocked: HostLease) => void
  readonly clock: Clock
  readonly signal?: AbortSignal
  /** An earlier snapshot of the hosts' locks. Passing it saves one round trip. */
  readonly before?: LeaseSnapshot
  /** Called if locking fails, with the hosts that did not respond and may therefore still be locked. */
  readonly onUnsure?: (hosts: readonly HostName[]) => void
  /** Called for each host whose disk is full, and that therefore stores the new lock in memory. */
  readonly onInMemory?: (host: HostName) => void
}

export type TakeLeaseResult =
  | {
      readonly lease: Lease
      /** True if no other runbook process has locked any of the hosts since their locks were last read. */
      readonly untouched: boolean
    }
  | { readonly blocked: HostLease }

const RETRY_MS = 2_000
/** Time within which a competing runbook process releases its host locks after failing to get all of them. */
const WITHDRAW_WITHIN_MS = 2_000
const POLL_MS = 100
/** How long a host is certain to keep the records of a run's jobs. */
const JOB_RETENTION_SECONDS = 30 * 86_400

/**
 * Locks all hosts or none. The first attempt asks all hosts in parallel. If two runbook processes collide, both release
 * their locks and retry one host at a time in name order, so that one process wins.
 * @throws Unreachable, after releasing the locks already taken
 */
export async function takeLease(
  hosts: readonly HostName[],
  sessions: Sessions,
  holder: Holder,
  options: TakeLeaseOptions,
): Promise<TakeLeaseResult> {
  const { clock, waitSeconds, onWait, signal } = options
  const untilMs = monotonicMs(clock) + waitSeconds * 1000
  const sorted = [...hosts].sort()
  let snapshot = getCachedLeasesIfAllCanBeTaken(sorted, options)
  let hasCollided = false
  for (;;) {
    const leases = snapshot ?? (await readLeasesOrThrow(sorted, sessions))
    let blocked = leases.find(state => !canTakeLease(state, options))
    if (blocked === undefined) {
      const order = hasCollided ? 'oneByOne' : 'allAtOnce'
      const taken = await tryTakeAll(leases, order, { ...options, sessions, holder })
      if ('lease' in taken) return { ...taken, untouched: taken.untouched && snapshot !== undefined }
      blocked = taken.blocked
      hasCollided = true
    }
    snapshot = undefined
    if (hasCollided && (await waitForCompetitorToWithdrawLease(blocked, sessions, clock))) continue
    const isDeadBackup = blocked.holder?.backup === true && options.hasProcessExited(blocked.holder)
    const isWaitOver = monotonicMs(clock) >= untilMs || signal?.aborted === true
    if (blocked.state === 'interrupted' || isDeadBackup || isWaitOver) return { blocked }
    onWait(blocked)
    await clock.sleep(Math.max(0, Math.min(RETRY_MS, untilMs - monotonicMs(clock))))
  }
}

async function readLeasesOrThrow(hosts: readonly HostName[], sessions: Sessions) {
  const { leases, unreachable: connectionErrors } = await readLeases(hosts, sessions)
  if (connectionErrors[0]) throw connectionErrors[0]
  return leases
}

function getCachedLeasesIfAllCanBeTaken(hosts: readonly HostName[], options: TakeLeaseOptions) {
  const cachedStatusByHost = options.before?.leases
  const leases = hosts.flatMap(host => {
    const status = cachedStatusByHost?.get(host)
    return status === undefined ? [] : [deriveLeaseStateFromStatus(host, status)]
  })
  const areAllAvailable =
    leases.length === hosts.length && leases.every(lease => canTakeLease(lease, options))
  return areAllAvailable ? leases : undefined
}

async function waitForCompetitorToWithdrawLease(
  { host, epoch, state, ageSeconds = 0 }: HostLease,
  sessions: Sessions,
  clock: Clock,
): Promise<boolean> {
  const untilMs = monotonicMs(clock) + WITHDRAW_WITHIN_MS
  if (state === 'free') return true
  const isTooOldToBeWithdrawn = ageSeconds * 1000 > WITHDRAW_WITHIN_MS
  if (state !== 'held' || isTooOldToBeWithdrawn) return false
  for (;;) {
    const status = await readLeaseStatus(host, sessions)
    const hasChangedHands = status.epoch !== epoch
    if (hasChangedHands) return true
    if (status.ended !== undefined)
      return parseStored<LeaseEnding>('leaseEnding', status.ended).content?.how === 'withdrawn'
    if (monotonicMs(clock) >= untilMs) return false
    await clock.sleep(POLL_MS)
  }
}

interface Taker extends TakeLeaseOptions {
  readonly sessions: Sessions
  readonly holder: Holder
}

interface TakenLock extends HostLock {
  readonly outcome: 'taken'
  readonly previousLease: HostLease
  readonly isFirstTry: boolean
}

type Attempt =
  | TakenLock
  | { readonly outcome: 'blocked'; readonly lease: HostLease }
  | {
      readonly outcome: 'failed'
      readonly host: HostName
      readonly error: unknown
      readonly mayBeLocked: boolean
    }

/** Tries to lock all hosts. If any host cannot be locked, releases the locks already taken. */
async function tryTakeAll(
  leases: readonly HostLease[],
  order: 'allAtOnce' | 'oneByOne',
  taker: Taker,
): Promise<TakeLeaseResult> {
  const attempts = await (order === 'oneByOne'
    ? takeUntilRefused(leases, taker)
    : Promise.all(leases.map(lease => takeLock(lease, taker))))
  const taken = attempts.filter(attempt => attempt.outcome === 'taken')
  if (taken.length === leases.length)
    return {
      lease: createLeaseOverLockedHosts(taken, taker),
      untouched: taken.every(lock => lock.isFirstTry),
    }

  const failures = attempts.filter(attempt => attempt.outcome === 'failed')
  const unanswered = failures.filter(failure => failure.mayBeLocked).map(failure => failure.host)
  const withdrawals = taken.map(lock => ({ ...lock, ending: describeGivingLockBack(lock, taker.holder) }))
  const audit = buildAuditEntry(taker.holder, 'stepped back')
  const { unreleasedHosts } = await endOwnLocks(withdrawals, taker.sessions, audit)
  const unsureHosts = [...unanswered, ...unreleasedHosts].sort()
  if (unsureHosts.length > 0) taker.onUnsure?.(unsureHosts)

  const blocked = attempts.find(attempt => attempt.outcome === 'blocked')
  if (blocked) return { blocked: blocked.lease }
  throw failures[0]?.error
}

async function takeUntilRefused(leases: readonly HostLease[], taker: Taker): Promise<readonly Attempt[]> {
  const attempts: Attempt[] = []
  for (const lease of leases) {
    const attempt = await takeLock(lease, taker)
    attempts.push(attempt)
    if (attempt.outcome !== 'taken') break
  }
  return attempts
}

/** Locks one host. If another process has taken and released the lock since we last read it, tries again. */
async function takeLock(current: HostLease, taker: Taker, isFirstTry = true): Promise<Attempt> {
  const { host, epoch } = current
  const { nonce, holder, sessions, clock } = taker
  const freeze = taker.thaws ? undefined : findFreezeToRestoreAfterRun(current)
  const suspendedFreeze = freeze && { holder: freeze, fromMs: monotonicMs(clock) }
  const record = JSON.stringify({ ...holder, ...(freeze && { frozen: freeze }) })
  const audit = JSON.stringify(buildAuditEntry(holder, holder.state === 'frozen' ? 'froze' : 'began'))
  let status: LeaseStatus
  try {
    status = await sendLeaseRequest(host, sessions, { verb: 'take', nonce, record, audit, over: epoch })
  } catch (error) {
    return { outcome: 'failed', host, error, mayBeLocked: true }
  }
  if (status.writeError !== undefined) {
    const message = `${host} cannot write its lock file: ${status.writeError}`
    const help = `Check whether this host's disk is full or read-only. To free space without a lock: runbook exec ${host} -f FILE -- rm PATH`
    const error = new Unreachable(host, 'lost', message, help)
    return { outcome: 'failed', host, error, mayBeLocked: false }
  }
  const isOurs = status.nonce === nonce && status.ended === undefined
  const fence = { epoch: status.epoch, nonce }
  if (isOurs && status.isInMemory) taker.onInMemory?.(host)
  if (isOurs) return { outcome: 'taken', host, fence, previousLease: current, suspendedFreeze, isFirstTry }
  const lease = deriveLeaseStateFromStatus(host, status)
  const isAvailableAgain = lease.epoch !== epoch && canTakeLease(lease, taker)
  return isAvailableAgain ? takeLock(lease, taker, false) : { outcome: 'blocked', lease }
}

function buildAuditEntry(holder: Holder, did: string): object {
  return { at: holder.since, ...pickAuditFields(holder), did }
}

function createLeaseOverLockedHosts(
  hostLocks: readonly TakenLock[],
  { holder, sessions, clock }: Taker,
): Lease {
  const withJobRecords = hostLocks.filter(lock => wasLastLockedRecentlyBy(lock.previousLease, holder.run))
  const resumableHosts = new Set(withJobRecords.map(({ host }) => host))
  return createLease(hostLocks, resumableHosts, sessions, clock)
}

const wasLockedByOthersMeanwhile = (lease: HostLease): boolean => lease.since === true

function wasLastLockedRecentlyBy(lease: HostLease, runId: string): boolean {
  const { state, holder, ageSeconds = Infinity } = lease
  const isStillLockedByRun = state !== 'free' && holder?.run === runId && !lease.hasRebooted
  return isStillLockedByRun && !wasLockedByOthersMeanwhile(lease) && ageSeconds < JOB_RETENTION_SECONDS
}

function describeGivingLockBack(lock: TakenLock, { who, since: attemptedAt }: Holder): LeaseEnding {
  const previousHolder = findHolderDisplacedByLock(lock)
  return { how: 'withdrawn', at: attemptedAt, who, ...(previousHolder && { before: previousHolder }) }
}

function findHolderDisplacedByLock({ previousLease, suspendedFreeze }: TakenLock): Holder | undefined {
  if (previousLease.state === 'free') return undefined
  const hasDisplacedChangeFreeze = previousLease.state === 'frozen' && suspendedFreeze !== undefined
  return hasDisplacedChangeFreeze ? suspendedFreeze.holder : previousLease.holder
}

function findFreezeToRestoreAfterRun(lease: HostLease): Holder | undefined {
  const { state, holder, leftSeconds, ageSeconds: elapsedSeconds = 0 } = lease
  if (state === 'free' || holder === undefined) return undefined
  if (state === 'frozen') return { ...holder, ...(leftSeconds !== undefined && { ttlSeconds: leftSeconds }) }
  const freezeSuspendedByEarlierRun = holder.frozen
  return freezeSuspendedByEarlierRun && deductTimeFromFreeze(freezeSuspendedByEarlierRun, elapsedSeconds)
}

function canTakeLease(
  { state, holder }: HostLease,
  { continues: resumedRunIds, hasProcessExited, mayBypassFreeze }: TakeLeaseOptions,
): boolean {
  if (state === 'free') return true
  if (state === 'frozen') return holder !== undefined && mayBypassFreeze?.(holder) === true
  if (holder === undefined || !resumedRunIds.includes(holder.run)) return false
  return state === 'interrupted' || hasProcessExited(holder)
}
