import { objectOrEmpty } from '../os/text.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { listRegistryHostsInRestartOrder } from '../products/registry/rollout.ts'
import { storageMarkersQuery } from '../products/storage/facts.ts'
import { storageStatus } from '../products/storage/status.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from '../products/storage/target.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { withoutLostHosts } from './remainingTopology.ts'

const NO_HTTP_ANSWER = 0

export function groupRegistryHostsByState({ topology, facts, lost }: RecoveryContext) {
  const remainingTopology = withoutLostHosts(topology, lost)
  const { registry } = remainingTopology
  if (!registry) return undefined
  const storageFailures = storageStatus(remainingTopology, facts).filter(({ state }) => state === 'degraded')
  const members = listRegistryHostsInRestartOrder(remainingTopology, registry, facts)
  const usesOldEndpoint = (host: HostName) =>
    members.some(member => member.host === host && member.oldEndpoint)
  const stateOf = (host: HostName) => lookUpAnswer(registryMemberQuery(registry, host), facts)
  const lacksStorage = (host: HostName): boolean => {
    const state = stateOf(host)
    if (!state) return false
    const answersWithError = !state.serves && state.code !== NO_HTTP_ANSWER
    return answersWithError || storageFailures.some(row => row.host === host)
  }
  return {
    uninstalled: registry.hosts.filter(host => stateOf(host) === null),
    unresponsive: registry.hosts.filter(
      host => stateOf(host)?.code === NO_HTTP_ANSWER && !usesOldEndpoint(host),
    ),
    withoutStorage: registry.hosts.filter(lacksStorage),
    unknown: registry.hosts.filter(host => stateOf(host) === undefined),
    all: registry.hosts,
  }
}

/** State of the open registry. 'absent': it is known to be missing from every host that answers. */
export type RegistryState = 'unused' | 'absent' | 'storageFailing' | 'memberLost' | 'unknown' | 'serving'

export function diagnoseOpenRegistry(context: RecoveryContext): RegistryState {
  const members = groupRegistryHostsByState(context)
  if (!members) return context.topology.registry ? 'unknown' : 'unused'
  const { uninstalled, unresponsive, withoutStorage, unknown, all } = members
  if (withoutStorage.length > 0) return 'storageFailing'
  if (uninstalled.length === all.length) return 'absent'
  if (uninstalled.length + unresponsive.length > 0) return 'memberLost'
  return unknown.length > 0 ? 'unknown' : 'serving'
}

/**
 * Returns queries for the marker files that registry hosts leave in the shared storage.
 * The files tell a host that has lost its registry (it has a marker) from a host that never had one.
 */
export function listStorageMarkerQueries(topology: Topology) {
  const target = toDirectlyAccessibleStorage(topology.storage)
  return target ? replicaHosts(topology).map(host => storageMarkersQuery(topology, target, host)) : []
}

/** Lists the hosts whose marker any member sees in the storage. Undefined if none could look into it. */
export function findHostsWithStorageMarker(
  topology: Topology,
  facts: Facts,
): readonly HostName[] | undefined {
  const listings = listStorageMarkerQueries(topology)
    .map(query => lookUpAnswer(query, facts))
    .filter(listing => !!listing && 'marks' in listing)
  return listings.length > 0 ? listings.flatMap(({ marks }) => Object.keys(objectOrEmpty(marks))) : undefined
}

/** Leaves out the registry hosts that were never set up: they have neither the registry nor a marker file in the storage. */
export function withoutNewOrRetiredRegistryHosts(topology: Topology, facts: Facts): Topology {
  const { registry } = topology
  if (!registry) return topology
  const hostsWithMarker = findHostsWithStorageMarker(topology, facts) ?? []
  const mayBeMember = (host: HostName): boolean => {
    if (hostsWithMarker.includes(host)) return true
    const installation = lookUpAnswer(registryMemberQuery(registry, host), facts)
    // `--prune` stops the registry and deletes the marker file.
    const lacksMarkerUnlikeOthers = hostsWithMarker.length > 0
    const isRetired = lacksMarkerUnlikeOthers && installation?.code === NO_HTTP_ANSWER
    const isNew = installation === null
    return !isNew && !isRetired
  }
  return { ...topology, registry: { ...registry, hosts: registry.hosts.filter(mayBeMember) } }
}
