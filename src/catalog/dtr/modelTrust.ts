import type { Estate } from '../../twin/estate.ts'
import { osOf } from '../os/bareHost.ts'
import { authorityOn, controllerOn, twinUcp } from '../ucp/estate.ts'
import { type TwinDtr, twinDtr } from './state.ts'

/** The authority of the UCP at a URL, as its `GET /ca` has it. An address of none of the managers is a balancer's: as UCP was installed. */
export function authorityAt(estate: Estate, url: string): string {
  const ucp = twinUcp(estate)
  return ucp ? authorityOn(ucp, managerAt(estate, url) ?? '') : ''
}

/** What a bootstrapper was told of UCP, which the registry keeps. */
export function askingOf(flag: (name: string) => string): Pick<TwinDtr, 'asks'> {
  const ca = flag('--ucp-ca')
  return ca === '' ? {} : { asks: { url: flag('--ucp-url'), ca } }
}

/** The registry can ask UCP who a user is: the manager it asks serves a certificate of the authority it trusts. */
export function trustsUcp(estate: Estate): boolean {
  const asks = twinDtr(estate)?.asks
  const host = asks && managerAt(estate, asks.url)
  // A manager that does not answer is a matter of `reachesUcp`.
  if (!asks || host === undefined || !controllerOn(estate, host)) return true
  return asks.ca.trim() === authorityAt(estate, asks.url).trim()
}

/** False while the one manager that the registry checks logins with does not answer. */
export function reachesUcp(estate: Estate): boolean {
  const asks = twinDtr(estate)?.asks
  const host = asks && managerAt(estate, asks.url)
  return host === undefined || controllerOn(estate, host) !== undefined
}

function managerAt(estate: Estate, url: string): string | undefined {
  const name = new URL(url).hostname.replace(/^\[|\]$/g, '')
  return Object.keys(estate.hosts).find(host => osOf(estate, host).address === name)
}
