import { objectOrEmpty } from '../os/text.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { RegistrySpec, Topology } from '../playbook/topology.ts'
import { getUrlScheme, registryMemberQuery } from '../products/registry/facts.ts'
import {
  listRegistryHostsInRestartOrder,
  hasIncompatibleSettings,
  type MemberState as RolloutState,
} from '../products/registry/rollout.ts'
import { storageMarkersQuery } from '../products/storage/facts.ts'
import { storageStatus } from '../products/storage/status.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from '../products/storage/target.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { withoutLostHosts } from './remainingTopology.ts'
import { type Group, type GroupMember, type MemberState, listListed } from './nextMove.ts'
import { listServersInBalancers, listPoolEntries } from '../products/balancer/facts.ts'
import { checkHolds } from '../plan/check.ts'
import { buildRestartFinishedCheck } from '../products/registry/desiredState.ts'
import { runningQuery } from '../products/registry/running.ts'
import { isSkippedByBalancer } from './balancer.ts'

const NO_HTTP_ANSWER = 0

/**
 * Returns the state of each host of the open-source registry. A host counts as an existing member if the registry is installed on
 * it, or if it has left its marker file in the shared storage.
 */
export function readRegistryMembers({
  topology,
  facts,
  lost,
}: RecoveryContext): Group & { readonly withoutStorage: readonly HostName[] } {
  const { registry } = topology
  if (!registry) return { members: [], quorum: 'none', withoutStorage: [] }
  const marked = findHostsWithStorageMarker(topology, facts)
  // Find the registry's members from their marker files in the shared storage.
  // New hosts cannot read an NFS export yet, so fall back to the load balancers' backend lists.
  const known = marked ?? listServersInBalancers(topology, facts, 'registry')
  const remaining = withoutLostHosts(topology, lost)
  const storageFailures = storageStatus(remaining, facts).filter(({ state }) => state === 'degraded')
  const readAnswer = (host: HostName) => lookUpAnswer(registryMemberQuery(registry, host), facts)
  const wanted = listRegistryHostsInRestartOrder(topology, registry, facts).map((member): GroupMember => {
    const { host } = member
    const answer = readAnswer(host)
    // When `--prune` removes a host from the registry, it stops the registry there and deletes the host's marker file.
    // So a stopped registry without a marker file was removed on purpose.
    const isRetired = answer?.code === NO_HTTP_ANSWER && Boolean(marked?.length)
    const readState = (): MemberState => {
      if (lost.includes(host)) return 'silent'
      if (!answer) return answer === null ? 'empty' : 'unknown'
      if (answer.code === NO_HTTP_ANSWER && !member.oldEndpoint) return 'stopped'
      if (member.state === 'out') return 'faulty'
      return hasIncompatibleSettings(registry, member) ? 'outdated' : 'up'
    }
    // Find out whether this host's port or URL scheme has to wait for `runbook apply`. A repair never changes the port.
    // It changes the scheme only on a host that is out of service.
    const { oldEndpoint } = member
    const awaitsEdit =
      oldEndpoint !== undefined && (member.state === 'serving' || oldEndpoint.port !== registry.port)
    const getsNoClients = answer?.serves === false || isSkippedByBalancer(topology, facts, host, 'registry')
    return {
      host,
      isWanted: true,
      isListed: known.includes(host) || (answer !== null && !isRetired),
      state: readState(),
      version: answer?.version,
      reason: explainRegistryFault(registry, facts, member),
      isServing: answer === null ? false : answer?.serves,
      isOutOfService: answer?.readOnly === true || (getsNoClients && !awaitsEdit),
    }
  })
  const former = listPoolEntries(topology, facts, 'registry')
    .filter(({ host }) => !registry.hosts.includes(host))
    .map(({ host, mayGetClients }): GroupMember => ({
      host,
      isWanted: false,
      isListed: true,
      state: mayGetClients ? 'up' : 'silent',
    }))
  const withoutStorage = registry.hosts.filter(host => {
    const answer = readAnswer(host)
    const answersWithError = answer?.serves === false && answer.code !== NO_HTTP_ANSWER
    return (
      answer && !lost.includes(host) && (answersWithError || storageFailures.some(row => row.host === host))
    )
  })
  return {
    members: [...wanted, ...former],
    quorum: 'none',
    isBlocked: withoutStorage.length > 0,
    withoutStorage,
  }
}

/** Explains what is wrong with the registry on a host. A drained host is reported by the load balancer's status, not here. */
function explainRegistryFault(
  spec: RegistrySpec,
  facts: Facts,
  { host, oldEndpoint, hasOldSecret }: RolloutState,
): string | undefined {
  const answer = lookUpAnswer(registryMemberQuery(spec, host), facts)
  if (!answer) return answer === null ? 'the registry is not installed' : undefined
  if (oldEndpoint)
    return `the registry serves ${oldEndpoint.scheme} on port ${oldEndpoint.port}; the playbook says ${getUrlScheme(spec)} on ${spec.port}`
  if (answer.code === NO_HTTP_ANSWER) return 'the registry does not answer'
  if (!answer.serves) return `the registry answers with HTTP ${answer.code}`
  if (answer.readOnly) return 'the registry is read-only, and refuses pushes'
  // The hosts work together as long as they all use the same secret, even if it is not the playbook's.
  // So the old secret is a problem only once another host has switched to the new secret.
  const isBehind =
    hasOldSecret && spec.hosts.some(other => lookUpAnswer(runningQuery(spec, other), facts)?.sameSecret)
  if (isBehind) return "the registry's secret differs from the playbook's"
  if (!answer.loaded) return 'the registry has not loaded its current files'
  const wasInterrupted = checkHolds({ ...buildRestartFinishedCheck(host), is: {} }, facts)
  return wasInterrupted ? "the registry's last restart did not finish" : undefined
}

/**
 * Lists the queries for the marker files that registry hosts leave in the shared storage.
 * A marker file shows that a host once had a registry, even if the host has been wiped since.
 */
export function listStorageMarkerQueries(topology: Topology) {
  const target = toDirectlyAccessibleStorage(topology.storage)
  return target ? replicaHosts(topology).map(host => storageMarkersQuery(topology, target, host)) : []
}

/**
 * Each registry host leaves a marker file in the shared storage. Lists the hosts whose marker file is visible from any host.
 * Returns undefined if no host could read the storage.
 */
export function findHostsWithStorageMarker(
  topology: Topology,
  facts: Facts,
): readonly HostName[] | undefined {
  const listings = listStorageMarkerQueries(topology)
    .map(query => lookUpAnswer(query, facts))
    .filter(listing => !!listing && 'marks' in listing)
  return listings.length > 0 ? listings.flatMap(({ marks }) => Object.keys(objectOrEmpty(marks))) : undefined
}

/** True if the playbook's hosts have never had the registry. Installing it there is then not a repair. */
export function isRegistryYetToBeInstalled(registry: Group): boolean {
  const listed = listListed(registry)
  const areAllEmpty = listed.every(({ isWanted, state }) => !isWanted || state === 'empty')
  return areAllEmpty && (listed.length === 0 || listed.some(({ state }) => state === 'up'))
}
