import type { LeaseAction, LeaseStatus } from '../hosts/agent/lease.ts'
import { Unreachable } from '../hosts/session.ts'
import type { Digest, HostName } from '../plan/step.ts'
import { parseStored } from '../plan/stored.ts'
import type { Sessions } from './runtime.ts'

/** Describes who holds a host's lock (lease). Stored on the hosts, so it must contain no secrets. */
export interface Holder {
  /** 'frozen' means a change freeze: the host is locked although no run is active. */
  readonly state: 'held' | 'frozen'
  /** Id of the run that holds the lock. Empty if the lock is a change freeze. */
  readonly run: string
  /** Set if a disaster-recovery drill holds the lock, so that messages can name the right command to resume it. */
  readonly drill?: true
  /** Set if the lock is held by a backup run, which makes no lasting change to the hosts. */
  readonly backup?: true
  readonly plan: Digest
  readonly name: string
  readonly who: string
  /** Name of the machine from which runbook was started. */
  readonly from: string
  /** Link to the CI job, if a CI system started the run. */
  readonly ci?: string
  /**
   * Identifies the runbook process that holds the lock.
   * `table` says where the `pid` is valid: it holds the machine's boot id and the PID namespace.
   */
  readonly process: { readonly table: string; readonly pid: number }
  /** Start time in RFC 3339. For display only, because the holder's clock may differ from other clocks. */
  readonly since: string
  readonly reason?: string
  readonly ttlSeconds?: number
  /** Operations that are allowed during the change freeze. */
  readonly allows?: readonly string[]
  /** The change freeze that this run has suspended, with its remaining duration. The freeze is restored after the run. */
  readonly frozen?: Holder
}

/** Record of how a lease ended. The host keeps the record until the next lease. */
export interface LeaseEnding {
  /** Why the lock ended. 'left': the run stopped unfinished. 'withdrawn': the run could not lock all its hosts. */
  readonly how: 'released' | 'left' | 'broken' | 'withdrawn'
  /** The previous holder, which gets the lock back. This is either an unfinished run or a change freeze. */
  readonly before?: Holder
  readonly at: string
  readonly who: string
  readonly reason?: string
}

export interface HostLease {
  readonly host: HostName
  /** State of the host's lock. 'interrupted' means that the process holding it ended without finishing its run. */
  readonly state: 'free' | 'held' | 'interrupted' | 'frozen'
  readonly holder?: Holder
  readonly epoch: number
  readonly ageSeconds?: number
  /** True if the host has rebooted while the lock was held. */
  readonly hasRebooted?: true
  /** Remaining duration of a time-limited freeze. */
  readonly leftSeconds?: number
  /**
   * Set if another process has briefly held the lock after the original holder.
   * The lock's age then belongs to that other process, so we cannot use it to detect a reboot.
   */
  readonly since?: true
}

/** A lock counts as abandoned after this long without a heartbeat, measured by the host's clock. */
export const STALE_SECONDS = 90

export function deriveLeaseStateFromStatus(host: HostName, status: LeaseStatus): HostLease {
  const { epoch, ageSeconds, hasRebooted } = status
  // The host is free if it was never locked, or if a power loss left its lock record empty.
  if (epoch === 0 || status.record === '') return { host, state: 'free', epoch }
  const { content: holder, problem } = parseStored<Holder>('lease', status.record)
  const ending =
    status.ended === undefined ? undefined : parseStored<LeaseEnding>('leaseEnding', status.ended)
  if (!holder) return treatUnreadableLeaseAsFreeze(host, epoch, 'is', problem)
  if (ending?.problem !== undefined) return treatUnreadableLeaseAsFreeze(host, epoch, 'end', ending.problem)
  const lease = {
    host,
    holder,
    epoch,
    ...(ageSeconds !== undefined && { ageSeconds }),
    ...(hasRebooted && { hasRebooted }),
  }
  if (ending) {
    const { how, before: earlierHolder } = ending.content
    if (earlierHolder?.state === 'frozen')
      return applyChangeFreezeUnlessExpired({ ...lease, holder: earlierHolder, since: true }, status)
    if (earlierHolder !== undefined)
      return { ...lease, state: 'interrupted', holder: earlierHolder, since: true }
    return { ...lease, state: how === 'left' ? 'interrupted' : 'free' }
  }
  if (holder.state === 'frozen') return applyChangeFreezeUnlessExpired(lease, status)
  return { ...lease, state: ageSeconds === undefined || ageSeconds > STALE_SECONDS ? 'interrupted' : 'held' }
}

const NO_RUN = { run: '', plan: '', name: '' }
const NOBODY = { who: 'unknown', from: 'unknown', since: 'an unknown time', process: { table: '', pid: 0 } }
/** Makes the unlock command write a new lock file. An unreadable lock cannot be released by just marking it as ended. */
const NEEDS_NEW_LEASE_TO_UNLOCK = { since: true } as const

/** Reports an unreadable lock as a change freeze, so that the host refuses changes until a person ends the freeze. */
function treatUnreadableLeaseAsFreeze(host: HostName, epoch: number, suffix: string, why: string): HostLease {
  const reason = `the lock's holder is unknown, because lease/${epoch}.${suffix} ${why}`
  const placeholder: Holder = { state: 'frozen', ...NO_RUN, ...NOBODY, reason }
  return { host, epoch, state: 'frozen', holder: placeholder, ...NEEDS_NEW_LEASE_TO_UNLOCK }
}

function applyChangeFreezeUnlessExpired(
  lease: Omit<HostLease, 'state'> & { readonly holder: Holder },
  { ageSeconds: secondsSinceFreeze, upSeconds: secondsSinceLaterReboot }: LeaseStatus,
): HostLease {
  const { ttlSeconds } = lease.holder
  if (ttlSeconds === undefined) return { ...lease, state: 'frozen' }
  const leftSeconds = ttlSeconds - (secondsSinceFreeze ?? secondsSinceLaterReboot ?? 0)
  return leftSeconds < 0 ? { ...lease, state: 'free' } : { ...lease, state: 'frozen', leftSeconds }
}

export async function readLeases(
  hosts: readonly HostName[],
  sessions: Sessions,
): Promise<{ readonly leases: readonly HostLease[]; readonly unreachable: readonly Unreachable[] }> {
  const answers = await Promise.all(
    hosts.map(async host => {
      try {
        return deriveLeaseStateFromStatus(host, await readLeaseStatus(host, sessions))
      } catch (error) {
        if (!(error instanceof Unreachable)) throw error
        return error
      }
    }),
  )
  return {
    leases: answers.filter((answer): answer is HostLease => !(answer instanceof Unreachable)),
    unreachable: answers.filter(answer => answer instanceof Unreachable),
  }
}

export const readLeaseStatus = (host: HostName, sessions: Sessions): Promise<LeaseStatus> =>
  sendLeaseRequest(host, sessions, { verb: 'look' })

export function pickAuditFields({ who, from, ci, run, backup, plan, name, reason }: Holder): object {
  return {
    who,
    from,
    ...(ci !== undefined && { ci }),
    run,
    ...(backup && { backup }),
    plan,
    name,
    ...(reason !== undefined && { reason }),
  }
}

export async function sendLeaseRequest(
  host: HostName,
  sessions: Sessions,
  request: LeaseAction,
): Promise<LeaseStatus> {
  const session = await sessions.to(host)
  if (session.lease === undefined) throw new Error(`the session with ${host} does not support locks`)
  return session.lease(request)
}
