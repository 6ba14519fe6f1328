import { type Finding, createFinding } from '../../../findings/finding.ts'
import { factQuery, lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { type ClosedPort, firewallFact } from '../../../products/firewall/fact.ts'
import { findZone, zonesQuery } from '../../../products/firewall/zones.ts'
import { listStepEntries } from '../../../steps/entries.ts'
import { coversPort } from '../../../steps/kinds/remainingRules.ts'
import { listNeededPorts } from './neededPorts.ts'

export function listFirewallQueries(topology: Topology) {
  const addressOf = (host: HostName): string => topology.hosts[host]?.address ?? host
  const portsByHost = new Map<HostName, Record<string, readonly string[]>>()
  for (const { host, from, ports } of listNeededPorts(topology)) {
    const source = from === undefined ? 'any' : addressOf(from)
    const portsBySource = portsByHost.getOrInsertComputed(host, () => ({}))
    portsBySource[source] = [...new Set([...(portsBySource[source] ?? []), ...ports])]
  }
  return [...portsByHost].map(([host, from]) =>
    factQuery(firewallFact, host, { address: addressOf(host), from }),
  )
}

/** Returns the queries for the firewalld zones of each host on which firewalld blocks a needed port. */
export function listZoneQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  return listFirewallQueries(topology).flatMap(query =>
    lookUpAnswer(query, facts)?.closed.some(({ by }) => by === 'firewalld') ? zonesQuery(query.host) : [],
  )
}

/**
 * Returns the firewalld zone that handles a client's connections to the host.
 * Returns undefined for the zone of the default route, because `firewall` steps use that zone by default.
 */
export function findNonDefaultFirewalldZone(
  topology: Topology,
  facts: Facts,
  host: HostName,
  clientAddress?: string,
): string | undefined {
  const firewalld = lookUpAnswer(zonesQuery(host), facts)
  if (!firewalld) return undefined
  const { routeZone: zoneOfDefaultRoute } = firewalld
  const zone = findZone(firewalld, topology.hosts[host]?.address ?? host, clientAddress)
  return zone && zone !== zoneOfDefaultRoute ? zone : undefined
}

/** True if a firewalld rule in the given zone applies to this client. The zone defaults to that of the host's default route. */
export function doesFirewallRuleZoneCoverClient(
  topology: Topology,
  facts: Facts,
  host: HostName,
  clientAddress: string | undefined,
  zoneOfRule: string | undefined,
): boolean {
  const firewalld = lookUpAnswer(zonesQuery(host), facts)
  const hasNoKnownZones = !firewalld
  if (hasNoKnownZones) return true
  const { routeZone: zoneOfDefaultRoute } = firewalld
  const zoneOfClient = findNonDefaultFirewalldZone(topology, facts, host, clientAddress) ?? zoneOfDefaultRoute
  return (zoneOfRule ?? zoneOfDefaultRoute) === zoneOfClient
}

export function formatFirewallAction(ports: readonly string[], zone: string | undefined): string {
  return `firewall: { ports: [${ports.join(', ')}]${zone === undefined ? '' : `, zone: ${zone}`} }`
}

type FirewallQuery = ReturnType<typeof listFirewallQueries>[number]

/**
 * Lists the firewall rules that a host is missing: for each firewalld zone, one rule for the blocked ports and one for VRRP.
 * Ports that a `firewall` step in the playbook will open are left out.
 */
function listRulesToAdd(topology: Topology, facts: Facts, query: FirewallQuery) {
  const { host } = query
  const closed = lookUpAnswer(query, facts)?.closed ?? []
  const stayingClosed = closed.filter(entry => !isOpenedByStep(topology, facts, host, entry))
  const blocked = stayingClosed.map(({ port, by: firewall, from: clientAddress }) => {
    const zone = findNonDefaultFirewalldZone(topology, facts, host, clientAddress)
    return { port, firewall, zone, kindOfRule: port === 'vrrp' ? 'protocol' : 'port' }
  })
  const openedByOneRule = Map.groupBy(blocked, ({ kindOfRule, zone }) => `${kindOfRule} ${zone}`)
  return [...openedByOneRule.values()].map(group => {
    const { firewall = 'iptables', zone } = group[0] ?? {}
    return { host, firewall, zone, ports: mergePortRanges(group.map(({ port }) => port)) }
  })
}

/** Hosts with the same blocked ports are reported together. */
export function checkPortsAreOpen(topology: Topology, facts: Facts): readonly Finding[] {
  const rules = listFirewallQueries(topology).flatMap(query => listRulesToAdd(topology, facts, query))
  const alikeRules = Map.groupBy(rules, ({ firewall, zone, ports }) => `${firewall} ${zone} ${ports.join()}`)
  return [...alikeRules.values()].map(groups => {
    const { host: first = '', firewall = 'iptables', zone, ports = [] } = groups[0] ?? {}
    const hosts = groups.map(({ host }) => host)
    const isVrrp = ports[0] === 'vrrp'
    const subject = isVrrp
      ? 'VRRP, which the load balancers need for their shared IP address'
      : ports.join(', ')
    const step = `{ name: Open ports on ${first}${zone ? ` in zone ${zone}` : ''}, hosts: [${hosts.join(', ')}], before: ${findFirstProduct(topology)}, ${formatFirewallAction(ports, zone)} }`
    const portAdvice =
      firewall === 'iptables'
        ? "add rules that accept these ports to the chain INPUT, and to the host's saved rules"
        : `add this step under 'steps' (to allow only one network, put 'from: NETWORK' beside 'ports'): ${step}`
    const help = isVrrp ? adviseAllowingVrrp(firewall, zone) : portAdvice
    const message = `${firewall} on ${hosts.join(', ')} blocks ${subject}${zone ? ` in zone ${zone}` : ''}`
    return createFinding('RB1230', ['hosts', first], message, help, first)
  })
}

export function adviseAllowingVrrp(firewall: ClosedPort['by'], zone: string | undefined): string {
  const option = `${zone === undefined ? '' : `--zone=${zone} `}--add-protocol=vrrp`
  return {
    firewalld: `run there: firewall-cmd ${option} && firewall-cmd --permanent ${option}`,
    ufw: 'on that host, run for each other load balancer: ufw allow from ADDRESS',
    nftables: "add 'meta l4proto vrrp accept' to the input chain in the host's nftables.conf, and load it",
    iptables: 'on that host, run this command and save the rule: iptables -I INPUT -p 112 -j ACCEPT',
  }[firewall]
}

function findFirstProduct({ docker, registry }: Topology): string {
  if (docker.hosts.length > 0) return 'docker'
  return registry ? 'registry' : 'loadBalancer'
}

function isOpenedByStep(topology: Topology, facts: Facts, host: HostName, closed: ClosedPort): boolean {
  const { port, from } = closed
  return listStepEntries(topology.steps ?? []).some(
    ({ spec }) =>
      spec.hosts.includes(host) &&
      spec.actions.some(
        action =>
          action.kind === 'firewall' &&
          action.state === 'open' &&
          doesFirewallRuleZoneCoverClient(topology, facts, host, from, action.zone) &&
          action.ports.some(range => coversPort(String(range), port)),
      ),
  )
}

/** Merges consecutive ports into ranges, such as `12379-12388/tcp`. */
export function mergePortRanges(ports: readonly string[]): readonly string[] {
  if (ports.includes('vrrp')) return ['vrrp']
  return ['tcp', 'udp'].flatMap(protocol => {
    const numbers = new Set(ports.filter(port => port.endsWith(protocol)).map(port => parseInt(port, 10)))
    const starts = [...numbers].filter(number => !numbers.has(number - 1)).sort((a, b) => a - b)
    return starts.map(first => {
      let last = first
      while (numbers.has(last + 1)) last++
      return `${first}${last === first ? '' : `-${last}`}/${protocol}`
    })
  })
}
