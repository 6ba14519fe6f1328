import { stringOrEmpty } from '../../os/text.ts'
import { mapValues } from '../../plan/collections.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { SwarmNetwork, SwarmNode, SwarmSection } from '../../playbook/generated/schema.gen.ts'
import { swarmNodesQuery, swarmQuery, nodeLabelsFact } from '../../products/docker/swarmFacts.ts'
import { networksQuery } from '../../products/stacks/allServices.ts'
import type { NetworkSettings } from '../../products/stacks/compose/network.ts'
import { STACK_LABEL } from '../../products/stacks/compose/spec.ts'
import { swarmSettingsQuery, SWARM_DEFAULTS } from '../../products/swarm/facts.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'

function findManagerWithQuorum(hosts: readonly HostName[], facts: Facts): HostName | undefined {
  return hosts.find(host => lookUpAnswer(swarmQuery(host), facts)?.quorum === true)
}

/** Returns the queries for the settings and node labels of a swarm without UCP. Empty if any node runs UCP. */
export function listQueriesForSwarmWithoutUcp(hosts: readonly HostName[], facts: Facts): readonly FactRef[] {
  const manager = findManagerWithQuorum(hosts, facts)
  if (manager === undefined || hosts.some(host => lookUpAnswer(ucpNodeQuery(host), facts))) return []
  return [
    swarmSettingsQuery(manager),
    swarmNodesQuery(manager),
    networksQuery(manager),
    ...hosts.map(name => factQuery(nodeLabelsFact, manager, { name })),
  ]
}

export function draftSwarmSection(
  managers: readonly HostName[],
  workers: readonly HostName[],
  facts: Facts,
): SwarmSection {
  const manager = findManagerWithQuorum(managers, facts) ?? ''
  const settings = lookUpAnswer(swarmSettingsQuery(manager), facts)
  const nodes = [...managers, ...workers]
    .map(host => [host, draftNode(host, manager, facts)] as const)
    .filter(([, node]) => Object.keys(node).length > 0)
  const networks = Object.entries(lookUpAnswer(networksQuery(manager), facts) ?? {})
    .filter(([, { labels }]) => !Object.hasOwn(labels, STACK_LABEL))
    .map(([name, network]) => [name, draftNetwork(network)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  const { dataPathPort, pools, subnetSize } = settings ?? SWARM_DEFAULTS
  return {
    managers: [...managers],
    ...(workers.length > 0 && { workers: [...workers] }),
    ...(dataPathPort !== SWARM_DEFAULTS.dataPathPort && { dataPathPort }),
    ...(pools.join() !== SWARM_DEFAULTS.pools.join() && { defaultAddrPool: [...pools] }),
    ...(subnetSize !== SWARM_DEFAULTS.subnetSize && { defaultAddrPoolMaskLength: subnetSize }),
    ...(settings?.autolock === true && { autolock: true }),
    ...(nodes.length > 0 && { nodes: Object.fromEntries(nodes) }),
    ...(networks.length > 0 && { networks: Object.fromEntries(networks) }),
  }
}

function draftNode(host: HostName, manager: HostName, facts: Facts): SwarmNode {
  const labels = lookUpAnswer(factQuery(nodeLabelsFact, manager, { name: host }), facts)?.labels ?? {}
  const node = lookUpAnswer(swarmNodesQuery(manager), facts)?.find(({ hostname }) => hostname === host)
  const availability = node?.availability
  return {
    ...(Object.keys(labels).length > 0 && { labels: mapValues(labels, stringOrEmpty) }),
    ...((availability === 'drain' || availability === 'pause') && { availability }),
  }
}

function draftNetwork({ attachable, internal, driver_opts: options, ipam }: NetworkSettings): SwarmNetwork {
  const [subnet = '', ...otherSubnets] = ipam
  return {
    ...(attachable && { attachable }),
    ...(internal && { internal }),
    ...(subnet.includes('.') && otherSubnets.length === 0 && { subnet }),
    ...(Object.keys(options).length > 0 && { options }),
  }
}
