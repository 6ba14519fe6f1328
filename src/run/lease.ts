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

export interface SuspendedFreeze {
  readonly freeze: Holder
  /** When the change freeze was suspended, by the run's monotonic clock. */
  readonly fromMs: number
}

export function shortenChangeFreeze(freeze: Holder, bySeconds: number): Holder {
  if (freeze.ttlSeconds === undefined) return freeze
  return { ...freeze, ttlSeconds: Math.max(0, Math.round(freeze.ttlSeconds - bySeconds)) }
}

export function createLease(
  fences: ReadonlyMap<HostName, Fence>,
  continued: ReadonlySet<HostName>,
  sessions: Sessions,
  suspended?: { readonly freezes: ReadonlyMap<HostName, SuspendedFreeze | undefined>; readonly clock: Clock },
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
