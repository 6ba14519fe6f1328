import { describeShareFault, listShareFaults, type ShareFault } from '../../../diagnosis/lostShare.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { SHARE_MISSING } from '../../../findings/openRegistry.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { storageMarkersQuery, storageToolsQuery } from '../../../products/storage/facts.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from '../../../products/storage/target.ts'
import { canTestStorage } from './converge.ts'

export function checkSharedStorage(topology: Topology, facts: Facts): readonly Finding[] {
  return [
    ...reportOtherClustersInStorage(topology, facts),
    ...checkStorageIsReadable(topology, facts),
    ...listShareFaults(topology, facts).map(reportShareFault),
  ]
}

/**
 * Reports hosts that serve images from a local folder because the share is not mounted. The backup will miss the images that were
 * pushed to such a host, which is a warning. If the backup would be read from such a host, it is an error.
 */
export function checkServingMembersUseShare(
  topology: Topology,
  facts: Facts,
  sourceOfBackup: HostName | undefined,
): readonly Finding[] {
  return listShareFaults(topology, facts)
    .filter(fault => fault.servesLocalFolder)
    .map(fault => ({
      ...reportShareFault(fault),
      ...(fault.host !== sourceOfBackup && ({ severity: 'warning', isRisk: true } as const)),
    }))
}

function reportShareFault(fault: ShareFault): Finding {
  const help =
    '`runbook repair FILE` returns the host to the shared storage, and copies the files that it wrote locally'
  return createFinding(
    SHARE_MISSING,
    ['storage'],
    `${fault.host} ${describeShareFault(fault)}`,
    help,
    fault.host,
  )
}

/** Reports another cluster that uses the same storage, since each registry's garbage collection would delete the other's images. */
function reportOtherClustersInStorage(topology: Topology, facts: Facts): readonly Finding[] {
  const target = toDirectlyAccessibleStorage(topology.storage)
  if (!target) return []
  const otherClusters = replicaHosts(topology).flatMap(
    host => lookUpAnswer(storageMarkersQuery(topology, target, host), facts)?.others ?? [],
  )
  if (otherClusters.length === 0) return []
  const names = [...new Set(otherClusters)].join(', ')
  const message = `the registry of another cluster (${names}) already keeps its images in this storage`
  const help = `give this registry its own folder, export or bucket. If cluster ${names} no longer exists, or is this cluster's former name, delete its test files .runbook-${otherClusters[0]}.* from the storage`
  return [createFinding('RB0872', ['storage'], message, help)]
}

function checkStorageIsReadable(topology: Topology, facts: Facts): readonly Finding[] {
  const hosts = replicaHosts(topology)
  if (hosts.length < 2 || topology.storage.kind === 'local') return []
  const target = toDirectlyAccessibleStorage(topology.storage)
  if (!target || !canTestStorage({ topology, facts }, target)) {
    const message = `runbook cannot test ${topology.storage.kind} storage directly from the replica hosts`
    const help =
      'runbook will test the storage once the registry is running, by pushing a test image and pulling it from every replica'
    return [createFinding('RB0870', ['storage'], message, help)]
  }
  return hosts.flatMap(host => {
    const listing = lookUpAnswer(storageMarkersQuery(topology, target, host), facts)
    // A host without an NFS client cannot read the storage yet; the plan installs the client first.
    if (target.kind === 'nfs' && lookUpAnswer(storageToolsQuery(host), facts)?.nfs === false) return []
    const warning = { code: 'RB0871', severity: 'warning', path: ['storage'], host } as const
    if (listing?.unlisted) {
      const message = `${host} could not list the bucket, so runbook cannot tell whether another cluster uses it`
      return [{ ...warning, message, help: 'allow the S3 access keys to list the bucket (s3:ListBucket)' }]
    }
    if (listing?.unreadable === undefined) return []
    const message = `${host} could not read the shared storage: ${listing.unreadable}`
    const help =
      target.kind === 'nfs'
        ? 'try showmount -e SERVER and a test mount on this host'
        : 'check the address, the keys and the network path from this host to the storage'
    return [{ ...warning, message, help }]
  })
}
