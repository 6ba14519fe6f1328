import type { Fence, RunStoreAction, LeaseAction, LeaseStatus } from '../hosts/agent/lease.ts'
import type { HostLeaseState, SimulatedHost } from './simulation.ts'

export function ensureLeaseState(host: SimulatedHost): HostLeaseState {
  host.custody ??= emptyLeaseState()
  return host.custody
}

export function emptyLeaseState(): HostLeaseState {
  return { leases: [], audit: [], kept: {} }
}

export function holdsNewestLease(host: SimulatedHost, lockToken: Fence): boolean {
  const leases = host.custody?.leases ?? []
  const newestLease = leases.at(-1)
  return (
    leases.length === lockToken.epoch &&
    newestLease?.nonce === lockToken.nonce &&
    newestLease.ended === undefined
  )
}

/** Applies a lock request to a simulated host. `uptimeSeconds` gives the lock's age and reveals reboots. */
export function applyLeaseAction(
  leaseState: HostLeaseState,
  action: LeaseAction,
  uptimeSeconds: number,
): LeaseStatus {
  const { leases, audit } = leaseState
  const newest = leases.at(-1)
  const epoch = leases.length
  const isHeld = newest !== undefined && newest.ended === undefined
  if (action.verb === 'take' && action.over === epoch) {
    leases.push({ nonce: action.nonce, record: action.record, beatSeconds: uptimeSeconds })
    if (action.audit !== '') audit.push(action.audit)
  }
  if (action.verb === 'beat' && isHeld && action.epoch === epoch) newest.beatSeconds = uptimeSeconds
  if (action.verb === 'end' && isHeld && action.epoch === epoch) {
    newest.ended = action.record
    if (action.audit !== '') audit.push(action.audit)
  }
  const current = leases.at(-1)
  const ageSeconds = uptimeSeconds - (current?.beatSeconds ?? uptimeSeconds)
  return {
    epoch: leases.length,
    nonce: current?.nonce ?? '',
    ageSeconds: ageSeconds < 0 ? undefined : ageSeconds,
    record: current?.record ?? '',
    ...(current?.ended !== undefined && { ended: current.ended }),
  }
}

/** Simulates the shell function `rb_keep`, which stores run records on a host. */
export function applyRunStoreAction(
  { kept }: HostLeaseState,
  action: RunStoreAction,
): Uint8Array | undefined {
  if (action.verb === 'list') {
    const runs = Object.keys(kept).flatMap(path => /^([^/]+)\/plan\.kept$/.exec(path)?.[1] ?? [])
    return Buffer.from(runs.map(run => `${run}\n`).join(''))
  }
  if (action.verb === 'get') {
    const content = kept[action.path]
    return content === undefined
      ? undefined
      : Buffer.from(content.slice(action.offset, action.offset + 1_000_000), 'latin1')
  }
  if (action.verb === 'new') {
    kept[action.path] = ''
    return new Uint8Array()
  }
  const before = kept[action.path] ?? ''
  const isAppend = action.offset === before.length
  const after = isAppend ? before + Buffer.from(action.bytes).toString('latin1') : before
  kept[action.path] = after
  return Buffer.from(`${after.length}\n`)
}
