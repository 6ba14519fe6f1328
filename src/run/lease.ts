import type { Fence, LeaseStatus } from '../hosts/agent/lease.ts'
import { guardEffects } from '../hosts/guard.ts'
import { Unreachable } from '../hosts/session.ts'
import type { HostName } from '../plan/step.ts'
import { sendLeaseRequest, type LeaseEnding, type Holder, type HostLease } from './leaseState.ts'
import { type Clock, monotonicMs, type Sessions } from './runtime.ts'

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
  /**
   * Releases the locks on all hosts.
   * @param onInMemory called for each host that still keeps runbook's files in memory, because it cannot write them to its disk
   */
  end(how: LeaseEnding, audit: object, onInMemory?: (host: HostName) => void): Promise<LeaseEndResult>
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

export interface SuspendedFreeze {
  /** The lock that represented the change freeze, including the freeze's remaining duration when it was suspended. */
  readonly holder: Holder
  /** When the change freeze was suspended, by the run's monotonic clock. */
  readonly fromMs: number
}

export interface HostLock {
  readonly host: HostName
  readonly fence: Fence
  /** The change freeze that this run has suspended. The freeze is restored when the run releases the host. */
  readonly suspendedFreeze: SuspendedFreeze | undefined
}

export function deductTimeFromFreeze(freeze: Holder, elapsedSeconds: number): Holder {
  if (freeze.ttlSeconds === undefined) return freeze
  return { ...freeze, ttlSeconds: Math.max(0, Math.round(freeze.ttlSeconds - elapsedSeconds)) }
}

export function createLease(
  hostLocks: readonly HostLock[],
  resumableHosts: ReadonlySet<HostName>,
  sessions: Sessions,
  clock: Clock,
): Lease {
  const fences = new Map(hostLocks.map(({ host, fence }) => [host, fence]))
  const suspendedFreezes = new Map(hostLocks.map(({ host, suspendedFreeze }) => [host, suspendedFreeze]))
  const beating = new Set<HostName>()
  const withFreezeRestored = (ending: LeaseEnding, suspended: SuspendedFreeze | undefined): LeaseEnding => {
    if (ending.how !== 'released' || suspended === undefined) return ending
    const suspendedSeconds = (monotonicMs(clock) - suspended.fromMs) / 1000
    return { ...ending, before: deductTimeFromFreeze(suspended.holder, suspendedSeconds) }
  }
  return {
    fences,
    continued: resumableHosts,
    async beat() {
      const lost = await Promise.all(
        [...fences].map(async ([host, { epoch, nonce }]) => {
          // Skip a host that has not answered the previous heartbeat yet.
          if (beating.has(host)) return undefined
          beating.add(host)
          try {
            const status = await sendLeaseRequest(host, sessions, { verb: 'beat', epoch })
            const isStillOurs = status.epoch === epoch && status.nonce === nonce && status.ended === undefined
            return isStillOurs ? undefined : host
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
    async end(how, audit, onInMemory) {
      const locks = [...fences].map(([host, fence]) => {
        const ending = withFreezeRestored(how, suspendedFreezes.get(host))
        return { host, fence, ending }
      })
      return endOwnLocks(locks, sessions, audit, onInMemory)
    },
  }
}

export async function endOwnLocks(
  locks: readonly { readonly host: HostName; readonly fence: Fence; readonly ending: LeaseEnding }[],
  sessions: Sessions,
  auditEntry: object,
  onInMemory?: (host: HostName) => void,
): Promise<LeaseEndResult> {
  const audit = JSON.stringify(auditEntry)
  const unreleasedHosts: HostName[] = []
  const lost: HostName[] = []
  await Promise.all(
    locks.map(async ({ host, fence: { epoch, nonce }, ending }) => {
      const record = JSON.stringify(ending)
      try {
        const status = await sendLeaseRequest(host, sessions, { verb: 'end', epoch, nonce, record, audit })
        if (status.isInMemory) onInMemory?.(host)
        // Check whether we released the lock or lost it. A newer lock normally means that another run took the lock from us.
        // But if our release request was sent twice, the first request may have released the lock in time.
        const wasEndedByUs = status.epoch === epoch ? status.ended === record : status.again === true
        if (status.writeError !== undefined) unreleasedHosts.push(host)
        else if (!wasEndedByUs) lost.push(host)
      } catch (error) {
        if (!(error instanceof Unreachable)) throw error
        unreleasedHosts.push(host)
      }
    }),
  )
  return { unreleasedHosts: unreleasedHosts.sort(), lost: lost.sort() }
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
