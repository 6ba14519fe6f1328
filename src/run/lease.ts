import type { Fence, LeaseStatus } from '../hosts/agent/lease.ts'
import { guardEffects } from '../hosts/guard.ts'
import { Unreachable } from '../hosts/session.ts'
import type { HostName } from '../plan/step.ts'
import {
  sendLeaseRequest,
  pickAuditFields,
  type LeaseEnding,
  type Holder,
  type HostLease,
  interpretLease,
  readLeases,
} from './leaseState.ts'
import { type Clock, monotonicMs, type Sessions } from './world.ts'

/**
 * A host judges a lease's age by its own clock, and checks before each command that the message came under the newest
 * lease. So a controller that slept through the loss of its lease starts nothing. Hosts also report previous holders.
 * If there was no other holder, a run on hosts that are in no cluster yet reuses answers that are up to 20 s old.
 */

/** The locks (leases) that a run holds on all its hosts. */
export interface Lease {
  readonly fences: ReadonlyMap<HostName, Fence>
  /**
   * Hosts whose lock was taken over directly from an earlier part of this run, with no other holder or reboot in
   * between.
   */
  readonly continued: ReadonlySet<HostName>
  /** Sends a heartbeat to every host. Returns a host whose lease was lost, if any. Unreachable hosts are ignored. */
  beat(): Promise<HostName | undefined>
  end(how: LeaseEnding, audit: object): Promise<LeaseEndResult>
}

export interface LeaseEndResult {
  /** Hosts whose lock could not be released. The lock expires there by itself. */
  readonly untold: readonly HostName[]
  /** Hosts that another controller had already taken over. */
  readonly lost: readonly HostName[]
}

/** Snapshot of the hosts' leases. */
export interface LeaseSnapshot {
  /** Time of the snapshot, by the run's clock. */
  readonly atMs: number
  readonly leases: ReadonlyMap<HostName, LeaseStatus>
}

export interface TakeLeaseOptions {
  readonly nonce: string
  /** Ids of the runs being resumed or rolled back. The host locks that they left behind may be taken over. */
  readonly continues: readonly string[]
  /** True if the holder's process is known to have exited. */
  readonly isGone: (holder: Holder) => boolean
  /** True if this run may proceed although the hosts are under a change freeze. */
  readonly mayPass?: (freeze: Holder) => boolean
  /** Lifts the change freeze permanently, instead of restoring it after the run. */
  readonly thaws?: true
  /** How long to wait for a lease that another controller holds. */
  readonly waitSeconds: number
  readonly onWait: (blocked: HostLease) => void
  readonly clock: Clock
  readonly signal?: AbortSignal
  /** An earlier snapshot of the hosts' locks. Passing it saves one round trip. */
  readonly before?: LeaseSnapshot
  /** Called after a failed attempt with the hosts that did not respond, and so may still be locked. */
  readonly onUnsure?: (hosts: readonly HostName[]) => void
}

export type TakeLeaseResult =
  | {
      readonly lease: Lease
      /** True if no other controller has held any of the hosts since the `before` snapshot. */
      readonly untouched: boolean
    }
  | { readonly blocked: HostLease }

const RETRY_MS = 2_000
/** Time within which a competing runbook process releases its host locks after failing to get all of them. */
const WITHDRAW_WITHIN_MS = 2_000
const POLL_MS = 100
/** Maximum age of a host's lock at which the host is certain to still have the run's job records. */
const JOB_RETENTION_SECONDS = 30 * 86_400

/**
 * Acquires the lease on all hosts or on none.
 *
 * The first attempt asks all hosts in parallel. If controllers collide, each releases its leases and retries host by
 * host in name order, so at least one controller succeeds. A lease that a competitor is about to release does not
 * count as blocking.
 * @throws Unreachable, after releasing the leases already taken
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
  let snapshot = readLeasesIfAllAvailable(sorted, options)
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
    if (hasCollided && (await waitForLeaseWithdrawal(blocked, sessions, clock))) continue
    if (blocked.state === 'interrupted' || monotonicMs(clock) >= untilMs || signal?.aborted === true)
      return { blocked }
    onWait(blocked)
    await clock.sleep(Math.max(0, Math.min(RETRY_MS, untilMs - monotonicMs(clock))))
  }
}

async function readLeasesOrThrow(
  hosts: readonly HostName[],
  sessions: Sessions,
): Promise<readonly HostLease[]> {
  const { seen: states, unreachable } = await readLeases(hosts, sessions)
  const [firstError] = unreachable
  if (firstError) throw firstError
  return states
}

/** Returns the lock states from the earlier snapshot, if it covers all hosts and shows all of them as available. */
function readLeasesIfAllAvailable(
  hosts: readonly HostName[],
  options: TakeLeaseOptions,
): readonly HostLease[] | undefined {
  const states = hosts.flatMap(host => {
    const lease = options.before?.leases.get(host)
    return lease === undefined ? [] : [interpretLease(host, lease)]
  })
  return states.length === hosts.length && states.every(state => canTakeLease(state, options))
    ? states
    : undefined
}

/**
 * Waits briefly for a competing process to give up its lock.
 * Returns false if that process keeps the lock or completes a run.
 */
async function waitForLeaseWithdrawal(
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
    if (status.ended !== undefined) return (JSON.parse(status.ended) as LeaseEnding).how === 'withdrawn'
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
  /** Previous holders whose runs are unfinished. */
  const unfinishedRuns = new Map<HostName, Holder>()
  const unsure = new Set<HostName>()
  /** Change freezes to restore when this run releases its hosts. */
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
    const freeze = options.thaws ? undefined : findActiveFreeze(current)
    if (freeze !== undefined) freezes.set(host, { freeze, fromMs: monotonicMs(options.clock) })
    const record = JSON.stringify({ ...holder, ...(freeze && { frozen: freeze }) })
    unsure.add(host)
    const seen = await sendLeaseRequest(host, sessions, { verb: 'take', nonce, record, audit, over: epoch })
    unsure.delete(host)
    if (seen.trouble !== undefined)
      throw new Unreachable(
        host,
        'lost',
        `${host} cannot note who holds it: ${seen.trouble}`,
        'Look at the disk of this host (full, read-only?).',
      )
    if (seen.nonce !== nonce || seen.ended !== undefined) {
      untouched = false
      // Another process locked the host in the meantime. Retry if that process has already released it.
      const now = interpretLease(host, seen)
      return now.epoch !== epoch && canTakeLease(now, options) ? take(now) : now
    }
    fences.set(host, { epoch: seen.epoch, nonce })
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
      const how: LeaseEnding = {
        ...{ how: 'withdrawn', at: holder.since, who: holder.who },
        ...(before && { before }),
      }
      const { untold } = await createLease(new Map([[host, fence]]), continued, sessions).end(
        how,
        steppedBack,
      )
      if (untold.length > 0) unsure.add(host)
    }),
  )
  if (unsure.size > 0) options.onUnsure?.([...unsure].sort())
  if (blocked === undefined) throw error
  return { blocked }
}

/** Applies `take` to all leases, in parallel or one by one. Returns the first blocking lease and the first error. */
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
  /** Time at which the remaining duration of the change freeze was read, by the run's clock. */
  readonly fromMs: number
}

/**
 * Returns a host's change freeze with its remaining duration, whether the freeze is active or suspended for the
 * current run.
 */
function findActiveFreeze({ state, holder, leftSeconds, ageSeconds = 0 }: HostLease): Holder | undefined {
  if (state === 'frozen' && holder !== undefined)
    return { ...holder, ...(leftSeconds !== undefined && { ttlSeconds: leftSeconds }) }
  return state === 'free' || holder?.frozen === undefined
    ? undefined
    : shortenFreeze(holder.frozen, ageSeconds)
}

function shortenFreeze(freeze: Holder, bySeconds: number): Holder {
  const { ttlSeconds } = freeze
  return ttlSeconds === undefined
    ? freeze
    : { ...freeze, ttlSeconds: Math.max(0, Math.round(ttlSeconds - bySeconds)) }
}

function canTakeLease(
  { state, holder }: HostLease,
  { continues, isGone, mayPass }: TakeLeaseOptions,
): boolean {
  if (state === 'free') return true
  if (state === 'frozen') return holder !== undefined && mayPass?.(holder) === true
  if (holder === undefined || !continues.includes(holder.run)) return false
  return state === 'interrupted' || isGone(holder)
}

function createLease(
  fences: ReadonlyMap<HostName, Fence>,
  continued: ReadonlySet<HostName>,
  sessions: Sessions,
  under?: { readonly freezes: ReadonlyMap<HostName, SuspendedFreeze>; readonly clock: Clock },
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
            const seen = await sendLeaseRequest(host, sessions, { verb: 'beat', epoch })
            return seen.epoch !== epoch || seen.nonce !== nonce || seen.ended !== undefined ? host : undefined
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
       * Builds the record that ends a host's lock.
       * A normal release restores any change freeze that was suspended for this run.
       */
      const recordFor = (host: HostName): string => {
        const frozen = how.how === 'released' ? under?.freezes.get(host) : undefined
        if (under === undefined || frozen === undefined) return JSON.stringify(how)
        const before = shortenFreeze(frozen.freeze, (monotonicMs(under.clock) - frozen.fromMs) / 1000)
        return JSON.stringify({ ...how, before })
      }
      const line = JSON.stringify(audit)
      const untold: HostName[] = []
      const lost: HostName[] = []
      await Promise.all(
        [...fences].map(async ([host, { epoch }]) => {
          const record = recordFor(host)
          try {
            const seen = await sendLeaseRequest(host, sessions, { verb: 'end', epoch, record, audit: line })
            if (seen.trouble !== undefined) untold.push(host)
            // If the release was resent, another run may legitimately have locked the host after the first request.
            else if (seen.epoch === epoch ? seen.ended !== record : seen.again !== true) lost.push(host)
          } catch (error) {
            if (!(error instanceof Unreachable)) throw error
            untold.push(host)
          }
        }),
      )
      return { untold, lost }
    },
  }
}

/** Ends a host's lease, regardless of its holder. */
export async function endLease(
  { host, epoch }: HostLease,
  sessions: Sessions,
  how: LeaseEnding,
  audit: object,
): Promise<void> {
  await sendLeaseRequest(host, sessions, {
    verb: 'end',
    epoch,
    record: JSON.stringify(how),
    audit: JSON.stringify(audit),
  })
}

/** Wraps sessions so that hosts reject changes once this run has lost its lock. */
export function fenceSessions(sessions: Sessions, { fences }: Pick<Lease, 'fences'>): Sessions {
  return {
    async to(name) {
      const session = await sessions.to(name)
      const fence = fences.get(name)
      return fence === undefined ? session : guardEffects(session, { fence })
    },
    closeAll: () => sessions.closeAll(),
  }
}
