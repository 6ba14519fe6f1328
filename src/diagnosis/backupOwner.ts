/** Decides whose a backup set is. Clusters may share a store and even a name, and a cluster outlives its hosts and its swarm. */

import { type BackupSet, identifyCluster, nameStorage } from '../products/backupSets/backupSet.ts'
import type { Topology } from '../playbook/topology.ts'
import { listClusterManagers } from '../compile/clusterSpec.ts'

/**
 * True if a backup set was made of this cluster, which a playbook or another set describes. Its name must always match, and:
 * - `hosts`: the playbook still has the manager, a member or the registry that was backed up.
 * - `swarm`, `swarmIds`: the swarm is the same one. A restore keeps its id, and a reset does not.
 * - `registry`: the images are the same registry's. The open registry may have got another port; a DTR in a new swarm is another.
 * - `exactly`: nothing that identifies the cluster differs. Only such a set may be deleted.
 */
export function isBackupOf(
  cluster: Topology,
  set: BackupSet | undefined,
  by: 'name' | 'hosts' | { readonly swarmIds: readonly string[] },
): boolean
export function isBackupOf(
  cluster: BackupSet | undefined,
  set: BackupSet | undefined,
  by: 'name' | 'swarm' | 'registry' | 'exactly',
): boolean
export function isBackupOf(
  cluster: Topology | BackupSet | undefined,
  set: BackupSet | undefined,
  by: string | { readonly swarmIds: readonly string[] },
): boolean {
  if (!cluster || set?.cluster !== ('name' in cluster ? cluster.name : cluster.cluster)) return false
  if (by === 'name') return true
  if (typeof by === 'object') return by.swarmIds.includes(set.swarm.clusterId)
  if ('name' in cluster) return isFromPlaybookHosts(cluster, set)
  if (by === 'exactly')
    return identifyCluster(set) !== '' && identifyCluster(set) === identifyCluster(cluster)
  if (by === 'registry' && cluster.registry) return isSameRegistry(set, cluster.registry)
  return set.swarm.clusterId === cluster.swarm.clusterId
}

function isFromPlaybookHosts({ registry, storage, hosts }: Topology, set: BackupSet): boolean {
  const { addresses, swarm } = set
  if (addresses) return Object.values(hosts).some(({ address }) => addresses.includes(address))
  if (swarm.host !== '') return hosts[swarm.host]?.address === swarm.address
  if (!registry) return !set.registry
  return isSameRegistry(set, { externalUrl: registry.externalUrl, storage: nameStorage(storage) })
}

/** True if the backup has the open registry's name or its export. Port and scheme may have been edited since. */
function isSameRegistry(
  { registry: backedUp }: BackupSet,
  { externalUrl, storage }: { readonly externalUrl: string; readonly storage: string },
): boolean {
  if (!backedUp) return false
  const hostNameOf = (url: string): string => url.replace(/^\w+:\/\/|(:\d+)?\/?$/g, '')
  const hasSameExport = storage.startsWith('nfs://') && storage === backedUp.storage
  return hasSameExport || hostNameOf(backedUp.externalUrl) === hostNameOf(externalUrl)
}

/** True if the backup set's swarm can come back: that takes a manager with the name and address that it was archived on. */
export function isFromPresentManager(topology: Topology, set: BackupSet): boolean {
  return listClusterManagers(topology).includes(set.swarm.host) && isFromPlaybookHosts(topology, set)
}
