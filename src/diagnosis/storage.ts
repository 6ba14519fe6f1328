import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { dtrReplicaQuery, asDtrTopology } from '../products/dtr/queries.ts'
import { findReplicasWithStorageErrors } from '../products/dtr/withoutStorage.ts'
import { storageMarkersQuery, storageToolsQuery } from '../products/storage/facts.ts'
import { SERVER_IS_SILENT } from '../products/storage/scripts.ts'
import { storageStatus } from '../products/storage/status.ts'
import { replicaHosts, toDirectlyAccessibleStorage } from '../products/storage/target.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { withoutLostHosts } from './remainingTopology.ts'
import { findLostStorage } from './lostStorage.ts'

/**
 * True if the shared storage fails on a host that has a DTR replica. Hosts without a replica are ignored, because they may fail
 * simply because the storage client, such as the NFS tools, is not installed yet.
 */
function isStorageBrokenOnReplicaHost(topology: Topology, facts: Facts): boolean {
  const failures = storageStatus(topology, facts).filter(({ state }) => state === 'degraded')
  return failures.some(({ host, detail }) => {
    const replicas = host === undefined ? null : lookUpAnswer(dtrReplicaQuery({ host }), facts)
    // Docker cannot list a replica's volumes while their file server is unreachable.
    return replicas === undefined ? detail.endsWith(SERVER_IS_SILENT) : replicas !== null
  })
}

/** Lists the registry hosts that cannot read the shared storage. Skips hosts on which the NFS client is not installed yet. */
export function listHostsRefusedByStorage({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  const remainingTopology = withoutLostHosts(topology, lost)
  const hasClient = (host: HostName): boolean =>
    topology.storage.kind !== 'nfs' || lookUpAnswer(storageToolsQuery(host), facts)?.nfs === true
  const failedInFullPlan = (host: HostName) => hasFailedToReadSharedStorage(topology, facts, host)
  const failedInRecovery = (host: HostName) => hasFailedToReadSharedStorage(remainingTopology, facts, host)
  const hostsWithClient = replicaHosts(remainingTopology).filter(hasClient)
  return hostsWithClient.filter(host => failedInFullPlan(host) || failedInRecovery(host))
}

/**
 * Builds the query that checks whether a host can read DTR's shared storage.
 * Returns undefined for S3, because a recovery must work without the S3 credentials.
 */
export function sharedFilesQuery(topology: Topology, host: HostName) {
  const target = toDirectlyAccessibleStorage(topology.storage)
  return target && target.kind !== 's3' ? storageMarkersQuery(topology, target, host) : undefined
}

/**
 * True if the host failed to read DTR's shared storage. The replica on that host cannot be healthy until the storage is readable.
 */
export function hasFailedToReadSharedStorage(topology: Topology, facts: Facts, host: HostName): boolean {
  const query = sharedFilesQuery(topology, host)
  return query !== undefined && lookUpAnswer(query, facts)?.unreadable !== undefined
}

/** True if DTR's replicas report that they cannot use their shared storage, or their hosts cannot read it. */
export function isDtrStorageFailing({ topology, facts, lost }: RecoveryContext): boolean {
  const remainingTopology = withoutLostHosts(topology, lost)
  if (!asDtrTopology(remainingTopology) || topology.storage.kind === 'local') return false
  return (
    findLostStorage(topology, facts) !== undefined ||
    findReplicasWithStorageErrors(remainingTopology, facts).length > 0 ||
    isStorageBrokenOnReplicaHost(remainingTopology, facts)
  )
}
