import type { Fence, RunStoreAction, LeaseAction, LeaseStatus } from '../hosts/agent/lease.ts'
import type { HostLeaseState, EstateHost } from './estate.ts'

export function ensureLeaseState(host: EstateHost): HostLeaseState {
  host.custody ??= emptyLeaseState()
  return host.custody
}

export function emptyLeaseState(): HostLeaseState {
  return { leases: [], audit: [], kept: {} }
}

export function isFenceCurrent(host: EstateHost, fence: Fence): boolean {
  const leases = host.custody?.leases ?? []
  const newest = leases.at(-1)
  return leases.length === fence.epoch && newest?.nonce === fence.nonce && newest.ended === undefined
}

/** Simulates the shell function `rb_lease`. An uptime below the last heartbeat means that the host has rebooted. */
export function applyLeaseAction(
  custody: HostLeaseState,
  action: LeaseAction,
  uptimeSeconds: number,
): LeaseStatus {
  const { leases, audit } = custody
  const newest = leases.at(-1)
  const isFree = newest === undefined || newest.ended !== undefined
  if (action.verb === 'take') {
    if (action.over === leases.length) {
      leases.push({ nonce: action.nonce, record: action.record, beatSeconds: uptimeSeconds })
      if (action.audit !== '') audit.push(action.audit)
    }
  } else if (action.verb !== 'look' && !isFree && action.epoch === leases.length) {
    if (action.verb === 'beat') newest.beatSeconds = uptimeSeconds
    else {
      newest.ended = action.record
      if (action.audit !== '') audit.push(action.audit)
    }
  }
  const now = leases.at(-1)
  const ageSeconds = uptimeSeconds - (now?.beatSeconds ?? uptimeSeconds)
  return {
    epoch: leases.length,
    nonce: now?.nonce ?? '',
    ageSeconds: ageSeconds < 0 ? undefined : ageSeconds,
    record: now?.record ?? '',
    ...(now?.ended !== undefined && { ended: now.ended }),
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
  kept[action.path] =
    before.length === action.offset ? before + Buffer.from(action.bytes).toString('latin1') : before
  return Buffer.from(`${String(kept[action.path]?.length ?? 0)}\n`)
}
