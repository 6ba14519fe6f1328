import { embedScript } from '../../embed/script.ts'
import { requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { isIpAddress, stripIpv6Brackets } from '../../plan/ip.ts'
import type { Check } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { formatEndpoint } from './pools.ts'

export const routeScript = embedScript('products/balancer/ucpRoute.sh')

/** The reasons why a replica cannot check logins at UCP's balanced name. In messages, each text follows that name. */
export const OBSTACLES = {
  unresolved: 'does not resolve',
  'hosts-file': "is in /etc/hosts, which DTR's containers do not read, and could not be confirmed in DNS",
  unreachable: 'accepts no connection',
  unhealthy: 'leads to no healthy manager',
  untrusted: "answers with a certificate that lacks this name or is not from UCP's CA",
} as const

export type Obstacle = keyof typeof OBSTACLES

const isObstacle = (word: string): word is Obstacle => Object.hasOwn(OBSTACLES, word)

export const routeFact: Fact<{ readonly open: boolean; readonly result: Obstacle | 'open' }> = {
  name: 'dtr.route',
  subject: (args, host) => `UCP at ${requireStringArg(args, 'address')}, seen from ${host}`,
  reason: (route, host) =>
    route && route.result !== 'open' ? `on ${host}, the name ${OBSTACLES[route.result]}` : undefined,
  about: `Whether containers on a host can use UCP's balanced name, args {address}: {open, result}. result: open, ${Object.keys(OBSTACLES).join(', ')}.`,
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

/** The CA is a fact of its own, because it changes from one request to the next while managers have different CAs. */
export const routeCaFact: Fact<{ readonly pem: string }> = {
  name: 'dtr.routeca',
  about: 'The CA of the UCP that answers at the balanced name, args {address}: null or {pem}. Not secret.',
  scope: 'cluster',
  volatile: true,
  probe: args => routeFact.probe(args),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    return stdout.startsWith('open\n') ? { pem: stdout.slice('open\n'.length).trim() } : null
  },
}

/** Converts a host with an optional port to the form in which addresses of UCP are compared. */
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

/** Returns a check for each replica that it can use UCP's balanced name; none if there is no such name. */
export function listRouteOpenChecks(topology: Topology): readonly Check[] {
  const address = getUcpBalancerAddress(topology)
  if (address === undefined) return []
  const replicas = topology.dtr?.replicas ?? []
  return replicas.map(replica => ({ ...routeQuery(address, replica), is: { open: true } }))
}

/** Returns the replicas that are known to be unable to use UCP's balanced name. */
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

/** True if a replica finds nothing listening at UCP's balanced name. */
export function isUcpBalancerUnreachable(topology: Topology, facts: Facts): boolean {
  return listReplicasCutOffFromUcpBalancer(topology, facts).some(({ obstacle }) => obstacle === 'unreachable')
}

/** True for an obstacle that no step of a plan removes. */
export function isDnsObstacle(obstacle: Obstacle): boolean {
  return obstacle === 'unresolved' || obstacle === 'hosts-file'
}
