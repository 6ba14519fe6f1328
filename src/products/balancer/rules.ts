import { type Finding, createFinding } from '../../findings/finding.ts'
import type { LoadBalancerSpec, Topology } from '../../playbook/topology.ts'
import { interlockPorts, listUcpPorts } from '../ports.ts'
import { listAddressRuleFindings } from './addressRules.ts'
import { bindsOverlap } from './bindAddress.ts'
import type { ManagedSpec, ExternalSpec } from './pools.ts'
import { balancerPrograms } from './programs.ts'
import { checkExternalUrl } from './urlRules.ts'

export function checkBalancerSpec(topology: Topology): readonly Finding[] {
  const { loadBalancer: balancer } = topology
  const findings = [
    ...checkBalancerMissing(topology),
    ...checkExternalUrl(topology),
    ...listAddressRuleFindings(topology),
  ]
  if (balancer === undefined) return findings
  findings.push(...reportFrontendPortConflicts(balancer), ...checkUnusedFrontends(topology, balancer))
  if (balancer.kind === 'external') findings.push(...checkCommandPlaceholders(balancer))
  else findings.push(...checkBalancerHosts(topology, balancer))
  return findings
}

function checkBalancerMissing({ ucp, dtr, registry, loadBalancer }: Topology): readonly Finding[] {
  const products = [
    { product: 'dtr', code: 'RB0611', key: 'replicas', noun: 'replicas', count: dtr?.replicas.length },
    { product: 'registry', code: 'RB0611', key: 'hosts', noun: 'registries', count: registry?.hosts.length },
    { product: 'ucp', code: 'RB0612', key: 'managers', noun: 'managers', count: ucp?.managers.length },
  ] as const
  return products.flatMap(({ product, code, key, noun, count = 0 }) => {
    if (count <= 1 || loadBalancer?.[product] !== undefined) return []
    const frontend = `${product}: { name: ${product}.example.com }`
    const lack = loadBalancer
      ? 'the load balancer is not configured for them'
      : 'no load balancer in front of them'
    const help = loadBalancer
      ? `add '${frontend}' under 'loadBalancer'`
      : `add 'loadBalancer: { kind: haproxy, hosts: [lb1], ${frontend} }'`
    return [createFinding(code, [product, key], `the playbook has ${count} ${noun}, but ${lack}`, help)]
  })
}

const PRODUCT_LABELS = { ucp: 'UCP', dtr: 'DTR', registry: 'the registry' } as const
const PRODUCT_PAIRS = [
  ['ucp', 'dtr'],
  ['ucp', 'registry'],
  ['dtr', 'registry'],
] as const

function reportFrontendPortConflicts(balancer: LoadBalancerSpec): readonly Finding[] {
  return PRODUCT_PAIRS.flatMap(([first, second]) => {
    const [a, b] = [balancer[first], balancer[second]]
    if (a === undefined || b === undefined || a.port !== b.port) return []
    const isSameAddress =
      balancer.kind === 'external'
        ? a.name.toLowerCase() === b.name.toLowerCase()
        : bindsOverlap(a.bind, b.bind)
    if (!isSameAddress) return []
    const message = `${PRODUCT_LABELS[first]} and ${PRODUCT_LABELS[second]} would share port ${b.port} on one address`
    const help = "in 'loadBalancer', give them different values for 'port' or for 'bind'"
    return [createFinding('RB0601', ['loadBalancer', second], message, help)]
  })
}

function checkUnusedFrontends(topology: Topology, balancer: LoadBalancerSpec): readonly Finding[] {
  return (['ucp', 'dtr', 'registry'] as const)
    .filter(product => balancer[product] !== undefined && topology[product] === undefined)
    .filter(product => balancer[product]?.servedBy === undefined)
    .map(product => {
      const message = `the load balancer is configured for '${product}', which this playbook does not install`
      const help = `delete 'loadBalancer.${product}' from the playbook, or add a '${product}' section`
      return createFinding('RB0616', ['loadBalancer', product], message, help)
    })
}

function checkCommandPlaceholders(balancer: ExternalSpec): readonly Finding[] {
  const { add, remove, list, ucp, dtr, registry } = balancer
  const servesSeveral = [ucp, dtr, registry].filter(frontend => frontend !== undefined).length > 1
  return Object.entries({ add, remove, list }).flatMap(([verb, argv]) => {
    const text = argv.join(' ')
    const path = ['loadBalancer', verb]
    if (verb !== 'list' && !/\{(?:host|address)\}/.test(text)) {
      const message = `the load balancer's '${verb}' command names no server: it has neither {host} nor {address}`
      return [createFinding('RB0614', path, message, 'add {host} or {address} to the command')]
    }
    if (servesSeveral && !text.includes('{product}')) {
      const message = `the load balancer serves several products, but its '${verb}' command has no {product}`
      return [createFinding('RB0614', path, message, 'add {product} to the command')]
    }
    return []
  })
}

function checkBalancerHosts(topology: Topology, balancer: ManagedSpec): readonly Finding[] {
  const findings: Finding[] = balancer.hosts.flatMap((host, i) => {
    const path = ['loadBalancer', 'hosts', i]
    for (const product of ['ucp', 'dtr', 'registry'] as const) {
      const port = balancer[product]?.port
      if (port === undefined) continue
      const service = findServiceUsingPort(topology, host, port)
      if (service === undefined) continue
      const message = `port ${port} of '${host}' is already in use: ${service}`
      const help = 'put the load balancer on a host of its own, or on another port'
      return [createFinding('RB0602', path, message, help)]
    }
    if (!topology.docker.hosts.includes(host)) return []
    const message = `the load balancer '${host}' is also a cluster node: if it fails, clients cannot reach the other nodes either`
    return [createFinding('RB0603', path, message, 'put the load balancer on a host of its own')]
  })
  const isHa =
    (topology.dtr?.replicas.length ?? 0) >= 3 ||
    (topology.ucp?.managers.length ?? 0) >= 3 ||
    (topology.registry?.hosts.length ?? 0) >= 2
  if (balancer.hosts.length === 1 && isHa) {
    const message = 'there is only one load balancer: if it fails, clients cannot reach the cluster'
    const help = 'list two load balancer hosts, with a shared IP address or DNS in front of them'
    findings.push(createFinding('RB0615', ['loadBalancer', 'hosts'], message, help))
  }
  const { label, runtime } = balancerPrograms[balancer.kind]
  if (!runtime) {
    const message = `${label} keeps sending clients to servers that accept connections but are unhealthy`
    findings.push(
      createFinding(
        'RB0613',
        ['loadBalancer', 'kind'],
        message,
        'use haproxy, which checks the health of each server',
      ),
    )
  }
  return findings
}

function findServiceUsingPort(topology: Topology, host: string, port: number): string | undefined {
  const { ucp, dtr, registry, docker } = topology
  if (registry?.port === port && registry.hosts.includes(host)) return 'registry'
  if (!docker.hosts.includes(host)) return undefined
  if (ucp?.managers.includes(host)) {
    const service =
      port === ucp.controllerPort ? 'UCP controller' : listUcpPorts(ucp.version, 'manager')[port]
    if (service !== undefined) return service
  }
  const replica = dtr?.replicas.find(candidate => candidate.host === host)
  if (replica !== undefined && (port === replica.httpPort || port === replica.httpsPort)) return 'DTR replica'
  const workerService = listUcpPorts(ucp?.version ?? '3', 'worker')[port]
  const isInterlockPort = ucp !== undefined && interlockPorts.includes(port)
  return workerService ?? (isInterlockPort ? 'Interlock, once layer 7 routing is on' : undefined)
}
