/**
 * Detects registry hosts that store images in a local folder because the shared storage is not mounted, or that did so earlier.
 * The registry's health check does not reveal this problem.
 */
import { cacheByPair } from '../plan/cached.ts'
import { factQuery, lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { dtrPingQuery, getReplicaRunState } from '../products/dtr/queries.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { registryPaths, REGISTRY_UNIT } from '../products/registry/paths.ts'
import { runningQuery } from '../products/registry/running.ts'
import { shareFact, type ShareView } from '../products/storage/share.ts'
import { replicaHosts } from '../products/storage/target.ts'

export interface ShareFault {
  readonly host: HostName
  readonly folder: string
  /**
   * - unmounted: the host has not mounted the shared storage.
   * - mountedLate: the host has mounted the storage, but the registry's container still sees the local folder.
   * - hidesFiles: the mount works, but it hides files that the registry wrote to the local folder earlier.
   */
  readonly is: 'unmounted' | 'mountedLate' | 'hidesFiles'
  /** True if the registry on this host is serving clients from the local folder. */
  readonly servesLocalFolder: boolean
  /** True if the user must mount the shared storage by hand, because runbook does not know how to mount it. */
  readonly needsPerson: boolean
  /** True if the member is known to have written to the host's disk. */
  readonly hasLocalFiles: boolean
  /** Hosts that have left a marker file in the shared storage. We recognize the shared storage by these files. */
  readonly markers: readonly HostName[]
}

/**
 * Returns the folder at which the hosts mount the shared storage.
 * Returns undefined for DTR on NFS, where Docker mounts the export itself and never starts a container without it.
 */
export function findShareFolder({ storage, registry }: Topology): string | undefined {
  if (storage.kind === 'path') return storage.path.replace(/\/+$/, '')
  return storage.kind === 'nfs' && registry ? registryPaths.shared : undefined
}

export function shareQuery(topology: Topology, folder: string, host: HostName) {
  const replica = topology.dtr?.replicas.find(one => one.host === host)
  const ofOpenRegistry = topology.registry?.image === undefined ? '' : REGISTRY_UNIT
  const container = replica ? `dtr-registry-${replica.id}` : ofOpenRegistry
  return factQuery(shareFact, host, { folder, cluster: topology.name, host, container })
}

export function listShareQueries(topology: Topology) {
  const folder = findShareFolder(topology)
  return folder === undefined ? [] : replicaHosts(topology).map(host => shareQuery(topology, folder, host))
}

export const listShareFaults = cacheByPair((topology: Topology, facts: Facts): readonly ShareFault[] => {
  const folder = findShareFolder(topology)
  if (folder === undefined) return []
  const views = new Map<HostName, ShareView>()
  for (const query of listShareQueries(topology)) {
    const view = lookUpAnswer(query, facts)
    if (view) views.set(query.host, view)
  }
  return [...views].flatMap(([host, view]): ShareFault | [] => {
    // Detect a lost mount from the marker files that each host writes into the shared folder.
    // Another host can still see this host's file, but this host cannot see the other host's file.
    const [witness] =
      [...views].find(([other, { sees }]) => sees[host] && sees[other] && !view.sees[other]) ?? []
    const isUnmounted = witness !== undefined || (view.lacksMount && !view.sees[host])
    const fault = {
      host,
      folder,
      servesLocalFolder: passesHealthCheck(topology, facts, host),
      needsPerson: false,
      hasLocalFiles: view.hidesFiles === true,
      markers: witness === undefined ? [host] : [host, witness],
    }
    if (isUnmounted) {
      if (!wouldUseLocalFolder(topology, facts, host, view)) return []
      const needsPerson = topology.storage.kind === 'path' && !view.canMount
      return { ...fault, is: 'unmounted', needsPerson, hasLocalFiles: view.hasUnmarkedFiles }
    }
    if (view.isContainerUnshared) return { ...fault, is: 'mountedLate' }
    return view.hidesFiles ? { ...fault, is: 'hidesFiles', servesLocalFolder: false } : []
  })
})

/**
 * True if the registry on this host uses a local folder instead of the shared storage.
 * A backup must not be made on such a host, because it would contain the wrong images.
 */
export function usesLocalFolder(topology: Topology, facts: Facts, host: HostName): boolean {
  return listShareFaults(topology, facts).some(fault => fault.host === host && fault.is !== 'hidesFiles')
}

export function passesHealthCheck({ dtr, registry }: Topology, facts: Facts, host: HostName): boolean {
  const replica = dtr?.replicas.find(one => one.host === host)
  if (replica) return lookUpAnswer(dtrPingQuery(replica), facts)?.healthy === true
  return registry !== undefined && lookUpAnswer(registryMemberQuery(registry, host), facts)?.serves === true
}

/**
 * True if the missing mount would make the registry on this host store images in a local folder. A missing NFS mount matters only
 * once the registry has started without it. Until then, `runbook apply` simply mounts the export.
 */
function wouldUseLocalFolder(topology: Topology, facts: Facts, host: HostName, view: ShareView): boolean {
  const { dtr, registry, storage } = topology
  const replica = dtr?.replicas.find(one => one.host === host)
  if (replica) return getReplicaRunState(replica, facts) !== 'absent'
  if (!registry) return false
  if (storage.kind === 'path') return Boolean(lookUpAnswer(registryMemberQuery(registry, host), facts))
  const runningStorage = lookUpAnswer(runningQuery(registry, host), facts)?.storage
  return !view.isMountPoint && runningStorage?.includes(`"${registryPaths.shared}"`) === true
}

/**
 * True if some images may be on one host's local disk instead of the shared storage.
 * In that case, a failed pull does not prove that the image is lost.
 */
export function mayImagesBeOnLocalDisk(topology: Topology, facts: Facts): boolean {
  return listShareFaults(topology, facts).length > 0
}

/** Describes a problem with the mount, as a phrase that follows the host's name. */
export function describeShareFault({ is, folder }: ShareFault): string {
  if (is === 'unmounted') return `has not mounted the shared storage at ${folder}`
  if (is === 'mountedLate') return `still uses its own disk instead of the shared storage at ${folder}`
  return `has uploaded data on its own disk, hidden under the mount at ${folder}`
}

export function adviseToMountShare(faults: readonly ShareFault[]): string {
  const hosts = faults.map(({ host }) => host).join(', ')
  return `add the shared storage to /etc/fstab on ${hosts}, or mount it at ${faults[0]?.folder ?? ''} there`
}
