import { lockableHosts } from '../../compile/usedHosts.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkScriptQuery, holdsAddressQuery, keepalivedQuery, networkScanQuery } from './addressFacts.ts'
import { type ManagedSpec, findManagedBalancer } from './pools.ts'

/** A host that has left the balancers, but whose keepalived is still set up for the shared address `ip`. */
interface FormerBalancer {
  readonly host: HostName
  readonly ip: string
}

/** With `--prune` every host is asked, because the balancers that knew a former one may have been rebuilt. */
export function listKeepalivedQueries(topology: Topology, spec: ManagedSpec): readonly FactRef[] {
  return topology.prune ? listKeepalivedQueriesForAllHosts(topology) : spec.hosts.map(keepalivedQuery)
}

function listKeepalivedQueriesForAllHosts(topology: Topology): readonly FactRef[] {
  return lockableHosts(topology).flatMap(host => [keepalivedQuery(host), checkScriptQuery(host)])
}

/** Asks all hosts if the shared address is in use, but by none of the balancers: a former one may have it. */
export function listQueriesToFindSharedIpHolder(topology: Topology, facts: Facts): readonly FactRef[] {
  const spec = findManagedBalancer(topology)
  if (!spec?.address) return []
  const { address, hosts: balancers } = spec
  const isIpInUse = balancers.some(host => lookUpAnswer(networkScanQuery(address, host), facts)?.used)
  const isIpOnBalancer = balancers.some(host => lookUpAnswer(holdsAddressQuery(address, host), facts)?.holds)
  const mayFormerBalancerHoldIp = isIpInUse && !isIpOnBalancer
  return mayFormerBalancerHoldIp ? listKeepalivedQueriesForAllHosts(topology) : []
}

/** Finds former balancers among the peers of the current ones, and by their own files if they were asked. */
export function listFormerBalancers(
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
): readonly FormerBalancer[] {
  const ipByHost = new Map<HostName, string>()
  for (const host of Object.keys(topology.hosts)) {
    const config = lookUpAnswer(keepalivedQuery(host), facts)
    // keepalived goes on running when its configuration is deleted. Its check script, or a peer, still shows it then.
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
