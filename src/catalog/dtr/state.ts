import type { Estate, MutableJson } from '../../twin/estate.ts'
import { findContainerOnHost, isEngineUp, ensureEngineState, findHostByHostname } from '../docker/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import { getStorageHost, getStore } from '../storage/state.ts'

/** A database member of the simulated registry. */
export interface TwinMember {
  host: string
  httpPort: number
  httpsPort: number
  /** Simulated time at which the replica joined. */
  joinedMs: number
  /** Simulated time at which the replica stopped and wrote its last health report. */
  downFromMs?: number
  /** Set if an interrupted join left the replica without table copies. */
  bare?: true
  /** True if the replica has a stale storage mount, which only a restart fixes. */
  staleMount?: boolean
  /** Overrides the simulated time of the last write to the replica's database. */
  unwrittenFromMs?: number
}

/** State of the simulated registry, stored at `estate.shared.dtr`. Containers and volumes are stored per host. */
export interface TwinDtr {
  version: string
  image: string
  externalHost: string
  /** Custom web certificate in PEM format; absent if DTR generated its own. */
  webCertificate?: string
  /** CA of the custom web certificate, in PEM format. */
  webAuthority?: string
  /** Expiry date of the web certificate in openssl's format. Defaults to 2031. */
  certificateEnds?: string
  /** Database members by replica id, including members whose containers are gone. */
  members: { [id: string]: TwinMember }
  /** Storage driver settings; `local` by default. */
  storage: { kind: string } & { [key: string]: MutableJson }
  /** True if pushes are refused. */
  readOnly?: boolean
  /** Simulated time at which the blob relinking job ends, after an upgrade to 2.6. */
  linkedMs?: number
  repositories: string[]
  /** Maps `repository:tag` to its digest, the stores that hold its blobs, and optionally its push time. */
  tags: { [tag: string]: { digest: string; stores: string[]; pushedMs?: number } }
  ca: string
  /** UCP URL and CA that DTR uses to verify logins. If absent, logins work through any manager. */
  asks?: { url: string; ca: string }
}

/** Interval between a replica's health reports. */
export const REPORT_EVERY_MS = 30_000
/** Delay between the start of a replica's containers and its first healthy response. */
export const STARTUP_MS = 20_000
/** Unix time at which every simulation starts (2024-01-01). */
const SIMULATION_EPOCH_MS = 1_704_067_200_000

/** Returns the mutable state of the simulated registry; undefined if DTR is not installed. */
export function twinDtr(estate: Estate): TwinDtr | undefined {
  return estate.shared['dtr'] as unknown as TwinDtr | undefined
}

/** True if the replica's essential containers are running on its host. */
export function isReplicaRunning(estate: Estate, id: string, host: string): boolean {
  // A host that a drill has cut off from the network counts as down.
  if (!isEngineUp(estate, host) || estate.hosts[host]?.state['cutOff'] === true) return false
  return ['rethinkdb', 'nginx', 'api', 'registry'].every(name => {
    const container = findContainerOnHost(estate, host, `dtr-${name}-${id}`)
    return container !== undefined && container.exitCode === null && container.startsMs <= estate.clockMs
  })
}

export function hasMajority(estate: Estate, dtr: TwinDtr): boolean {
  const members = Object.entries(dtr.members)
  return members.filter(([id, { host }]) => isReplicaRunning(estate, id, host)).length > members.length / 2
}

/** Returns the simulated time at which the replica finishes starting; undefined if it is not running. */
export function readyAtMs(estate: Estate, id: string, host: string): number | undefined {
  const started = findContainerOnHost(estate, host, `dtr-nginx-${id}`)?.startsMs
  return started === undefined || !isReplicaRunning(estate, id, host) ? undefined : started + STARTUP_MS
}

/** Simulates `GET /_ping`. Returns undefined if nothing listens on the port. */
export function simulatePing(
  estate: Estate,
  host: string,
  port: number,
): { readonly code: number; readonly error: string } | undefined {
  const dtr = twinDtr(estate)
  const replicaId = findReplicaOnPort(estate, host, port)
  if (!dtr || !replicaId) return undefined
  if (!hasMajority(estate, dtr)) return { code: 500, error: 'an internal server error occurred' }
  const readyMs = readyAtMs(estate, replicaId, host)
  if (readyMs === undefined || readyMs > estate.clockMs)
    return { code: 503, error: 'metadata: rethinkdb is not ready' }
  const error = getReplicaHealthError(estate, dtr, replicaId)
  return error === undefined ? { code: 200, error: '' } : { code: 503, error }
}

/** Returns the health error of a running member; undefined if the member is healthy. */
export function getReplicaHealthError(estate: Estate, dtr: TwinDtr, id: string): string | undefined {
  const member = dtr.members[id]
  const isStorageUnreachable =
    member?.staleMount === true || !canReachStorage(estate, dtr, member?.host ?? '')
  return isStorageUnreachable ? 'storage: registry is not reachable' : undefined
}

/** Returns the id of the replica that listens on this host and port. */
export function findReplicaOnPort(estate: Estate, host: string, port: number): string | undefined {
  const dtr = twinDtr(estate)
  const entry = Object.entries(dtr?.members ?? {}).find(
    ([, member]) => member.host === host && member.httpsPort === port,
  )
  return entry && isReplicaRunning(estate, entry[0], host) ? entry[0] : undefined
}

/** Returns an identifier of a replica's blob store. Replicas with equal identifiers share their blobs. */
export function getBlobStoreId(estate: Estate, dtr: TwinDtr, id: string, storage = dtr.storage): string {
  const host = dtr.members[id]?.host ?? ''
  const { kind } = storage
  const hostSuffix = getStorageHost(estate, host).ownDisk ? `@${host}` : ''
  if (kind === 'local') return `local:${id}`
  if (kind === 'nfs') return `${stringOrEmpty(storage['url'])}${hostSuffix}`
  if (kind === 'path') return `path:${stringOrEmpty(storage['path'])}${hostSuffix}`
  const root = stringOrEmpty(storage['rootdirectory'])
  return `${kind}:${stringOrEmpty(storage['bucket'] ?? dtr.storage['container'])}${root === '' ? '' : `/${root}`}`
}

export function canReachStorage(estate: Estate, dtr: TwinDtr, host: string): boolean {
  if (dtr.storage.kind === 'local') return true
  if (getStorageHost(estate, host).cutOff) return false
  // Tests list endpoints in `estate.shared.unreachable` that DTR's containers cannot reach.
  const unreachable = (estate.shared['unreachable'] ?? []) as readonly MutableJson[]
  if (unreachable.includes(dtr.storage['regionendpoint'] ?? '')) return false
  return dtr.storage.kind !== 'nfs' || getStore(estate, stringOrEmpty(dtr.storage['url'])).down !== true
}

/** Test helper: makes the registry read-only and copies all images to another storage. */
export function copyImages(estate: Estate, target: TwinDtr['storage']): void {
  const dtr = twinDtr(estate)
  const [id] = Object.keys(dtr?.members ?? {})
  if (!dtr || id === undefined) throw new Error('there is no registry')
  dtr.readOnly = true
  for (const tag of Object.values(dtr.tags)) tag.stores.push(getBlobStoreId(estate, dtr, id, target))
}

/** Returns the simulated time of a member's last health report; undefined if there is none. */
export function getLastHealthReportMs(estate: Estate, dtr: TwinDtr, id: string): number | undefined {
  const member = dtr.members[id]
  if (!member) return undefined
  const readyMs = readyAtMs(estate, id, member.host)
  const roundToInterval = (ms: number): number => Math.floor(ms / REPORT_EVERY_MS) * REPORT_EVERY_MS
  if (readyMs === undefined)
    return member.downFromMs === undefined ? undefined : roundToInterval(member.downFromMs)
  return readyMs > estate.clockMs ? undefined : Math.max(readyMs, roundToInterval(estate.clockMs))
}

/** Formats a simulated time as an ISO timestamp. */
export function formatSimulatedTime(ms: number): string {
  return new Date(SIMULATION_EPOCH_MS + ms).toISOString()
}

/** Returns the Unix time on a simulated host, including its clock skew. */
export function hostUnixTime(estate: Estate, host: string): number {
  return Math.floor((SIMULATION_EPOCH_MS + estate.clockMs + getOsState(estate, host).skewMs) / 1000)
}

/** Kills a simulated replica's containers, for tests and drills. */
export function stopReplica(estate: Estate, id: string): void {
  const member = twinDtr(estate)?.members[id]
  if (!member) throw new Error(`no replica ${id}`)
  member.downFromMs = estate.clockMs
  for (const [name, container] of Object.entries(ensureEngineState(estate, member.host).containers))
    if (name.endsWith(`-${id}`)) container.exitCode = 137
}

export function hostOfNode(estate: Estate, nodeName: string): string | undefined {
  return findHostByHostname(estate, nodeName)
}

export function stringOrEmpty(value: MutableJson | undefined): string {
  return typeof value === 'string' ? value : ''
}
