import { type Finding, createFinding } from '../../../findings/finding.ts'
import { serviceRunningCheck } from '../../../os/steps.ts'
import { checkHolds } from '../../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { parseIpBytes, isSameIp } from '../../../plan/ip.ts'
import type { HostName, FactRef } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { checkNetworkLetsSharedIpMove } from '../../../products/balancer/addressDelivery.ts'
import {
  keepalivedQuery,
  holdsAddressQuery,
  resolvedNameQuery,
  networkQuery,
  networkScanQuery,
} from '../../../products/balancer/addressFacts.ts'
import { configAuthorQuery } from '../../../products/balancer/configAuthor.ts'
import { keepalivedPaths } from '../../../products/balancer/keepalivedConfig.ts'
import {
  listFrontends,
  mapBalancersToNetworkAddresses,
  hasSharedAddress,
} from '../../../products/balancer/addressSteps.ts'
import { listFormerBalancers } from '../../../products/balancer/formerBalancers.ts'
import {
  type ManagedSpec,
  type SharedAddressSpec,
  findManagedBalancer,
} from '../../../products/balancer/pools.ts'
import { listMachinesGivenUp, listRecordHosts, listRecordQueries } from '../../../diagnosis/record.ts'
const path = ['loadBalancer', 'address']

export function checkSharedAddress(topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  if (!hasSharedAddress(spec)) return reportFormerBalancers(topology, spec, facts)
  if (parseIpBytes(spec.address.ip) === undefined) return []
  return [
    ...spec.hosts.flatMap(host => reportAddressConflictsOnHost(topology, spec, facts, host)),
    ...checkNetworkLetsSharedIpMove(spec, facts),
    ...reportBalancersWithUnknownIp(spec, facts),
    ...reportNamesNotResolvingToAddress(spec, facts),
    ...reportFormerBalancers(topology, spec, facts),
  ]
}

function reportAddressConflictsOnHost(
  topology: Topology,
  spec: SharedAddressSpec,
  facts: Facts,
  host: HostName,
) {
  const { address } = spec
  const mayBeHeldByFormer = listFormerBalancers(topology, spec, facts).some(({ ip }) =>
    isSameIp(ip, address.ip),
  )
  // A load balancer that did not answer may be the one that holds the shared IP address.
  const mayBeHeldByBalancer = address.members.some(
    member => lookUpAnswer(holdsAddressQuery(address, member.host), facts)?.holds !== false,
  )
  const ownBytes = (parseIpBytes(address.ip) ?? []).join('.')
  const scan = lookUpAnswer(networkScanQuery(address, host), facts)
  const rival = scan?.routers?.find(({ id, ips }) => id === address.routerId && !ips.includes(ownBytes))
  const config = lookUpAnswer(keepalivedQuery(host), facts)
  const findings: Finding[] = []
  if (lookUpAnswer(networkQuery(address, host), facts) === null) {
    const message = `${host} has no address in a network with ${address.ip}${address.interface === undefined ? '' : ` on ${address.interface}`}`
    const help = "choose a free address in the load balancers' network, or set 'interface'"
    findings.push(createFinding('RB0634', path, message, help))
  }
  if (scan?.used && !mayBeHeldByBalancer && !mayBeHeldByFormer) {
    const message = `another machine in the network of ${host} already has ${address.ip}`
    const help =
      'if a former load balancer has the address, run `runbook apply FILE --prune`. Otherwise choose a free address, or wait a minute if this address was just released'
    findings.push(createFinding('RB0635', path, message, help))
  }
  // Detect a virtual IP that someone has configured as a static address.
  // Check that keepalived is really stopped, because it keeps running after its config file is deleted.
  const isRunning = checkHolds({ ...serviceRunningCheck(host, 'keepalived'), is: { active: true } }, facts)
  if (config === null && !isRunning && lookUpAnswer(holdsAddressQuery(address, host), facts)?.holds) {
    const message = `${host} has ${address.ip} as a static address, so keepalived could not move it`
    const help = `remove the address from the network configuration of ${host}, or choose a free address`
    findings.push(createFinding('RB0635', path, message, help))
  }
  if (rival) {
    const message = `${host} receives VRRP messages from another virtual router with the same id, ${rival.id}, for ${rival.ips.join(', ')}`
    findings.push(createFinding('RB0636', path, message, "write another 'routerId'"))
  }
  const author = lookUpAnswer(configAuthorQuery(host, keepalivedPaths.config), facts)
  if (config?.ours === false && author !== 'package') {
    const message = `keepalived on ${host} has a configuration that runbook has not written, and all of it would be replaced`
    const help =
      "move keepalived's addresses to other hosts. To replace its configuration, add: accept: [{ code: RB0637, reason: WHY }]"
    findings.push(createFinding('RB0637', path, message, help))
  }
  return findings.map(finding => ({ ...finding, host }))
}

export function listQueriesForGivenUpBalancers(topology: Topology, facts: Facts): readonly FactRef[] {
  const spec = findManagedBalancer(topology)
  const hasLeftPlaybook =
    spec && listFormerBalancers(topology, spec, facts).some(({ host }) => !topology.hosts[host])
  return hasLeftPlaybook ? listRecordQueries(topology.name, listRecordHosts(topology)) : []
}

/**
 * Reports former load balancers that still run keepalived. `--prune` stops keepalived there.
 * If the playbook has no virtual IP, no client should rely on one, so this is only a warning.
 */
function reportFormerBalancers(topology: Topology, spec: ManagedSpec, facts: Facts): readonly Finding[] {
  // Skip the load balancers that `runbook repair` has declared lost. If such a host comes back, `runbook status` reports it.
  const givenUp = listMachinesGivenUp(topology, facts)
  return listFormerBalancers(topology, spec, facts)
    .filter(({ host }) => !givenUp.some(({ name }) => name === host))
    .filter(({ host }) => !topology.prune || !topology.hosts[host])
    .map(({ host, ip }): Finding => {
      const state = `${host} is no longer a load balancer, but is still set up for ${ip}`
      const help = topology.hosts[host]
        ? 'run `runbook apply FILE --prune`, which stops keepalived there first'
        : 'stop keepalived there: systemctl disable --now keepalived. If the host is gone for good, accept RB0639'
      if (hasSharedAddress(spec))
        return createFinding('RB0639', path, `${state}: it would claim the address too`, help)
      const message = `${state}: clients of that address may reach its old configuration`
      return { ...createFinding('RB0639', path, message, help), severity: 'warning' }
    })
}

function reportNamesNotResolvingToAddress(spec: SharedAddressSpec, facts: Facts): readonly Finding[] {
  const { address, hosts } = spec
  return listFrontends(spec).flatMap(({ product, name }) => {
    const ips = lookUpAnswer(resolvedNameQuery(address, hosts[0] ?? '', name), facts)
    if (ips === undefined || ips?.some(ip => isSameIp(ip, address.ip))) return []
    const message = `${name} resolves to ${ips?.join(', ') ?? 'nothing'}, not to the shared address ${address.ip}`
    const help = `point the name to ${address.ip} in DNS`
    return [createFinding('RB0640', ['loadBalancer', product, 'name'], message, help)]
  })
}

/** Reports balancers whose IP address is unknown, since their peers need it for unicast VRRP. */
function reportBalancersWithUnknownIp({ address }: SharedAddressSpec, facts: Facts): readonly Finding[] {
  const balancerAddresses = mapBalancersToNetworkAddresses(address, facts)
  const hosts = address.members.map(({ host }) => host)
  const isOutsideNetwork = (host: HostName) => lookUpAnswer(networkQuery(address, host), facts) === null
  const withUnknownIp = hosts.filter(host => !balancerAddresses.has(host) && !isOutsideNetwork(host))
  return withUnknownIp.map(host => {
    const message = `could not determine the IP address of ${host}, which the other load balancers need for heartbeats`
    const help = 'make sure that the host is reachable, or give its IP address under `hosts`'
    return createFinding('RB0634', path, message, help)
  })
}
