import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { isNodeIdStaleForHost } from '../../../diagnosis/swarmNodes.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import { isIpAddress, isSameIp } from '../../../plan/ip.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { readBalancerServerStates } from '../../../products/balancer/facts.ts'
import { listPools, MIGRATED_POOL } from '../../../products/balancer/pools.ts'
import { swarmMembersFact } from '../../../products/docker/swarmFacts.ts'

interface KnownAddress {
  readonly host: HostName
  readonly address: string
  readonly knownBy: string
}

/**
 * Warns about hosts whose address in the playbook differs from their address in the swarm or in a load balancer. runbook treats
 * such a host as a machine that has been replaced.
 */
export function reportReplacedMachines(topology: Topology, facts: Facts): readonly Finding[] {
  const known = [...listBalancedAddresses(topology, facts), ...listStaleNodeAddresses(topology, facts)]
  const findings = new Map<HostName, Finding>()
  for (const { host, address, knownBy } of known) {
    const current = topology.hosts[host]?.address ?? ''
    if (!isIpAddress(current) || !isIpAddress(address) || isSameIp(current, address)) continue
    const message = `${host} is treated as a replaced machine: its address is now ${current}, but ${knownBy} still has ${address}`
    const help = `runbook neither touches the machine at ${address} nor copies its data: if it still runs, switch it off. If nothing was replaced, correct the address`
    findings.set(host, createFinding('RB0247', ['hosts', host, 'address'], message, help, host))
  }
  return [...findings.values()]
}

/**
 * Lists the addresses of stale swarm nodes. A node is stale if its host has left the swarm or has a new node id.
 * Current nodes are not listed, because the swarm may know them by the address of another network interface.
 */
function listStaleNodeAddresses(topology: Topology, facts: Facts): readonly KnownAddress[] {
  const spec = getClusterSpec(topology)
  const nodes = spec && lookUpAnswer(factQuery(swarmMembersFact, pickPrimaryManager(spec, facts)), facts)
  return (nodes ?? []).flatMap(({ id, hostname: host, address }) =>
    address !== null && isNodeIdStaleForHost(facts, host, id)
      ? [{ host, address, knownBy: 'the swarm' }]
      : [],
  )
}

function listBalancedAddresses(topology: Topology, facts: Facts): readonly KnownAddress[] {
  const pools = listPools(topology).filter(({ name }) => name !== MIGRATED_POOL)
  return readBalancerServerStates(topology.loadBalancer, facts).flatMap(state =>
    pools.flatMap(({ name, servers }) =>
      servers.flatMap(({ host }) => {
        const address = state?.endpoints?.[name]?.[host]?.address
        return address === undefined ? [] : [{ host, address, knownBy: 'the load balancer' }]
      }),
    ),
  )
}
