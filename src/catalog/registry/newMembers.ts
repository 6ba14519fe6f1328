import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { listServersInBalancers } from '../loadBalancer/facts.ts'
import { buildHostSeesMarkerFilesCheck, storageMarkersQuery } from '../storage/facts.ts'
import { toDirectlyAccessibleStorage } from '../storage/target.ts'
import { registryMemberQuery } from './facts.ts'

/**
 * If every member that answers is a new machine, none knows which storage has the images. Lists the other members that the
 * balancers remember: their markers identify that storage.
 */
function listEarlierMembers(topology: Topology, spec: RegistrySpec, facts: Facts): readonly HostName[] {
  const stateOf = (host: HostName) => lookUpAnswer(registryMemberQuery(spec, host), facts)
  if (spec.mirrorOf || spec.hosts.some(stateOf)) return []
  return listServersInBalancers(topology, facts, 'registry').filter(host => stateOf(host) === undefined)
}

/** Builds the check that a new member has the storage of the earlier ones. It can be read only once the host has an NFS client. */
export function buildSameStorageChecks(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  host: HostName,
): readonly Check[] {
  const target = toDirectlyAccessibleStorage(topology.storage)
  const earlier = listEarlierMembers(topology, spec, facts).slice(0, 1)
  const isAccepted = topology.accepts?.some(({ code }) => code === 'RB1057') === true
  if (!target || target.kind === 's3' || earlier.length === 0 || isAccepted) return []
  return [buildHostSeesMarkerFilesCheck(topology, target, host, earlier)]
}

export function findImagesOnEarlierMembers(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly Finding[] {
  const earlier = listEarlierMembers(topology, spec, facts)
  const target = toDirectlyAccessibleStorage(topology.storage)
  const readers = spec.hosts.filter(host => {
    const listing = target && lookUpAnswer(storageMarkersQuery(topology, target, host), facts)
    return listing !== undefined && listing?.unreadable === undefined
  })
  const seesMarker = (host: HostName): boolean =>
    target !== undefined &&
    earlier.some(writer => checkHolds(buildHostSeesMarkerFilesCheck(topology, target, host, [writer]), facts))
  // A member that is only unreachable must not block the repair of the others. Their steps check the storage later.
  const isOnlyUnreachable = earlier.some(host => spec.hosts.includes(host))
  if (earlier.length === 0 || readers.some(seesMarker) || (isOnlyUnreachable && readers.length === 0))
    return []
  const names = earlier.join(', ')
  const advice = isOnlyUnreachable
    ? `make ${names} reachable, or put the previous 'storage' setting back`
    : `keep one of ${names} under 'registry.hosts' for this apply, and remove it afterwards`
  return [
    {
      code: 'RB1057',
      severity: 'error',
      path: ['registry', 'hosts'],
      message: `the balancers send clients to ${names}, and there is no sign that the new members have the same images`,
      help: `${advice}. If the earlier members are gone for good, accept RB1057 ('runbook explain accept' shows how)`,
    },
  ]
}
