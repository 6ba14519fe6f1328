import type { Finding } from '../../../findings/finding.ts'
import { getOrCompute } from '../../../plan/cached.ts'
import { factQuery, lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { type ClosedPort, firewallFact } from '../../../products/firewall/fact.ts'
import { listStepEntries } from '../../../steps/entries.ts'
import { coversPort } from '../../../steps/kinds/remainingRules.ts'
import { listNeededPorts } from './neededPorts.ts'

export function listFirewallQueries(topology: Topology) {
  const addressOf = (host: HostName): string => topology.hosts[host]?.address ?? host
  const portsByHost = new Map<HostName, Record<string, readonly string[]>>()
  for (const { host, from, ports } of listNeededPorts(topology)) {
    const source = from === undefined ? 'any' : addressOf(from)
    const portsBySource = getOrCompute(portsByHost, host, () => ({}))
    portsBySource[source] = [...new Set([...(portsBySource[source] ?? []), ...ports])]
  }
  return [...portsByHost].map(([host, from]) =>
    factQuery(firewallFact, host, { address: addressOf(host), from }),
  )
}

/** Reports closed ports that no `firewall` step of the playbook opens. Hosts with the same ports are reported together. */
export function findClosedPorts(topology: Topology, facts: Facts): readonly Finding[] {
  const groups = new Map<string, { by: ClosedPort['by']; ports: readonly string[]; hosts: HostName[] }>()
  for (const query of listFirewallQueries(topology)) {
    const { host } = query
    const closed = (lookUpAnswer(query, facts)?.closed ?? []).filter(
      ({ port }) => !isPortOpenedByPlaybook(topology, host, port),
    )
    const closedPorts = closed.filter(({ port }) => port !== 'vrrp')
    for (const part of [closedPorts, closed.filter(({ port }) => port === 'vrrp')]) {
      const by = part[0]?.by
      if (by === undefined) continue
      const ports = mergePortRanges(part.map(({ port }) => port))
      getOrCompute(groups, `${by} ${ports.join()}`, () => ({ by, ports, hosts: [] })).hosts.push(host)
    }
  }
  return [...groups.values()].map(({ by, ports, hosts }) => {
    const [first = ''] = hosts
    const isVrrp = ports[0] === 'vrrp'
    const subject = isVrrp ? 'VRRP, by which the balancers agree on who has their address' : ports.join(', ')
    const step = `{ name: Open ports on ${first}, hosts: [${hosts.join(', ')}], before: ${findFirstProduct(topology)}, firewall: { ports: [${ports.join(', ')}] } }`
    const help = isVrrp
      ? allowVrrp[by]
      : by === 'iptables'
        ? "add rules that accept these ports to the chain INPUT, and to the host's saved rules"
        : `add under 'steps', with 'from: NETWORK' beside 'ports' to let only that network in: ${step}`
    const message = `${by} on ${hosts.join(', ')} blocks ${subject}`
    return {
      code: 'RB1230',
      severity: 'warning',
      path: ['hosts', first],
      host: first,
      message,
      help,
    }
  })
}

export const allowVrrp = {
  firewalld: 'run there: firewall-cmd --add-protocol=vrrp && firewall-cmd --permanent --add-protocol=vrrp',
  ufw: 'run there, for each other balancer: ufw allow from ADDRESS',
  nftables: "add 'meta l4proto vrrp accept' to the input chain in the host's nftables.conf, and load it",
  iptables: 'run there, and save the rule: iptables -I INPUT -p 112 -j ACCEPT',
}

function findFirstProduct({ docker, registry }: Topology): string {
  return docker.hosts.length > 0 ? 'docker' : registry ? 'registry' : 'loadBalancer'
}

function isPortOpenedByPlaybook({ steps = [] }: Topology, host: HostName, port: string): boolean {
  return listStepEntries(steps).some(
    ({ spec }) =>
      spec.hosts.includes(host) &&
      spec.actions.some(
        action =>
          action.kind === 'firewall' &&
          action.state === 'open' &&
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
