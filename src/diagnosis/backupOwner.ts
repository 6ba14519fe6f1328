/**
 * Decides which cluster a backup belongs to.
 * Clusters may share a store and even a name, and a cluster can outlive its hosts and its swarm.
 */

import {
  type BackupSet,
  identifyCluster,
  nameStorage,
  getSwarmOrigin,
  isOfSwarm,
} from '../products/backupSets/backupSet.ts'
import type { Topology } from '../playbook/topology.ts'
import { listClusterManagers } from '../compile/clusterSpec.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { machineIdentityQuery } from '../os/facts.ts'
import { isSameIp } from '../plan/ip.ts'

/**
 * True if a backup was made of the given cluster, which is described by a playbook or by another backup.
 * The cluster names must always match. `by` selects an additional test:
 * - `hosts`: the playbook still contains the manager, the registry or one of the other hosts that were backed up.
 * - `swarm`, `swarmIds`: the swarm is the same, or was created by a restore to replace the backed-up swarm. A swarm that was
 *   created after `runbook reset` counts as a different swarm.
 * - `registry`: the images come from the same registry. For the open-source registry, the port may have changed. For DTR, the
 *   swarm must be the same.
 * - `exactly`: everything that identifies the cluster is equal. A backup may be deleted only if it passes this test.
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
  if (typeof by === 'object') return by.swarmIds.includes(getSwarmOrigin(set))
  if ('name' in cluster) return isFromPlaybookHosts(cluster, set)
  if (by === 'exactly')
    return identifyCluster(set) !== '' && identifyCluster(set) === identifyCluster(cluster)
  if (by === 'registry' && cluster.registry) return isSameRegistry(set, cluster.registry)
  return getSwarmOrigin(set) === getSwarmOrigin(cluster)
}

/** True if the backup is of this cluster or, when restoring a copy, of the original cluster. */
export const mayRestore = (topology: Topology, set: BackupSet): boolean =>
  set.cluster === (topology.original ?? topology).name

function isFromPlaybookHosts({ registry, storage, hosts }: Topology, set: BackupSet): boolean {
  const { addresses, swarm } = set
  if (addresses) return Object.values(hosts).some(({ address }) => addresses.includes(address))
  if (swarm.host !== '') return hosts[swarm.host]?.address === swarm.address
  if (!registry) return !set.registry
  return isSameRegistry(set, { externalUrl: registry.externalUrl, storage: nameStorage(storage) })
}

/**
 * True if the backed-up registry has the same hostname or the same NFS export as the given registry.
 * The port and the URL scheme are ignored, because the user may have changed them since the backup.
 */
function isSameRegistry(
  { registry: backedUp }: BackupSet,
  { externalUrl, storage }: { readonly externalUrl: string; readonly storage: string },
): boolean {
  if (!backedUp) return false
  const hostNameOf = (url: string): string => url.replace(/^\w+:\/\/|(:\d+)?\/?$/g, '')
  const hasSameExport = storage.startsWith('nfs://') && storage === backedUp.storage
  return hasSameExport || hostNameOf(backedUp.externalUrl) === hostNameOf(externalUrl)
}

/**
 * True if the manager on which the backup was made is still in the playbook, with the same name and address.
 * The swarm's Raft log can be restored only on such a manager.
 */
export function isFromPresentManager(topology: Topology, set: BackupSet): boolean {
  if (!set.parts.includes('swarm')) return false
  return listClusterManagers(topology).includes(set.swarm.host) && isBackupOf(topology, set, 'hosts')
}

/** Returns the id of the swarm that a host manages and, if a restore created that swarm, the id of the original one. */
export function listSwarmIdsOfManager(facts: Facts, host: HostName): readonly string[] {
  return (['clusterId', 'origin'] as const).flatMap(field => getSwarmField(facts, host, field) ?? [])
}

export const managesSwarmOf = (facts: Facts, host: HostName, set: BackupSet): boolean =>
  listSwarmIdsOfManager(facts, host).includes(getSwarmOrigin(set))

/**
 * True if restoring this backup needs a newly created swarm, so that the backup's Raft log is not used.
 * Stays true after an earlier restore has created that swarm.
 */
export function needsNewSwarm(topology: Topology, facts: Facts, set: BackupSet): boolean {
  const managesSuccessor = (host: HostName): boolean =>
    managesSwarmOf(facts, host, set) && getSwarmField(facts, host, 'clusterId') !== set.swarm.clusterId
  if (!isOfSwarm(set)) return false
  // The Raft log contains the IP address of the manager that was backed up.
  // A replacement machine with the same name may have a different address, and then cannot use the log.
  const { host, advertised } = set.swarm
  const addresses = lookUpAnswer(machineIdentityQuery(host), facts)?.addresses
  if (advertised !== undefined && addresses?.every(one => !isSameIp(one, advertised))) return true
  return !isFromPresentManager(topology, set) || listClusterManagers(topology).some(managesSuccessor)
}
