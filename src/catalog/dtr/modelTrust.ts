import type { Estate } from '../../twin/estate.ts'
import { getOsState } from '../os/bareHost.ts'
import { getServedCa, findControllerOnHost, getSimulatedUcp } from '../ucp/estate.ts'
import { type TwinDtr, twinDtr } from './state.ts'

/** Returns the CA that UCP serves at a URL. An unknown address counts as a load balancer with the original CA. */
export function ucpCaAtUrl(estate: Estate, url: string): string {
  const ucp = getSimulatedUcp(estate)
  return ucp ? getServedCa(ucp, findHostByUrl(estate, url) ?? '') : ''
}

/** Extracts the UCP URL and CA from the installer's flags; DTR stores both for logins. */
export function ucpEndpointFromFlags(flag: (name: string) => string): Pick<TwinDtr, 'asks'> {
  const ca = flag('--ucp-ca')
  return ca === '' ? {} : { asks: { url: flag('--ucp-url'), ca } }
}

/** True if DTR trusts the certificate of the UCP manager that authenticates its users. */
export function trustsUcp(estate: Estate): boolean {
  const endpoint = twinDtr(estate)?.asks
  const host = endpoint && findHostByUrl(estate, endpoint.url)
  // This function checks only trust. Whether the manager is reachable is checked by `reachesUcp`.
  if (!endpoint || host === undefined || !findControllerOnHost(estate, host)) return true
  return endpoint.ca.trim() === ucpCaAtUrl(estate, endpoint.url).trim()
}

/** False while the UCP manager that authenticates DTR's users is down. */
export function reachesUcp(estate: Estate): boolean {
  const endpoint = twinDtr(estate)?.asks
  const host = endpoint && findHostByUrl(estate, endpoint.url)
  return host === undefined || findControllerOnHost(estate, host) !== undefined
}

function findHostByUrl(estate: Estate, url: string): string | undefined {
  const name = new URL(url).hostname.replace(/^\[|\]$/g, '')
  return Object.keys(estate.hosts).find(host => getOsState(estate, host).address === name)
}
