import type { Fence, LeaseStatus } from '../hosts/agent/lease.ts'
import { guardEffects } from '../hosts/guard.ts'
import { Unreachable } from '../hosts/session.ts'
import type { HostName } from '../plan/step.ts'
import { parseStored } from '../plan/stored.ts'
import {
  sendLeaseRequest,
  pickAuditFields,
  type LeaseEnding,
  type Holder,
  type HostLease,
  deriveLeaseStateFromStatus,
  readLeases,
} from './leaseState.ts'
import { type Clock, monotonicMs, type Sessions } from './world.ts'

/**
 * The locks (leases) that a run holds on its hosts. Each host checks its lock before every command, so a run that has
 * lost a lock without noticing cannot change that host.
 */
export interface Lease {
  readonly fences: ReadonlyMap<HostName, Fence>
  /** On a resume: the hosts that have neither rebooted nor been locked by another run since the interruption. */
  readonly continued: ReadonlySet<HostName>
  /** Sends a heartbeat to every host. Returns a host whose lease was lost, if any. Unreachable hosts are ignored. */
  beat(): Promise<HostName | undefined>
  end(how: LeaseEnding, audit: object): Promise<LeaseEndResult>
}

export interface LeaseEndResult {
  /** Hosts whose lock could not be released. The lock expires there by itself. */
  readonly unreleasedHosts: readonly HostName[]
  /** Hosts whose lock another runbook process had already taken over. */
  readonly lost: readonly HostName[]
}

export interface LeaseSnapshot {
  readonly atMs: number
  readonly leases: ReadonlyMap<HostName, LeaseStatus>
}

export interface TakeLeaseOptions {
  readonly nonce: string
  /** Ids of the runs being resumed or rolled back. The host locks that they left behind may be taken over. */
  readonly continues: readonly string[]
  /** True if the holder's process is known to have exited. */
  readonly hasProcessExited: (holder: Holder) => boolean
  /** True if this run may proceed although the hosts are under a change freeze. */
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
      const taken = await tryTakeAll(leases, hasCollided, sessions, holder, options)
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
  const { seen: leases, unreachable: connectionErrors } = await readLeases(hosts, sessions)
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

/** Waits briefly to see whether a competing runbook process gives up its lock because it could not lock all hosts. */
async function waitForCompetitorToWithdrawLease(
  { host, epoch, state, ageSeconds = 0 }: HostLease,
  sessions: Sessions,
  clock: Clock,
): Promise<boolean> {
  const untilMs = monotonicMs(clock) + WITHDRAW_WITHIN_MS
  if (state === 'free') return true
  if (state !== 'held' || ageSeconds * 1000 > WITHDRAW_WITHIN_MS) return false
  for (;;) {
    const status = await sendLeaseRequest(host, sessions, { verb: 'look' })
    if (status.epoch !== epoch) return true
    if (status.ended !== undefined)
      return parseStored<LeaseEnding>('leaseEnding', status.ended).content?.how === 'withdrawn'
    if (monotonicMs(clock) >= untilMs) return false
    await clock.sleep(POLL_MS)
  }
}

async function tryTakeAll(
  leases: readonly HostLease[],
  isInOrder: boolean,
  sessions: Sessions,
  holder: Holder,
  options: TakeLeaseOptions,
): Promise<TakeLeaseResult> {
  const { nonce } = options
  const fences = new Map<HostName, Fence>()
  const continued = new Set<HostName>()
  const unfinishedRuns = new Map<HostName, Holder>()
  const unsure = new Set<HostName>()
  /** Change freezes (locks that block all runs) that this run suspends, and restores when it releases the hosts. */
  const freezes = new Map<HostName, SuspendedFreeze>()
  const audit = JSON.stringify({
    at: holder.since,
    ...pickAuditFields(holder),
    did: holder.state === 'frozen' ? 'froze' : 'began',
  })
  let untouched = true
  /** Tries to take one host's lease. Returns the blocking lease on failure. */
  const take = async (current: HostLease): Promise<HostLease | undefined> => {
    const { host, epoch, state, holder: before, ageSeconds, since } = current
    const freeze = options.thaws ? undefined : findActiveChangeFreeze(current)
    if (freeze !== undefined) freezes.set(host, { freeze, fromMs: monotonicMs(options.clock) })
    const record = JSON.stringify({ ...holder, ...(freeze && { frozen: freeze }) })
    unsure.add(host)
    const status = await sendLeaseRequest(host, sessions, { verb: 'take', nonce, record, audit, over: epoch })
    unsure.delete(host)
    if (status.writeError !== undefined) {
      const message = `${host} cannot write its lock file: ${status.writeError}`
      throw new Unreachable(host, 'lost', message, 'Look at the disk of this host (full, read-only?).')
    }
    if (status.nonce !== nonce || status.ended !== undefined) {
      untouched = false
      // Another process took the host's lock first. Try again if that process has already released the lock.
      const now = deriveLeaseStateFromStatus(host, status)
      return now.epoch !== epoch && canTakeLease(now, options) ? take(now) : now
    }
    fences.set(host, { epoch: status.epoch, nonce })
    if (state === 'free' || before === undefined) return undefined
    unfinishedRuns.set(host, state === 'frozen' && freeze !== undefined ? freeze : before)
    if (before.run === holder.run && !since && (ageSeconds ?? Infinity) < JOB_RETENTION_SECONDS)
      continued.add(host)
    return undefined
  }
  const lease = createLease(fences, continued, sessions, { freezes, clock: options.clock })
  const { blocked, error } = await takeEach(leases, isInOrder, take)
  if (blocked === undefined && error === undefined) return { lease, untouched }
  const steppedBack = { at: holder.since, ...pickAuditFields(holder), did: 'stepped back' }
  await Promise.all(
    [...fences].map(async ([host, fence]) => {
      const before = unfinishedRuns.get(host)
      const ending: LeaseEnding = {
        how: 'withdrawn',
        at: holder.since,
        who: holder.who,
        ...(before && { before }),
      }
      const hostLease = createLease(new Map([[host, fence]]), continued, sessions)
      const { unreleasedHosts } = await hostLease.end(ending, steppedBack)
      if (unreleasedHosts.length > 0) unsure.add(host)
    }),
  )
  if (unsure.size > 0) options.onUnsure?.([...unsure].sort())
  if (blocked === undefined) throw error
  return { blocked }
}

async function takeEach(
  leases: readonly HostLease[],
  isInOrder: boolean,
  take: (lease: HostLease) => Promise<HostLease | undefined>,
): Promise<{ readonly blocked: HostLease | undefined; readonly error: unknown }> {
  let blocked: HostLease | undefined
  let error: unknown
  if (isInOrder) {
    for (const current of leases) {
      blocked = await take(current).catch((thrown: unknown) => void (error = thrown))
      if (blocked !== undefined || error !== undefined) break
    }
  } else {
    const results = await Promise.allSettled(leases.map(take))
    for (const result of results)
      if (result.status === 'rejected') error ??= result.reason
      else blocked ??= result.value
  }
  return { blocked, error }
}

interface SuspendedFreeze {
  readonly freeze: Holder
  /** When the change freeze was suspended, by the run's monotonic clock. */
  readonly fromMs: number
}

function findActiveChangeFreeze(lease: HostLease): Holder | undefined {
  const { state, holder, leftSeconds, ageSeconds = 0 } = lease
  if (state === 'frozen' && holder !== undefined)
    return { ...holder, ...(leftSeconds !== undefined && { ttlSeconds: leftSeconds }) }
  const suspendedFreeze = state === 'free' ? undefined : holder?.frozen
  return suspendedFreeze && shortenChangeFreeze(suspendedFreeze, ageSeconds)
}

function shortenChangeFreeze(freeze: Holder, bySeconds: number): Holder {
  if (freeze.ttlSeconds === undefined) return freeze
  return { ...freeze, ttlSeconds: Math.max(0, Math.round(freeze.ttlSeconds - bySeconds)) }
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

function createLease(
  fences: ReadonlyMap<HostName, Fence>,
  continued: ReadonlySet<HostName>,
  sessions: Sessions,
  suspended?: { readonly freezes: ReadonlyMap<HostName, SuspendedFreeze>; readonly clock: Clock },
): Lease {
  const beating = new Set<HostName>()
  return {
    fences,
    continued,
    async beat() {
      const lost = await Promise.all(
        [...fences].map(async ([host, { epoch, nonce }]) => {
          // Skip a host that has not answered the previous heartbeat yet.
          if (beating.has(host)) return undefined
          beating.add(host)
          try {
            const status = await sendLeaseRequest(host, sessions, { verb: 'beat', epoch })
            return status.epoch !== epoch || status.nonce !== nonce || status.ended !== undefined
              ? host
              : undefined
          } catch (error) {
            if (error instanceof Unreachable) return undefined
            throw error
          } finally {
            beating.delete(host)
          }
        }),
      )
      return lost.find(host => host !== undefined)
    },
    async end(how, audit) {
      /**
       * Builds the record that releases a host's lock. If this run suspended a change freeze, the record puts the freeze back.
       */
      const recordFor = (host: HostName): string => {
        const frozen = how.how === 'released' ? suspended?.freezes.get(host) : undefined
        if (suspended === undefined || frozen === undefined) return JSON.stringify(how)
        const suspendedSeconds = (monotonicMs(suspended.clock) - frozen.fromMs) / 1000
        return JSON.stringify({ ...how, before: shortenChangeFreeze(frozen.freeze, suspendedSeconds) })
      }
      const line = JSON.stringify(audit)
      const unreleasedHosts: HostName[] = []
      const lost: HostName[] = []
      await Promise.all(
        [...fences].map(async ([host, { epoch }]) => {
          const record = recordFor(host)
          try {
            const status = await sendLeaseRequest(host, sessions, { verb: 'end', epoch, record, audit: line })
            if (status.writeError !== undefined) unreleasedHosts.push(host)
            // Report the lock as lost if another process ended or replaced it.
            // A newer lock is harmless if the release request was sent twice: the first request may have freed the host for
            // another run.
            else if (status.epoch === epoch ? status.ended !== record : status.again !== true) lost.push(host)
          } catch (error) {
            if (!(error instanceof Unreachable)) throw error
            unreleasedHosts.push(host)
          }
        }),
      )
      return { unreleasedHosts: unreleasedHosts.sort(), lost: lost.sort() }
    },
  }
}

/** Releases a host's lock, no matter which run holds it. */
export async function endLease(
  { host, epoch }: HostLease,
  sessions: Sessions,
  ending: LeaseEnding,
  audit: object,
): Promise<void> {
  const record = JSON.stringify(ending)
  await sendLeaseRequest(host, sessions, { verb: 'end', epoch, record, audit: JSON.stringify(audit) })
}

export function wrapSessionsWithLockCheck(sessions: Sessions, { fences }: Pick<Lease, 'fences'>): Sessions {
  return {
    async to(name) {
      const session = await sessions.to(name)
      const fence = fences.get(name)
      return fence === undefined ? session : guardEffects(session, { fence })
    },
    closeAll: () => sessions.closeAll(),
  }
}
