import { getOsState } from '../../os/bareHost.ts'
import { stringOrEmpty } from '../../os/text.ts'
import type { Simulation, MutableJson } from '../../simulator/simulation.ts'
import { findContainerOnHost, isEngineUp, ensureEngineState } from './docker.ts'
import { getSimulatedHostStorage, getSimulatedStore, updateStorageHost } from './storage.ts'

export interface SimulatedDtrMember {
  host: string
  httpPort: number
  httpsPort: number
  joinedMs: number
  /** Simulated time at which the replica stopped and wrote its last health report. */
  downFromMs?: number
  /** Set if an interrupted join left the DTR replica without its copies of the database tables. */
  bare?: true
  /** True if the replica has a stale storage mount, which only a restart fixes. */
  staleMount?: boolean
  /** Simulated time of the last write to the replica's database. Normally computed, but tests can override it here. */
  unwrittenFromMs?: number
}

/** Cluster-wide state of the simulated DTR. Its containers and volumes are stored with each host. */
export interface SimulatedDtr {
  version: string
  image: string
  externalHost: string
  /** Custom web certificate in PEM format; absent if DTR generated its own. */
  webCertificate?: string
  webAuthority?: string
  /** Expiry date of the web certificate in openssl's format. Defaults to 2031. */
  certificateEnds?: string
  /** The replicas that DTR's database lists, by id, including those whose containers are gone. */
  members: { [id: string]: SimulatedDtrMember }
  storage: { kind: string } & { [key: string]: MutableJson }
  /** True if DTR's installer failed before it registered DTR with UCP. */
  unregistered?: true
  /** True if pushes are refused. */
  readOnly?: boolean
  /** Simulated time at which DTR finishes migrating its image metadata after an upgrade to 2.6. */
  linkedMs?: number
  repositories: string[]
  /** Images by `repository:tag`: the digest, the storage locations that hold the layers, and the push time. */
  tags: { [tag: string]: { digest: string; stores: string[]; pushedMs?: number } }
  ca: string
  /** UCP URL and CA that DTR uses to verify logins. If absent, logins work through any manager. */
  asks?: { url: string; ca: string }
}

const REPORT_INTERVAL_MS = 30_000
/** Time from the start of a simulated DTR replica's containers to its first healthy response. */
const STARTUP_MS = 20_000
/** Unix time at which every simulation starts (2024-01-01). */
const SIMULATION_EPOCH_MS = 1_704_067_200_000

export function getSimulatedDtr(simulation: Simulation): SimulatedDtr | undefined {
  return simulation.shared['dtr'] as unknown as SimulatedDtr | undefined
}

export function isReplicaRunning(simulation: Simulation, id: string, host: string): boolean {
  // A simulated host that is cut off from the network counts as down.
  if (!isEngineUp(simulation, host) || simulation.hosts[host]?.state['cutOff'] === true) return false
  return ['rethinkdb', 'nginx', 'api', 'registry'].every(name => {
    const container = findContainerOnHost(simulation, host, `dtr-${name}-${id}`)
    return container !== undefined && container.exitCode === null && container.startsMs <= simulation.clockMs
  })
}

export function listStoppedReplicaIds(simulation: Simulation, { members }: SimulatedDtr): readonly string[] {
  return Object.keys(members).filter(id => !isReplicaRunning(simulation, id, members[id]?.host ?? ''))
}

export function hasMajority(simulation: Simulation, dtr: SimulatedDtr): boolean {
  return listStoppedReplicaIds(simulation, dtr).length < Object.keys(dtr.members).length / 2
}

/** Returns the simulated time at which a DTR replica finishes starting; undefined if it is not running. */
function readyAtMs(simulation: Simulation, id: string, host: string): number | undefined {
  const started = findContainerOnHost(simulation, host, `dtr-nginx-${id}`)?.startsMs
  return started === undefined || !isReplicaRunning(simulation, id, host) ? undefined : started + STARTUP_MS
}

/** Simulates DTR's health check, `GET /_ping`. Returns undefined if nothing listens on the port. */
export function simulateDtrHealthCheck(
  simulation: Simulation,
  host: string,
  port: number,
): { readonly code: number; readonly error: string } | undefined {
  const dtr = getSimulatedDtr(simulation)
  const replicaId = findRunningReplicaIdOnPort(simulation, host, port)
  if (!dtr || !replicaId) return undefined
  if (!hasMajority(simulation, dtr)) return { code: 500, error: 'an internal server error occurred' }
  const readyMs = readyAtMs(simulation, replicaId, host)
  if (readyMs === undefined || readyMs > simulation.clockMs)
    return { code: 503, error: 'metadata: rethinkdb is not ready' }
  const error = getReplicaHealthError(simulation, dtr, replicaId)
  return error === undefined ? { code: 200, error: '' } : { code: 503, error }
}

export function getReplicaHealthError(
  simulation: Simulation,
  dtr: SimulatedDtr,
  id: string,
): string | undefined {
  const member = dtr.members[id]
  const isStorageUnreachable =
    member?.staleMount === true || !canReachStorage(simulation, dtr, member?.host ?? '')
  return isStorageUnreachable ? 'storage: registry is not reachable' : undefined
}

export function findRunningReplicaIdOnPort(
  simulation: Simulation,
  host: string,
  port: number,
): string | undefined {
  const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
  const [id] = members.find(([, member]) => member.host === host && member.httpsPort === port) ?? []
  return id !== undefined && isReplicaRunning(simulation, id, host) ? id : undefined
}

/** Returns an id for the place where a simulated DTR replica stores image layers. Replicas that share storage get the same id. */
export function getBlobStoreId(
  simulation: Simulation,
  dtr: SimulatedDtr,
  replicaId: string,
  storage = dtr.storage,
): string {
  const host = dtr.members[replicaId]?.host ?? ''
  const { kind } = storage
  const { ownDisk, isMemberOnOwnDisk } = getSimulatedHostStorage(simulation, host)
  const unsharedDiskSuffix = ownDisk || isMemberOnOwnDisk ? `@${host}` : ''
  if (kind === 'local') return `local:${replicaId}`
  if (kind === 'nfs') return `${stringOrEmpty(storage['url'])}${unsharedDiskSuffix}`
  if (kind === 'path') return `path:${stringOrEmpty(storage['path'])}${unsharedDiskSuffix}`
  const root = stringOrEmpty(storage['rootdirectory']).replace(/^\/+|\/+$/g, '')
  const bucket = stringOrEmpty(storage['bucket'] ?? storage['container'])
  return `${kind}:${bucket}${root === '' ? '' : `/${root}`}`
}

export function canReachStorage(simulation: Simulation, dtr: SimulatedDtr, host: string): boolean {
  if (dtr.storage.kind === 'local') return true
  if (getSimulatedHostStorage(simulation, host).cutOff) return false
  // Tests can list S3 endpoints here that the simulated DTR cannot reach.
  const unreachableEndpoints = (simulation.shared['unreachable'] ?? []) as readonly MutableJson[]
  if (unreachableEndpoints.includes(dtr.storage['regionendpoint'] ?? '')) return false
  const id = getBlobStoreId(simulation, dtr, '')
  // The simulation stores an S3 bucket under its full URL, but `id` has the form `s3:BUCKET`. Find the matching URL.
  const url = Object.keys(simulation.shared['storage'] ?? {}).findLast(name =>
    name.endsWith(id.replace(/^s3:/, '/')),
  )
  return getSimulatedStore(simulation, url ?? id).down !== true
}

export function simulateSetReadOnlyAndCopyImages(
  simulation: Simulation,
  target: SimulatedDtr['storage'],
): void {
  const dtr = getSimulatedDtr(simulation)
  const [id] = Object.keys(dtr?.members ?? {})
  if (!dtr || id === undefined) throw new Error('there is no registry')
  dtr.readOnly = true
  for (const tag of Object.values(dtr.tags)) tag.stores.push(getBlobStoreId(simulation, dtr, id, target))
}

export function getLastHealthReportMs(
  simulation: Simulation,
  dtr: SimulatedDtr,
  id: string,
): number | undefined {
  const member = dtr.members[id]
  if (!member) return undefined
  const readyMs = readyAtMs(simulation, id, member.host)
  const roundToInterval = (ms: number): number => Math.floor(ms / REPORT_INTERVAL_MS) * REPORT_INTERVAL_MS
  if (readyMs === undefined)
    return member.downFromMs === undefined ? undefined : roundToInterval(member.downFromMs)
  return readyMs > simulation.clockMs ? undefined : Math.max(readyMs, roundToInterval(simulation.clockMs))
}

export function formatSimulatedTime(ms: number): string {
  return new Date(SIMULATION_EPOCH_MS + ms).toISOString()
}

export function hostUnixTime(simulation: Simulation, host: string): number {
  return Math.floor((SIMULATION_EPOCH_MS + simulation.clockMs + getOsState(simulation, host).skewMs) / 1000)
}

export function recordReplicaStopTime(simulation: Simulation, host: string): void {
  for (const member of Object.values(getSimulatedDtr(simulation)?.members ?? {}))
    if (member.host === host) member.downFromMs ??= simulation.clockMs
}

export function clearStopTimesOfRunningReplicas(simulation: Simulation): void {
  for (const [id, member] of Object.entries(getSimulatedDtr(simulation)?.members ?? {}))
    if (isReplicaRunning(simulation, id, member.host)) delete member.downFromMs
}

/** Kills a simulated replica's containers, for tests and drills. */
export function simulateReplicaCrash(simulation: Simulation, id: string): void {
  const member = getSimulatedDtr(simulation)?.members[id]
  if (!member) throw new Error(`no replica ${id}`)
  member.downFromMs = simulation.clockMs
  for (const [name, container] of Object.entries(ensureEngineState(simulation, member.host).containers))
    if (name.endsWith(`-${id}`)) container.exitCode = 137
}

/** Stops the DTR containers on this host that serve clients or access the image storage. The database container keeps running. */
export function stopServingContainers(simulation: Simulation, host: string): void {
  recordReplicaStopTime(simulation, host)
  for (const [name, container] of Object.entries(ensureEngineState(simulation, host).containers))
    if (/^dtr-(nginx|api|registry|jobrunner)-/.test(name)) container.exitCode = 0
  releaseLocalFolder(simulation, host)
}

export function releaseLocalFolder(simulation: Simulation, host: string): void {
  if (getSimulatedHostStorage(simulation, host).isMemberOnOwnDisk)
    updateStorageHost(simulation, host, { isMemberOnOwnDisk: false })
}
