import { exit } from '../../os/exit.ts'
import { cacheByText } from '../../plan/cached.ts'
import type { Exit } from '../../plan/exit.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { listServersBehindUcpPort } from '../balancer/simulator.ts'
import { findHostByAddress } from '../state/addresses.ts'
import { type SimulatedDtr, getSimulatedDtr } from '../state/dtr.ts'
import { getServedCa, findControllerOnHost, getSimulatedUcp, listCertificateNames } from '../state/ucp.ts'

/** Describes which swarm managers a client reaches when it connects to a UCP URL. */
interface UcpEndpoint {
  /** The host name in the URL if the URL points to a load balancer. Undefined if the URL points directly to a manager. */
  readonly balancerName?: string
  /** Undefined if nothing listens. */
  readonly managers: readonly string[] | undefined
}

const parseUrl = cacheByText(url => {
  const { hostname, port } = new URL(url)
  return { hostname: stripIpv6Brackets(hostname), port: Number(port || 443) }
})

/**
 * Finds the managers that answer requests to a UCP URL. The simulation assumes that any unknown host name
 * points to the load balancers.
 */
function findManagersBehindUcpUrl(simulation: Simulation, url: string): UcpEndpoint {
  const { hostname, port } = parseUrl(url)
  const addressedHost = findHostByAddress(simulation, hostname)
  const balancerBackends = listServersBehindUcpPort(simulation, port, addressedHost)
  const goesStraightToHost = addressedHost !== undefined && balancerBackends === undefined
  if (goesStraightToHost) {
    const runsUcpController = findControllerOnHost(simulation, addressedHost) !== undefined
    return { managers: runsUcpController ? [addressedHost] : undefined }
  }
  const healthyBackends = balancerBackends
    ?.map(backend => findHostByAddress(simulation, backend) ?? backend)
    .filter(manager => findControllerOnHost(simulation, manager)?.healthy === true)
  return { balancerName: hostname, managers: healthyBackends }
}

function findCaThatVerifiesManager(
  simulation: Simulation,
  manager: string,
  balancerName?: string,
): string | undefined {
  const ucp = getSimulatedUcp(simulation)
  const certifiedNames = listCertificateNames(simulation, manager).map(name => name.toLowerCase())
  const certificateLacksBalancerName = balancerName !== undefined && !certifiedNames.includes(balancerName)
  if (!ucp || certificateLacksBalancerName) return undefined
  return getServedCa(ucp, manager).trim()
}

export function isUcpReachable(simulation: Simulation, url: string): boolean {
  return (findManagersBehindUcpUrl(simulation, url).managers ?? []).length > 0
}

/** True if a client that trusts `ca` would get no certificate error from the UCP URL. Unreachable managers are ignored. */
export function isUcpTrusted(simulation: Simulation, url: string, ca: string): boolean {
  const { balancerName, managers = [] } = findManagersBehindUcpUrl(simulation, url)
  return managers.every(manager => findCaThatVerifiesManager(simulation, manager, balancerName) === ca.trim())
}

/** Extracts the UCP URL and CA from the flags of DTR's installer. DTR stores both to verify logins. */
export function ucpEndpointFromFlags(flag: (name: string) => string): Pick<SimulatedDtr, 'asks'> {
  const ca = flag('--ucp-ca')
  return ca === '' ? {} : { asks: { url: flag('--ucp-url'), ca } }
}

/** True if DTR trusts the certificates of the UCP managers that authenticate its users. */
export function dtrTrustsUcpCertificate(simulation: Simulation): boolean {
  const ucpEndpoint = getSimulatedDtr(simulation)?.asks
  return !ucpEndpoint || isUcpTrusted(simulation, ucpEndpoint.url, ucpEndpoint.ca)
}

/** False while no manager answers at the address where DTR checks logins, or `replicaHost` cannot get there. */
export function dtrCanReachUcp(simulation: Simulation, replicaHost?: string): boolean {
  const { asks: configuredUcp } = getSimulatedDtr(simulation) ?? {}
  if (!configuredUcp) return true
  const { balancerName, managers = [] } = findManagersBehindUcpUrl(simulation, configuredUcp.url)
  const goesThroughBalancer = balancerName !== undefined && replicaHost !== undefined
  if (goesThroughBalancer && findFaultOnRouteToBalancer(simulation, replicaHost) !== undefined) return false
  return managers.length > 0
}

/** Simulates the script that checks whether a host can reach UCP through the load balancer's name. */
export function simulateRouteTest(simulation: Simulation, host: string, address: string): Exit {
  const fault = findFaultOnRouteToBalancer(simulation, host)
  if (fault !== undefined) return exit(0, `${fault}\n`)
  const { balancerName, managers } = findManagersBehindUcpUrl(simulation, `https://${address}`)
  if (managers === undefined) return exit(0, 'unreachable\n')
  if (managers.length === 0) return exit(0, 'unhealthy\n')
  const [ca] = managers.flatMap(manager => findCaThatVerifiesManager(simulation, manager, balancerName) ?? [])
  return exit(0, ca === undefined ? 'untrusted\n' : `open\n${ca}\n`)
}

/**
 * Tests can stop a host from reaching UCP's load balancer by name. Returns the failure that a test set up, such as 'unresolved'.
 */
function findFaultOnRouteToBalancer(simulation: Simulation, host: string): string | undefined {
  const obstacle = simulation.hosts[host]?.state['ucpNameObstacle']
  return typeof obstacle === 'string' ? obstacle : undefined
}
