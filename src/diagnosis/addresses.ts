/** The addresses of the machines. The playbook may reach a host by a DNS name or a public address, while the swarm knows it by another. */

import type { Topology } from '../playbook/topology.ts'
import type { FactRef, Host, HostName } from '../plan/step.ts'
import { isIpAddress, normalizeIp } from '../plan/ip.ts'
import { listSpareHosts } from '../compile/usedHosts.ts'
import { machineIdentityQuery } from '../os/facts.ts'
import { listRecordQueries, findRecord } from './record.ts'
import { type Facts, lookUpAnswer, factQuery } from '../plan/fact.ts'
import { swarmQuery, swarmMembersFact } from '../products/docker/swarmFacts.ts'
import { listClusterManagers } from '../compile/clusterSpec.ts'
import { isSameMachine, listMachines } from './machines.ts'
import { cacheByPair } from '../plan/cached.ts'
import type { Machine } from '../plan/machine.ts'

/**
 * Lists the queries that find each host's IP addresses. We need these to match an address in the swarm to a playbook host.
 * An unreachable host cannot answer, so we also read the addresses that runbook stored on the managers.
 */
export function listAddressQueries(topology: Topology): readonly FactRef[] {
  const { name, hosts, docker, swarm } = topology
  const hasOnlyIpAddresses = docker.hosts.every(host => isIpAddress(hosts[host]?.address ?? ''))
  if (!swarm || (hasOnlyIpAddresses && swarm.advertiseAddr === undefined)) return []
  return [
    ...[...docker.hosts, ...listSpareHosts(topology)].map(machineIdentityQuery),
    ...listRecordQueries(name, swarm.managers),
  ]
}

/**
 * Lists the IP addresses that a host has besides its address in the playbook. If the host does not report them itself, they are
 * taken from the swarm's node list and from the cluster description that the managers store.
 */
function listOtherAddresses(topology: Topology, facts: Facts, host: Host): readonly string[] {
  const { nodeAddr } = lookUpAnswer(swarmQuery(host.name), facts) ?? {}
  const reported = lookUpAnswer(machineIdentityQuery(host.name), facts)?.addresses
  const recall = (): readonly string[] => {
    const managers = listClusterManagers(topology)
    const nodes = managers.flatMap(one => lookUpAnswer(factQuery(swarmMembersFact, one), facts) ?? [])
    const { machines = [] } = findRecord({ topology, facts })?.applied ?? {}
    return [
      ...nodes.flatMap(node => (node.hostname === host.name && node.address) || []),
      ...machines.flatMap(one => (isSameMachine(one, host) && one.addresses) || []),
    ]
  }
  const mayDiffer = listAddressQueries(topology).length > 0
  const addresses = [
    ...(nodeAddr ? [nodeAddr] : []),
    ...(reported ?? (mayDiffer && !nodeAddr ? recall() : [])),
  ]
  return [...new Set(addresses.map(normalizeIp))].filter(one => one !== normalizeIp(host.address)).sort()
}

const readAddresses = cacheByPair(
  (topology: Topology, facts: Facts) =>
    new Map(
      Object.values(topology.hosts).map(host => [host.name, listOtherAddresses(topology, facts, host)]),
    ),
)

/**
 * Lists the playbook's machines, each with any additional IP addresses that it has.
 * This list is saved on the hosts and in backups.
 */
export function readMachines(topology: Topology, facts: Facts): readonly Machine[] {
  return listMachines(topology).map(machine => {
    const addresses = readAddresses(topology, facts).get(machine.name) ?? []
    return addresses.length > 0 ? { ...machine, addresses } : machine
  })
}

export const withoutPort = (peer: string): string => normalizeIp(peer.replace(/^\[?(.*?)\]?:\d+$/, '$1'))

/** True if a manager's ADDRESS:PORT has one of this machine's addresses. */
export function isPeerAt(
  { address, addresses = [] }: Pick<Machine, 'address' | 'addresses'>,
  peer: string,
): boolean {
  return [address, ...addresses].some(one => normalizeIp(one) === withoutPort(peer))
}

/** Returns the playbook's name for a manager's ADDRESS:PORT, or the text itself if no host has that address. */
export function namePeer(topology: Topology, facts: Facts, peer: string): HostName {
  const hosts = Object.values(topology.hosts)
  const hasOtherAddress = ({ name }: Host) =>
    readAddresses(topology, facts).get(name)?.includes(withoutPort(peer))
  return (hosts.find(host => isPeerAt(host, peer)) ?? hosts.find(hasOtherAddress))?.name ?? peer
}

/** True if a manager's ADDRESS:PORT belongs to a machine that was declared lost and replaced. */
export function isPeerGivenUp({ givenUp = [] }: Topology, peer: string): boolean {
  return givenUp.some(machine => isPeerAt(machine, peer))
}
