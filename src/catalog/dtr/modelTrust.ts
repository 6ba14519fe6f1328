import type { Estate } from '../../twin/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import { getServedCa, findControllerOnHost, getSimulatedUcp } from '../ucp/estate.ts'
import { type TwinDtr, twinDtr } from './state.ts'

/** Returns the CA that the simulated UCP serves at a URL. A URL of no known host gets the CA from the installation. */
export function ucpCaAtUrl(estate: Estate, url: string): string {
  const ucp = getSimulatedUcp(estate)
  return ucp ? getServedCa(ucp, findHostByUrl(estate, url) ?? '') : ''
}

/** Extracts the UCP URL and CA from the flags of DTR's installer. DTR stores both to verify logins. */
export function ucpEndpointFromFlags(flag: (name: string) => string): Pick<TwinDtr, 'asks'> {
  const ca = flag('--ucp-ca')
  return ca === '' ? {} : { asks: { url: flag('--ucp-url'), ca } }
}

/** True if DTR trusts the certificate of the UCP manager that authenticates its users. */
export function trustsUcp(estate: Estate): boolean {
  const ucpEndpoint = twinDtr(estate)?.asks
  const manager = ucpEndpoint && findHostByUrl(estate, ucpEndpoint.url)
  // If the UCP manager is down, its certificate is not the problem; `reachesUcp` covers that case.
  if (!ucpEndpoint || manager === undefined || !findControllerOnHost(estate, manager)) return true
  return ucpEndpoint.ca.trim() === ucpCaAtUrl(estate, ucpEndpoint.url).trim()
}

/** False while the UCP manager that authenticates DTR's users is down. */
export function reachesUcp(estate: Estate): boolean {
  const ucpEndpoint = twinDtr(estate)?.asks
  const manager = ucpEndpoint && findHostByUrl(estate, ucpEndpoint.url)
  return manager === undefined || findControllerOnHost(estate, manager) !== undefined
}

function findHostByUrl(estate: Estate, url: string): string | undefined {
  const address = new URL(url).hostname.replace(/^\[|\]$/g, '')
  return Object.keys(estate.hosts).find(host => getOsState(estate, host).address === address)
}
