import type { LeaseStatus } from '../hosts/agent/lease.ts'
import { Unreachable } from '../hosts/session.ts'
import type { Digest, HostName } from '../plan/step.ts'
import type { Sessions } from './world.ts'

/** Describes the holder of a lease. Stored on the hosts, so it contains no secrets. */
export interface Holder {
  /** 'frozen' means a change freeze: the host is locked although no run is active. */
  readonly state: 'held' | 'frozen'
  /** Id of the run. Empty for a freeze. */
  readonly run: string
  /** Set if `run` is the id of a drill, which is resumed with a different command. */
  readonly drill?: true
  /** Set if the run makes a backup, which leaves the hosts unchanged once it completes. */
  readonly backup?: true
  readonly plan: Digest
  readonly name: string
  readonly who: string
  /** Name of the machine that the controller runs on. */
  readonly from: string
  /** Link to the CI job, if a CI system started the run. */
  readonly ci?: string
  /** Identifies the runbook process that holds the lock. `table` identifies the machine's boot and PID namespace. */
  readonly process: { readonly table: string; readonly pid: number }
  /** Start time in RFC 3339. For display only, because the holder's clock may differ from other clocks. */
  readonly since: string
  readonly reason?: string
  readonly ttlSeconds?: number
  /** Operations that are allowed during the change freeze. */
  readonly allows?: readonly string[]
  /** The change freeze that is suspended for this run, with its remaining duration. It is restored after the run. */
  readonly frozen?: Holder
}

/** Record of how a lease ended. The host keeps the record until the next lease. */
export interface LeaseEnding {
  /**
   * 'left': the run is unfinished and blocks other runs. 'withdrawn': the lock was released at once, because
   * another host could not be locked.
   */
  readonly how: 'released' | 'left' | 'broken' | 'withdrawn'
  /** An earlier unfinished run or change freeze, which blocks other runs again now that this lock has ended. */
  readonly before?: Holder
  readonly at: string
  readonly who: string
  readonly reason?: string
}

export interface HostLease {
  readonly host: HostName
  /** 'interrupted' means that the holder is gone and its run is unfinished. */
  readonly state: 'free' | 'held' | 'interrupted' | 'frozen'
  readonly holder?: Holder
  readonly epoch: number
  readonly ageSeconds?: number
  /** Remaining duration of a time-limited freeze. */
  readonly leftSeconds?: number
  /**
   * Set if another process has locked the host after `holder` did.
   * Reboots before that later lock can no longer be detected.
   */
  readonly since?: true
}

/** A holder counts as gone after this long without a heartbeat, measured by the host's clock. */
export const STALE_SECONDS = 90

/** Interprets a host's raw lease record. @throws SyntaxError if runbook did not write the record */
export function interpretLease(host: HostName, status: LeaseStatus): HostLease {
  const { epoch, ageSeconds } = status
  // An empty lock record is left over from a power loss. No process can be acting under that lock.
  if (epoch === 0 || status.record === '') return { host, state: 'free', epoch }
  const holder = JSON.parse(status.record) as Holder
  const base = { host, holder, epoch, ...(ageSeconds !== undefined && { ageSeconds }) }
  if (status.ended !== undefined) {
    const { how, before } = JSON.parse(status.ended) as LeaseEnding
    if (before?.state === 'frozen')
      return resolveFreezeState({ ...base, holder: before, since: true }, status)
    if (before !== undefined) return { ...base, state: 'interrupted', holder: before, since: true }
    return { ...base, state: how === 'left' ? 'interrupted' : 'free' }
  }
  if (holder.state === 'frozen') return resolveFreezeState(base, status)
  return { ...base, state: ageSeconds === undefined || ageSeconds > STALE_SECONDS ? 'interrupted' : 'held' }
}

function resolveFreezeState(
  base: Omit<HostLease, 'state'> & { readonly holder: Holder },
  { ageSeconds, upSeconds }: LeaseStatus,
): HostLease {
  const { ttlSeconds } = base.holder
  if (ttlSeconds === undefined) return { ...base, state: 'frozen' }
  const leftSeconds = ttlSeconds - (ageSeconds ?? upSeconds ?? 0)
  return leftSeconds < 0 ? { ...base, state: 'free' } : { ...base, state: 'frozen', leftSeconds }
}

/** Reads the leases of all hosts without changing them, and lists the unreachable hosts. */
export async function readLeases(
  hosts: readonly HostName[],
  sessions: Sessions,
): Promise<{ readonly seen: readonly HostLease[]; readonly unreachable: readonly Unreachable[] }> {
  const unreachable: Unreachable[] = []
  const seen = await Promise.all(
    hosts.map(async host => {
      try {
        return [interpretLease(host, await sendLeaseRequest(host, sessions, { verb: 'look' }))]
      } catch (error) {
        if (!(error instanceof Unreachable)) throw error
        unreachable.push(error)
        return []
      }
    }),
  )
  return { seen: seen.flat(), unreachable }
}

/** Returns the holder's fields that go into the audit log. */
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

type LeaseRequest = Parameters<NonNullable<Awaited<ReturnType<Sessions['to']>>['lease']>>[0]

export async function sendLeaseRequest(
  host: HostName,
  sessions: Sessions,
  request: LeaseRequest,
): Promise<LeaseStatus> {
  const session = await sessions.to(host)
  if (session.lease === undefined) throw new Error(`the session with ${host} knows no leases`)
  return session.lease(request)
}
