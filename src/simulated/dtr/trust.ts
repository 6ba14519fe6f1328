import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { stripIpv6Brackets } from '../../products/balancer/pools.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { listServersBehindUcpPort } from '../balancer/simulator.ts'
import { type SimulatedDtr, getSimulatedDtr } from '../state/dtr.ts'
import { getServedCa, findControllerOnHost, getSimulatedUcp, listCertificateNames } from '../state/ucp.ts'

/** The managers that answer at a URL of UCP. `isBalanced`: the URL is no manager's own. */
interface UcpEndpoint {
  readonly isBalanced: boolean
  /** Undefined if nothing listens. */
  readonly managers: readonly string[] | undefined
}

/** Follows a URL of UCP. In the simulation, every name that is no host's address leads to the balancers. */
function resolveUcpUrl(simulation: Simulation, url: string): UcpEndpoint {
  const port = Number(new URL(url).port || 443)
  const host = findHostWithAddress(simulation, getHostname(url))
  const servers = listServersBehindUcpPort(simulation, port, host)
  if (host !== undefined && servers === undefined)
    return { isBalanced: false, managers: findControllerOnHost(simulation, host) && [host] }
  const managers = servers
    ?.map(server => findHostWithAddress(simulation, server) ?? server)
    .filter(manager => findControllerOnHost(simulation, manager)?.healthy === true)
  return { isBalanced: true, managers }
}

/** Returns the CAs with which a client can verify the managers at a URL: undefined for one whose certificate lacks the name. */
function listCasAtUrl(simulation: Simulation, url: string): readonly (string | undefined)[] {
  const ucp = getSimulatedUcp(simulation)
  const { isBalanced, managers = [] } = resolveUcpUrl(simulation, url)
  const hasName = (manager: string): boolean =>
    listCertificateNames(simulation, manager).some(name => name.toLowerCase() === getHostname(url))
  return managers.map(manager =>
    ucp && (!isBalanced || hasName(manager)) ? getServedCa(ucp, manager).trim() : undefined,
  )
}

export function isUcpReachable(simulation: Simulation, url: string): boolean {
  return (resolveUcpUrl(simulation, url).managers ?? []).length > 0
}

/** True if `ca` verifies every manager that answers at the URL. That none answers is no certificate problem. */
export function isUcpTrusted(simulation: Simulation, url: string, ca: string): boolean {
  return listCasAtUrl(simulation, url).every(served => served === ca.trim())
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

/** False while no manager answers at the address where DTR checks logins, or `host` cannot get there. */
export function dtrCanReachUcp(simulation: Simulation, host?: string): boolean {
  const url = getSimulatedDtr(simulation)?.asks?.url
  if (url === undefined) return true
  const isBlocked = host !== undefined && getObstacle(simulation, host) !== undefined
  return isUcpReachable(simulation, url) && !(isBlocked && resolveUcpUrl(simulation, url).isBalanced)
}

/** Simulates the script that tries UCP's balanced name from a host. */
export function simulateRouteTest(simulation: Simulation, host: string, address: string): Exit {
  const url = `https://${address}`
  const obstacle = getObstacle(simulation, host)
  if (obstacle !== undefined) return exit(0, `${obstacle}\n`)
  if (resolveUcpUrl(simulation, url).managers === undefined) return exit(0, 'unreachable\n')
  const cas = listCasAtUrl(simulation, url)
  if (cas.length === 0) return exit(0, 'unhealthy\n')
  const ca = cas.find(served => served !== undefined)
  return exit(0, ca === undefined ? 'untrusted\n' : `open\n${ca}\n`)
}

/** Returns what a test has put between a host and UCP's balanced name, such as 'unresolved'. */
function getObstacle(simulation: Simulation, host: string): string | undefined {
  const obstacle = simulation.hosts[host]?.state['ucpNameObstacle']
  return typeof obstacle === 'string' ? obstacle : undefined
}

function getHostname(url: string): string {
  return stripIpv6Brackets(new URL(url).hostname)
}

function findHostWithAddress(simulation: Simulation, address: string): string | undefined {
  return Object.keys(simulation.hosts).find(host => getOsState(simulation, host).address === address)
}
