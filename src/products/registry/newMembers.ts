import { isAccepted } from '../../compile/accept.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { listServersInBalancers, listPoolEntries } from '../balancer/facts.ts'
import { buildHostSeesMarkerFilesCheck, storageMarkersQuery } from '../storage/facts.ts'
import { toDirectlyAccessibleStorage } from '../storage/target.ts'
import { runningQuery } from './running.ts'

const STORAGE_LACKS_OLD_MARKERS = 'RB1057'

/**
 * Lists the earlier registry hosts, whose marker files identify the storage that has the images.
 * This is needed only if no running registry can be asked for its storage. The hosts' names come from the load balancers.
 */
export function listOldMembersToCompareStorageWith(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly HostName[] {
  if (!mayNewMembersMountWrongStorage(topology, spec, facts)) return []
  const membersInBalancerConfig = listServersInBalancers(topology, facts, 'registry')
  const isUnreachableOrNotInPlaybook = (host: HostName): boolean =>
    lookUpAnswer(runningQuery(spec, host), facts) === undefined
  return membersInBalancerConfig.filter(isUnreachableOrNotInPlaybook)
}

function mayNewMembersMountWrongStorage({ storage }: Topology, spec: RegistrySpec, facts: Facts): boolean {
  const keepsImagesOnSharedMount = ['nfs', 'path'].includes(storage.kind) && !spec.mirrorOf
  const canRunningMemberConfirmStorage = spec.hosts.some(host =>
    lookUpAnswer(runningQuery(spec, host), facts),
  )
  return keepsImagesOnSharedMount && !canRunningMemberConfirmStorage
}

function findOldMemberThatUsedThisStorage(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): HostName | undefined {
  const storage = toDirectlyAccessibleStorage(topology.storage)
  const seesFileWrittenBy = (newMember: HostName, oldMember: HostName) =>
    storage && checkHolds(buildHostSeesMarkerFilesCheck(topology, storage, newMember, [oldMember]), facts)
  return listOldMembersToCompareStorageWith(topology, spec, facts).find(oldMember =>
    spec.hosts.some(newMember => seesFileWrittenBy(newMember, oldMember)),
  )
}

/**
 * Builds the check that a new registry host has mounted the same storage as the earlier hosts. The check happens during the run,
 * because the host may have no NFS client before that.
 */
export function buildSameStorageChecks(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  host: HostName,
): readonly Check[] {
  const storage = toDirectlyAccessibleStorage(topology.storage)
  const withMarkerSeenAlready = findOldMemberThatUsedThisStorage(topology, spec, facts)
  const oldMember = withMarkerSeenAlready ?? listOldMembersToCompareStorageWith(topology, spec, facts)[0]
  if (!storage || oldMember === undefined || isAccepted(topology, STORAGE_LACKS_OLD_MARKERS)) return []
  return [buildHostSeesMarkerFilesCheck(topology, storage, host, [oldMember])]
}

export function checkNewMembersUseOldStorage(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly Finding[] {
  const earlier = listOldMembersToCompareStorageWith(topology, spec, facts)
  const target = toDirectlyAccessibleStorage(topology.storage)
  if (!target || earlier.length === 0) return []
  const readers = spec.hosts.filter(host => {
    const listing = lookUpAnswer(storageMarkersQuery(topology, target, host), facts)
    return listing !== undefined && listing?.unreadable === undefined
  })
  if (readers.length === 0 || findOldMemberThatUsedThisStorage(topology, spec, facts) !== undefined) return []
  const names = earlier.join(', ')
  const advice = earlier.some(host => spec.hosts.includes(host))
    ? `make ${names} reachable`
    : `keep one of ${names} under 'registry.hosts' for this apply`
  const message = `the load balancers send clients to ${names}, but their test files are not in the storage: it is a different storage, or was wiped`
  const help = `${advice}, so that runbook can compare the storages. If the earlier hosts are permanently lost, accept RB1057 ('runbook explain accept' shows how)`
  return [{ code: STORAGE_LACKS_OLD_MARKERS, severity: 'error', path: ['storage'], message, help }]
}

/** True if the load balancers report all earlier registry hosts as down. Always false while a current host runs the registry. */
export function areOldMembersDown(topology: Topology, facts: Facts): boolean {
  const { registry } = topology
  const earlier = registry ? listOldMembersToCompareStorageWith(topology, registry, facts) : []
  const entries = listPoolEntries(topology, facts, 'registry').filter(({ host }) => earlier.includes(host))
  return entries.length > 0 && entries.every(({ mayGetClients }) => !mayGetClients)
}

/**
 * Turns off the check that new registry hosts use the same storage as the earlier hosts. A restore needs this, because it may
 * fill a storage that has never been used.
 */
export function withoutStorageGuard(topology: Topology): Topology {
  const acceptance = { code: STORAGE_LACKS_OLD_MARKERS, reason: 'a backup is being restored into it' }
  return { ...topology, accepts: [...(topology.accepts ?? []), acceptance] }
}

/**
 * True if the error is that the storage lacks the marker files of earlier registry hosts that are now down.
 * A restore ignores this error, because restoring is the fix for it.
 */
export function isAboutDeadMembers(finding: Finding, topology: Topology, facts: Facts): boolean {
  const isAboutStorage = means(finding, 'dataElsewhere') && finding.path[0] === 'storage'
  return isAboutStorage && finding.host === undefined && areOldMembersDown(topology, facts)
}
