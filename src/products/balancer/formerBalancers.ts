import { lockableHosts } from '../../compile/usedHosts.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkScriptQuery, holdsAddressQuery, keepalivedQuery, networkScanQuery } from './addressFacts.ts'
import { type ManagedSpec, findManagedBalancer } from './pools.ts'

/** A host that the playbook no longer lists as a load balancer, but on which keepalived is still configured for `ip`. */
interface FormerBalancer {
  readonly host: HostName
  readonly ip: string
}

/**
 * Returns the queries that read keepalived's configuration on the load balancers.
 * With `--prune`, all hosts are queried, in order to find former load balancers.
 * The peer lists of the current load balancers are not enough for that, because those hosts may have been rebuilt.
 */
export function listKeepalivedQueries(topology: Topology, spec: ManagedSpec): readonly FactRef[] {
  return topology.prune ? listKeepalivedQueriesForAllHosts(topology) : spec.hosts.map(keepalivedQuery)
}

function listKeepalivedQueriesForAllHosts(topology: Topology): readonly FactRef[] {
  return lockableHosts(topology).flatMap(host => [keepalivedQuery(host), checkScriptQuery(host)])
}

/**
 * Returns queries that search all hosts for a former load balancer that still holds the shared IP address.
 * They are needed only if the address is in use although no current load balancer holds it.
 */
export function listQueriesToFindSharedIpHolder(topology: Topology, facts: Facts): readonly FactRef[] {
  const spec = findManagedBalancer(topology)
  if (!spec?.address) return []
  const { address, hosts: balancers } = spec
  const isIpInUse = balancers.some(host => lookUpAnswer(networkScanQuery(address, host), facts)?.used)
  const isIpOnBalancer = balancers.some(host => lookUpAnswer(holdsAddressQuery(address, host), facts)?.holds)
  const mayFormerBalancerHoldIp = isIpInUse && !isIpOnBalancer
  return mayFormerBalancerHoldIp ? listKeepalivedQueriesForAllHosts(topology) : []
}

/**
 * Lists the hosts that are no longer load balancers, but may still run keepalived. Such a host is found in the peer list of a
 * current load balancer, or by its own keepalived files if the host was queried.
 */
export function listFormerBalancers(
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
): readonly FormerBalancer[] {
  const ipByHost = new Map<HostName, string>()
  for (const host of Object.keys(topology.hosts)) {
    const config = lookUpAnswer(keepalivedQuery(host), facts)
    // keepalived keeps running after its configuration file is deleted. Such a host can still be recognized: it still has
    // runbook's check script, or other hosts list it as a peer.
    const hasOnlyCheckScript = config === null && !!lookUpAnswer(checkScriptQuery(host), facts)
    if (hasOnlyCheckScript && !ipByHost.has(host)) ipByHost.set(host, spec.address?.ip ?? '')
    if (!config?.ours) continue
    if (spec.hosts.includes(host)) for (const peer of config.peers) ipByHost.set(peer, config.ip)
    else if (config.playbook === topology.name) {
      const withoutConfig = config.peers.filter(peer => lookUpAnswer(keepalivedQuery(peer), facts) === null)
      for (const former of [host, ...withoutConfig]) ipByHost.set(former, config.ip)
    }
  }
  return [...ipByHost.keys()]
    .filter(host => !spec.hosts.includes(host) && !topology.givenUp?.some(({ name }) => name === host))
    .sort()
    .map(host => ({ host, ip: ipByHost.get(host) ?? '' }))
}
