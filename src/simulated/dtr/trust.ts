import { exit } from '../../os/exit.ts'
import { cacheByText } from '../../plan/cached.ts'
import type { Exit } from '../../plan/exit.ts'
import { stripIpv6Brackets } from '../../plan/ip.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { listServersBehindUcpPort } from '../balancer/simulator.ts'
import { findHostByAddress } from '../state/addresses.ts'
import { type SimulatedDtr, getSimulatedDtr } from '../state/dtr.ts'
import { getServedCa, findControllerOnHost, getSimulatedUcp, listCertificateNames } from '../state/ucp.ts'

/** The managers that answer at a URL of UCP. */
interface UcpEndpoint {
  /** The URL's host name, unless it is a manager's own. */
  readonly balancerName?: string
  /** Undefined if nothing listens. */
  readonly managers: readonly string[] | undefined
}

const parseUrl = cacheByText(url => {
  const { hostname, port } = new URL(url)
  return { hostname: stripIpv6Brackets(hostname), port: Number(port || 443) }
})

/** Follows a URL of UCP. In the simulation, every name that is no host's address leads to the balancers. */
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

/** True if `ca` verifies every manager that answers at the URL. That none answers is no certificate problem. */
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

/** Simulates the script that tries UCP's balanced name from a host. */
export function simulateRouteTest(simulation: Simulation, host: string, address: string): Exit {
  const fault = findFaultOnRouteToBalancer(simulation, host)
  if (fault !== undefined) return exit(0, `${fault}\n`)
  const { balancerName, managers } = findManagersBehindUcpUrl(simulation, `https://${address}`)
  if (managers === undefined) return exit(0, 'unreachable\n')
  if (managers.length === 0) return exit(0, 'unhealthy\n')
  const [ca] = managers.flatMap(manager => findCaThatVerifiesManager(simulation, manager, balancerName) ?? [])
  return exit(0, ca === undefined ? 'untrusted\n' : `open\n${ca}\n`)
}

/** Returns what a test has put between a host and UCP's balanced name, such as 'unresolved'. */
function findFaultOnRouteToBalancer(simulation: Simulation, host: string): string | undefined {
  const obstacle = simulation.hosts[host]?.state['ucpNameObstacle']
  return typeof obstacle === 'string' ? obstacle : undefined
}
