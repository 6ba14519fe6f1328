import { listPublishedPorts } from '../docker/containerListing.ts'
import { COMPONENTS } from './messages.ts'

export type ReplicaContainers = {
  /** DTR version from the container labels; '' if there is no container. */
  readonly version: string
  /** True if all required containers exist and every container is up. */
  readonly running: boolean
  readonly containers: number
  readonly up: number
  readonly volumes: number
  /** Set if the DTR replica has only some of its required containers, as after an interrupted install or join. */
  readonly half?: true
  /** Published HTTPS port; absent while the replica is stopped. */
  readonly httpsPort?: number
}

export interface HostContainers {
  readonly replicas: { readonly [id: string]: ReplicaContainers }
  readonly helper: 'none' | 'running' | 'ended'
  /** Creation time of the installer's helper container (dtr-phase2), in ISO format. */
  readonly since?: string
}

/** Containers that every DTR version needs. The other containers vary by version. */
const ESSENTIAL_COMPONENTS = ['api', 'garant', 'nginx', 'registry', 'rethinkdb']

export function listRequiredContainers(version: string): readonly string[] {
  return /^2\.[67]\./.test(version) ? COMPONENTS : ESSENTIAL_COMPONENTS
}

/** Matches the names of DTR's containers and volumes, which end in a replica id of twelve hex digits. */
const REPLICA_RESOURCE_NAME = /^dtr-([a-z-]+)-([0-9a-f]{12})$/

interface ReplicaTally {
  version: string
  readonly names: string[]
  up: number
  volumes: number
  httpsPort: number | null
}

/**
 * Finds a replica's HTTP and HTTPS ports in the `docker ps` output for its nginx container.
 * The container ports 80 and 443 are confirmed only for DTR 2.6, so the HTTPS port is guessed from the port numbers.
 */
export function findReplicaPorts(column: string) {
  const published = listPublishedPorts(column)
  const https = published.find(({ inner }) => inner % 1000 === 443) ?? published.at(-1)
  const http = published.find(({ inner }) => inner !== https?.inner)
  return { httpPort: http?.host ?? null, httpsPort: https?.host ?? null }
}

/** Parses the list of DTR's containers and volumes on a host. Returns undefined if the list is truncated. */
export function parseHostContainers(stdout: string): HostContainers | undefined {
  const lines = stdout.split('\n').filter(line => line !== '')
  const volumesIndex = lines.indexOf('volumes')
  if (volumesIndex < 0 || lines.at(-1) !== 'end') return undefined
  const tallies = new Map<string, ReplicaTally>()
  const tallyFor = (id: string) =>
    tallies.getOrInsertComputed(id, () => ({ version: '', names: [], up: 0, volumes: 0, httpsPort: null }))
  let helper: HostContainers['helper'] = 'none'
  let since: string | undefined
  for (const line of lines.slice(0, volumesIndex)) {
    const [names, label, status, createdAt = '', ports = ''] = line.split('|')
    if (names === undefined || label === undefined || status === undefined) return undefined
    // Extract the version from a container label such as '2.7.6' or 'Docker Trusted Registry 2.0.3 - (Replica …)'.
    const version = /\d+\.\d+\.\d\S*/.exec(label)?.[0] ?? ''
    const up = status.startsWith('Up ') && !status.includes('(Paused)')
    if (names === 'dtr-phase2') {
      helper = up ? 'running' : 'ended'
      since = dockerTimeToIso(createdAt)
    }
    const [, component, id] = REPLICA_RESOURCE_NAME.exec(names) ?? []
    if (component === undefined || id === undefined) continue
    const tally = tallyFor(id)
    tally.names.push(component)
    if (up) tally.up += 1
    if (component === 'nginx') tally.httpsPort = findReplicaPorts(ports).httpsPort
    if (version !== '' && (tally.version === '' || component === 'rethinkdb')) tally.version = version
  }
  for (const name of lines.slice(volumesIndex + 1, -1)) {
    const id = REPLICA_RESOURCE_NAME.exec(name)?.[2]
    if (id !== undefined) tallyFor(id).volumes += 1
  }
  const sortedTallies = [...tallies].sort(([a], [b]) => (a < b ? -1 : 1))
  const replicas = Object.fromEntries(
    sortedTallies.map(([id, tally]) => [id, summarizeReplicaContainers(tally)]),
  )
  return { replicas, helper, ...(since !== undefined && { since }) }
}

function summarizeReplicaContainers({
  version,
  names,
  up,
  volumes,
  httpsPort,
}: ReplicaTally): ReplicaContainers {
  const isIncomplete =
    names.length > 0 && !listRequiredContainers(version).every(name => names.includes(name))
  return {
    version,
    running: names.length > 0 && up === names.length && !isIncomplete,
    containers: names.length,
    up,
    volumes,
    ...(isIncomplete && { half: true }),
    ...(httpsPort !== null && { httpsPort }),
  }
}

/** Converts a `docker ps` time such as '2024-01-01 04:04:05 +0100 CET' to ISO format. */
function dockerTimeToIso(text: string): string | undefined {
  const [, day, time, zone] = /^(\S+) (\d\d:\d\d:\d\d) ([+-]\d{4})/.exec(text) ?? []
  const timeMs = Date.parse(`${day ?? ''}T${time ?? ''}${zone ?? ''}`)
  return Number.isNaN(timeMs) ? undefined : new Date(timeMs).toISOString()
}
