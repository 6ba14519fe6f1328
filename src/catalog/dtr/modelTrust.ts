import type { Simulation } from '../../twin/simulation.ts'
import { getOsState } from '../os/bareHost.ts'
import { getServedCa, findControllerOnHost, getSimulatedUcp } from '../ucp/simulatedState.ts'
import { type SimulatedDtr, getSimulatedDtr } from './simulatedState.ts'

/** Returns the CA certificate that the simulated UCP serves at a URL. For an unknown host, returns UCP's original CA. */
export function ucpCaAtUrl(simulation: Simulation, url: string): string {
  const ucp = getSimulatedUcp(simulation)
  return ucp ? getServedCa(ucp, findHostByUrl(simulation, url) ?? '') : ''
}

/** Extracts the UCP URL and CA from the flags of DTR's installer. DTR stores both to verify logins. */
export function ucpEndpointFromFlags(flag: (name: string) => string): Pick<SimulatedDtr, 'asks'> {
  const ca = flag('--ucp-ca')
  return ca === '' ? {} : { asks: { url: flag('--ucp-url'), ca } }
}

/** True if DTR trusts the certificate of the UCP manager that authenticates its users. */
export function dtrTrustsUcpCertificate(simulation: Simulation): boolean {
  const ucpEndpoint = getSimulatedDtr(simulation)?.asks
  const manager = ucpEndpoint && findHostByUrl(simulation, ucpEndpoint.url)
  // A UCP manager that is down is not a certificate problem, so return true. `dtrCanReachUcp` covers that case.
  if (!ucpEndpoint || manager === undefined || !findControllerOnHost(simulation, manager)) return true
  return ucpEndpoint.ca.trim() === ucpCaAtUrl(simulation, ucpEndpoint.url).trim()
}

/** False while the UCP manager that authenticates DTR's users is down. */
export function dtrCanReachUcp(simulation: Simulation): boolean {
  const ucpEndpoint = getSimulatedDtr(simulation)?.asks
  const manager = ucpEndpoint && findHostByUrl(simulation, ucpEndpoint.url)
  return manager === undefined || findControllerOnHost(simulation, manager) !== undefined
}

function findHostByUrl(simulation: Simulation, url: string): string | undefined {
  const address = new URL(url).hostname.replace(/^\[|\]$/g, '')
  return Object.keys(simulation.hosts).find(host => getOsState(simulation, host).address === address)
}
