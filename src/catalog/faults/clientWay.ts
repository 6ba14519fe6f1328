import type { Estate } from '../../twin/estate.ts'
import { reached } from '../loadBalancer/address/state.ts'
import { serversOf, serverState } from '../loadBalancer/model.ts'
import { checksAreBroken, peekBalancer } from '../loadBalancer/state.ts'
import { osOf } from '../os/bareHost.ts'

/** A try goes on for so long before a client gives up, and takes so long when all is well. */
export const GIVES_UP_MS = 3_000
export const TAKES_MS = 200

/**
 * The member that a client of the twin gets: one that a balancer has up in this pool, or where there is no balancer the first.
 * @param well hosts whose members answer, in the order in which they are taken
 */
export function memberReached(estate: Estate, pool: string, well: readonly string[]): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => peekBalancer(estate, host) !== undefined)
  if (balancers.length === 0) return well[0]
  for (const lb of reached(estate, balancers)) {
    const found = peekBalancer(estate, lb)
    if (!found || estate.hosts[lb]?.up !== true || osOf(estate, lb).services[found.kind]?.active !== true)
      continue
    if (checksAreBroken(estate, lb)) continue
    const isUp = (host: string): boolean =>
      found.kind !== 'haproxy' ||
      (serversOf(found.config)[pool] ?? []).some(
        one => one.host === host && serverState(estate, lb, pool, one) === 'UP',
      )
    const host = well.find(isUp)
    if (host !== undefined) return host
  }
  return undefined
}
