import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { createFindingFactory } from '../../../plan/finder.ts'
import type { Finding, RulePage } from '../../../plan/finding.ts'
import { parseIpBytes, isSameIp } from '../../../plan/ip.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { findUndeliveredAddress, undeliveredPage } from './delivery.ts'
import { askKeepalived, askHoldsAddress, askResolvedName, askNetwork, askNetworkSurvey } from './facts.ts'
import {
  listFormerBalancers,
  listFrontends,
  locateBalancers,
  type SharedAddressSpec,
  hasSharedAddress,
} from './plan.ts'

export const addressFindingPages: readonly RulePage[] = [
  {
    code: 'RB0634',
    severity: 'error',
    title: "The shared address is not in the balancers' network",
    why: 'Machines look for the owner of an IP address only within the network of that address, so traffic would never reach the balancers.',
    fix: 'Take a free address of the network that all balancers are in. If the network is right and only routed there, name the `interface`.',
  },
  {
    code: 'RB0635',
    severity: 'error',
    title: 'The shared address is in use',
    why: 'Another machine answers for the address, or a balancer has it as a static address. With two owners, connections reach either one at random.',
    fix: 'Choose a free address, or remove this one from the machine that has it.',
  },
  {
    code: 'RB0636',
    severity: 'error',
    title: 'Another virtual router has the same number',
    why: 'VRRP, the failover protocol of keepalived, needs a unique router ID from 1 to 255 in each network. Other machines already use the ID that this address would get.',
    fix: 'Set `loadBalancer.address.routerId` to a free number.',
  },
  {
    code: 'RB0637',
    severity: 'warning',
    title: 'keepalived has a configuration that runbook did not write',
    why: 'apply replaces the whole keepalived.conf, so any other virtual addresses configured there are lost.',
    fix: 'Look at the difference in the plan. The old file is kept beside the new one as `keepalived.conf.before-runbook`.',
    acceptable: true,
  },
  undeliveredPage,
  {
    code: 'RB0639',
    severity: 'error',
    title: 'A former balancer would take the shared address',
    why: 'A host that was removed from the balancers still runs keepalived. Once it gets no heartbeats from the others, it assumes that they have failed and claims the address too.',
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

const find = createFindingFactory(addressFindingPages)
const path = ['loadBalancer', 'address']

/** Checks the shared address against the state of the hosts and their network. */
export function addressFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const { loadBalancer: spec } = topology
  if (!hasSharedAddress(spec) || parseIpBytes(spec.address.ip) === undefined) return []
  const { address } = spec
  // A balancer that did not answer may hold the address.
  const isOurs = address.members.some(
    ({ host }) => lookUpAnswer(askHoldsAddress(address, host), facts)?.holds !== false,
  )
  const ownBytes = (parseIpBytes(address.ip) ?? []).join('.')
  const hostFindings = spec.hosts.flatMap((host): readonly Finding[] => {
    const report = (code: string, message: string, help?: string): Finding => ({
      ...find(code, path, message, help),
      host,
    })
    const others = lookUpAnswer(askNetworkSurvey(address, host), facts)
    const rival = others?.routers?.find(({ id, ips }) => id === address.routerId && !ips.includes(ownBytes))
    const config = lookUpAnswer(askKeepalived(host), facts)
    return [
      ...(lookUpAnswer(askNetwork(address, host), facts) === null
        ? [
            report(
              'RB0634',
              `${host} has no address in a network with ${address.ip}${address.interface === undefined ? '' : ` on ${address.interface}`}`,
              "take a free address of the balancers' network, or name the 'interface'",
            ),
          ]
        : []),
      ...(others?.used && !isOurs
        ? [
            report(
              'RB0635',
              `another machine in the network of ${host} already has ${address.ip}`,
              'take a free address; or wait a minute if it was given up just now, until the ARP caches expire',
            ),
          ]
        : []),
      ...(config === null && lookUpAnswer(askHoldsAddress(address, host), facts)?.holds
        ? [
            report(
              'RB0635',
              `${host} has ${address.ip} as a static address, so keepalived could not move it`,
              `take it away from the configuration of the network on ${host}, or take a free address`,
            ),
          ]
        : []),
      ...(rival
        ? [
            report(
              'RB0636',
              `${host} hears another virtual router with the number ${rival.id}, for ${rival.ips.join(', ')}`,
              "write another 'routerId'",
            ),
          ]
        : []),
      ...(config?.ours === false
        ? [
            report(
              'RB0637',
              `keepalived on ${host} has a configuration that runbook has not written: all of it is replaced`,
            ),
          ]
        : []),
    ]
  })
  return [
    ...hostFindings,
    ...findUndeliveredAddress(spec, facts),
    ...findUnknownPeerAddresses(spec, facts),
    ...findMisdirectedNames(spec, facts),
    ...findFormerBalancers(topology, spec, facts),
  ]
}

/** Reports former balancers whose keepalived this plan does not stop. */
function findFormerBalancers(topology: Topology, spec: SharedAddressSpec, facts: Facts): readonly Finding[] {
  return listFormerBalancers(spec, facts)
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

/** Reports DNS names that do not resolve to the shared address on the first balancer. */
function findMisdirectedNames(spec: SharedAddressSpec, facts: Facts): readonly Finding[] {
  const { address, hosts } = spec
  return listFrontends(spec).flatMap(({ product, name }) => {
    const ips = lookUpAnswer(askResolvedName(address, hosts[0] ?? '', name), facts)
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

/** Reports balancers whose IP address is unknown, since their peers need it for unicast VRRP. */
function findUnknownPeerAddresses({ address }: SharedAddressSpec, facts: Facts): readonly Finding[] {
  const places = locateBalancers(address, facts)
  return address.members
    .filter(({ host }) => !places.has(host) && lookUpAnswer(askNetwork(address, host), facts) !== null)
    .map(({ host }) =>
      find(
        'RB0634',
        path,
        `could not tell the IP address of ${host}, to which the other balancers have to speak`,
        'see that the host answers, or write its IP address under `hosts`',
      ),
    )
}
