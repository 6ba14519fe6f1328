import { answerTo, type Facts } from '../../../plan/fact.ts'
import { finder } from '../../../plan/finder.ts'
import type { Finding, RulePage } from '../../../plan/finding.ts'
import { bytesOf, isSameIp } from '../../../plan/ip.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { findUndelivered, undeliveredPage } from './delivery.ts'
import { askConfig, askHolding, askLeads, askNetwork, askOthers } from './facts.ts'
import { formerOnes, frontsOf, placesOf, type SharingSpec, shares } from './plan.ts'

export const pages: readonly RulePage[] = [
  {
    code: 'RB0634',
    severity: 'error',
    title: "The shared address is not in the balancers' network",
    why: 'Other machines find the owner of an address by asking in its network. There nobody would ask the balancers.',
    fix: 'Take a free address of the network that all balancers are in. If the network is right and only routed there, name the `interface`.',
  },
  {
    code: 'RB0635',
    severity: 'error',
    title: 'The shared address is in use',
    why: 'Another machine answers for the address, or a balancer has it from the configuration of its network. With two owners, connections go to either.',
    fix: 'Take a free address, or take it away from whoever has it.',
  },
  {
    code: 'RB0636',
    severity: 'error',
    title: 'Another virtual router has the same number',
    why: 'VRRP tells virtual routers of a network apart by a number from 1 to 255. Another pair of machines speaks under the one that this address would get.',
    fix: 'Set `loadBalancer.address.routerId` to a free number.',
  },
  {
    code: 'RB0637',
    severity: 'warning',
    title: 'keepalived has a configuration that runbook did not write',
    why: 'The whole file is replaced, and with it every other address that it keeps.',
    fix: 'Look at the difference in the plan. The old file is kept beside the new one as `keepalived.conf.before-runbook`.',
    acceptable: true,
  },
  undeliveredPage,
  {
    code: 'RB0639',
    severity: 'error',
    title: 'A former balancer would take the shared address',
    why: 'It still runs keepalived. As soon as the others no longer speak to it, it believes that they are gone and takes the address too.',
    fix: '`runbook apply FILE --prune` takes keepalived away there first. If the host is gone for good, accept the finding.',
    acceptable: true,
  },
  {
    code: 'RB0640',
    severity: 'warning',
    title: 'A name does not lead to the shared address',
    why: 'Clients that use the name reach one balancer only, or none, and are cut off when that one fails. A balancer was asked; clients may have another DNS server.',
    fix: 'Let the name lead to the shared address in DNS.',
    acceptable: true,
  },
]

const find = finder(pages)
const path = ['loadBalancer', 'address']

/** What hosts say that speaks against the address. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  const { loadBalancer: spec } = topology
  if (!shares(spec) || bytesOf(spec.address.ip) === undefined) return []
  const { address } = spec
  // One that could not be asked may have it.
  const isOurs = address.members.some(
    ({ host }) => answerTo(askHolding(address, host), facts)?.holds !== false,
  )
  const own = (bytesOf(address.ip) ?? []).join('.')
  const seen = spec.hosts.flatMap((host): readonly Finding[] => {
    const at = (code: string, message: string, help?: string): Finding => ({
      ...find(code, path, message, help),
      host,
    })
    const others = answerTo(askOthers(address, host), facts)
    const rival = others?.routers?.find(({ id, ips }) => id === address.routerId && !ips.includes(own))
    const config = answerTo(askConfig(host), facts)
    return [
      ...(answerTo(askNetwork(address, host), facts) === null
        ? [
            at(
              'RB0634',
              `${host} has no address in a network with ${address.ip}${address.interface === undefined ? '' : ` on ${address.interface}`}`,
              "take a free address of the balancers' network, or name the 'interface'",
            ),
          ]
        : []),
      ...(others?.used && !isOurs
        ? [
            at(
              'RB0635',
              `somebody else has ${address.ip} already, as ${host} sees it`,
              'take a free address; or wait a minute if it was given up just now, as hosts remember who had it',
            ),
          ]
        : []),
      ...(config === null && answerTo(askHolding(address, host), facts)?.holds
        ? [
            at(
              'RB0635',
              `${host} has ${address.ip} for good, not by keepalived, and would keep it`,
              `take it away from the configuration of the network on ${host}, or take a free address`,
            ),
          ]
        : []),
      ...(rival
        ? [
            at(
              'RB0636',
              `${host} hears another virtual router with the number ${rival.id}, for ${rival.ips.join(', ')}`,
              "write another 'routerId'",
            ),
          ]
        : []),
      ...(config?.ours === false
        ? [
            at(
              'RB0637',
              `keepalived on ${host} has a configuration that runbook has not written: all of it is replaced`,
            ),
          ]
        : []),
    ]
  })
  return [
    ...seen,
    ...findUndelivered(spec, facts),
    ...unknown(spec, facts),
    ...astray(spec, facts),
    ...former(topology, spec, facts),
  ]
}

/** Who has shared the address and is not taken care of by this plan. */
function former(topology: Topology, spec: SharingSpec, facts: Facts): readonly Finding[] {
  return formerOnes(spec, facts)
    .filter(host => !topology.prune || !topology.hosts[host])
    .map(host =>
      find(
        'RB0639',
        path,
        `${host} has shared ${spec.address.ip} and is no balancer any more: it would take the address too`,
        topology.hosts[host]
          ? 'apply with --prune, which stops keepalived there first'
          : 'stop keepalived there: systemctl disable --now keepalived. If the host is gone for good, accept RB0639',
      ),
    )
}

/** Names that lead past the address. Clients may have another DNS server than the balancer that was asked. */
function astray(spec: SharingSpec, facts: Facts): readonly Finding[] {
  const { address, hosts } = spec
  return frontsOf(spec).flatMap(({ product, name }) => {
    const ips = answerTo(askLeads(address, hosts[0] ?? '', name), facts)
    if (ips === undefined || ips?.some(ip => isSameIp(ip, address.ip))) return []
    return [
      find(
        'RB0640',
        ['loadBalancer', product, 'name'],
        `${name} leads to ${ips?.join(', ') ?? 'nothing'} and not to the shared address ${address.ip}`,
        `let it lead to ${address.ip} in DNS`,
      ),
    ]
  })
}

/** Members whose address the others would have to know. */
function unknown({ address }: SharingSpec, facts: Facts): readonly Finding[] {
  const places = placesOf(address, facts)
  return address.members
    .filter(({ host }) => !places.has(host) && answerTo(askNetwork(address, host), facts) !== null)
    .map(({ host }) =>
      find(
        'RB0634',
        path,
        `could not tell the IP address of ${host}, to which the other balancers have to speak`,
        'see that the host answers, or write its IP address under `hosts`',
      ),
    )
}
