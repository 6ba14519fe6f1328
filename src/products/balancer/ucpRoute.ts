import { embedScript } from '../../embed/script.ts'
import { requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { isIpAddress, stripIpv6Brackets } from '../../plan/ip.ts'
import type { Check } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { formatEndpoint } from './pools.ts'

export const routeScript = embedScript('products/balancer/ucpRoute.sh')

/**
 * DTR verifies logins by calling UCP. These are the reasons why a DTR replica may fail to reach UCP through the load balancer.
 * Each text completes a sentence that starts with the load balancer's DNS name, as in "ucp.example.com does not resolve".
 */
export const OBSTACLES = {
  unresolved: 'does not resolve',
  'hosts-file': "is in /etc/hosts, which DTR's containers do not read, and could not be confirmed in DNS",
  unreachable: 'accepts no connections',
  unhealthy: 'does not reach a healthy manager',
  untrusted: "serves a certificate that is not for this name or not from UCP's CA",
} as const

export type Obstacle = keyof typeof OBSTACLES

const isObstacle = (word: string): word is Obstacle => Object.hasOwn(OBSTACLES, word)

export const routeFact: Fact<{ readonly open: boolean; readonly result: Obstacle | 'open' }> = {
  name: 'dtr.route',
  subject: (args, host) => `UCP at ${requireStringArg(args, 'address')}, seen from ${host}`,
  reason: (route, host) =>
    route && route.result !== 'open' ? `on ${host}, the name ${OBSTACLES[route.result]}` : undefined,
  about: `Whether containers on a host can reach UCP through its load balancer, args {address}: {open, result}. result: open, ${Object.keys(OBSTACLES).join(', ')}.`,
  scope: 'cluster',
  picks: { result: 'head -n 1' },
  probe(args) {
    const address = requireStringArg(args, 'address')
    const name = stripIpv6Brackets(address.replace(/:\d+$/, ''))
    return { argv: ['sh', '-c', routeScript, 'runbook-dtr-route', address, isIpAddress(name) ? '' : name] }
  },
  parse({ code, stdout }) {
    const [result = ''] = stdout.split('\n')
    if (code !== 0 || (result !== 'open' && !isObstacle(result))) return undefined
    return { open: result === 'open', result }
  },
}

/**
 * Reads the CA certificate that UCP serves through the load balancer. This is a separate query from `routeFact`, because the
 * answer changes from one request to the next if the managers have different CAs.
 */
export const routeCaFact: Fact<{ readonly pem: string }> = {
  name: 'dtr.routeca',
  about:
    'The CA of the UCP that answers through the load balancer, args {address}: null or {pem}. Not secret.',
  scope: 'cluster',
  volatile: true,
  probe: args => routeFact.probe(args),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    return stdout.startsWith('open\n') ? { pem: stdout.slice('open\n'.length).trim() } : null
  },
}

/** Normalizes a UCP address for comparison: 'UCP.example.com:443' becomes 'ucp.example.com'. */
export function normalizeUcpAddress(address: string): string {
  return address.toLowerCase().replace(/:443$/, '')
}

/** Returns the name and port at which the playbook's balancer serves UCP, such as 'ucp.example.com:8443'. */
export function getUcpBalancerAddress({ loadBalancer }: Topology): string | undefined {
  const frontend = loadBalancer?.ucp
  return frontend && normalizeUcpAddress(formatEndpoint(frontend.name, frontend.port))
}

export function routeQuery(address: string, { host }: Pick<ReplicaSpec, 'host'>) {
  return factQuery(routeFact, host, { address })
}

/** Returns a check for each DTR replica that it can reach UCP through the load balancer. Empty if UCP has no load balancer. */
export function listRouteOpenChecks(topology: Topology): readonly Check[] {
  const address = getUcpBalancerAddress(topology)
  if (address === undefined) return []
  const replicas = topology.dtr?.replicas ?? []
  return replicas.map(replica => ({ ...routeQuery(address, replica), is: { open: true } }))
}

/** Returns the DTR replicas that are known to be unable to reach UCP through the load balancer, each with the reason. */
export function listReplicasCutOffFromUcpBalancer(
  topology: Topology,
  facts: Facts,
): readonly { readonly host: string; readonly obstacle: Obstacle }[] {
  const address = getUcpBalancerAddress(topology)
  if (address === undefined) return []
  return (topology.dtr?.replicas ?? []).flatMap(({ host }) => {
    const result = lookUpAnswer(routeQuery(address, { host }), facts)?.result
    return result === undefined || result === 'open' ? [] : [{ host, obstacle: result }]
  })
}

/** True if at least one DTR replica cannot open a connection to the load balancer in front of UCP. */
export function isUcpBalancerUnreachable(topology: Topology, facts: Facts): boolean {
  return listReplicasCutOffFromUcpBalancer(topology, facts).some(({ obstacle }) => obstacle === 'unreachable')
}

/** True if the load balancer's name seems to be missing from DNS. Only the user can fix that. */
export function isDnsObstacle(obstacle: Obstacle): boolean {
  return obstacle === 'unresolved' || obstacle === 'hosts-file'
}
