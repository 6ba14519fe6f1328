import type { StatusRow } from '../../compile/product.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { listBalancersCutOffFromSharedIp } from './addressDelivery.ts'
import { holdsAddressQuery, keepalivedQuery } from './addressFacts.ts'
import type { ManagedSpec, SharedAddressSpec } from './pools.ts'

export function sharedAddressStatus(spec: SharedAddressSpec, facts: Facts): StatusRow {
  const { address, hosts } = spec
  const item = `load balancer: ${address.ip}`
  const holdsAddress = (host: HostName) => lookUpAnswer(holdsAddressQuery(address, host), facts)?.holds
  const holders = hosts.filter(holdsAddress)
  const unknownHosts = hosts.filter(host => holdsAddress(host) === undefined)
  if (holders.length > 1) {
    const detail = `${holders.join(' and ')} have the address at the same time: VRRP (IP protocol 112) is blocked between them`
    return { item, state: 'degraded', detail }
  }
  const [host] = holders
  const cutOff = listBalancersCutOffFromSharedIp(spec, facts)
  if (host !== undefined && cutOff.length > 0) {
    const detail = `${host} has the address, but it is unreachable from ${cutOff.join(', ')}`
    return { item, host, state: 'degraded', detail }
  }
  if (host !== undefined) return { item, host, state: 'ok', detail: `${host} has the address` }
  if (unknownHosts.length > 0) {
    const detail = `could not query ${unknownHosts.join(', ')}, and no other host has the address`
    return { item, state: 'unknown', detail }
  }
  return { item, state: 'degraded', detail: 'no load balancer has the address' }
}

/**
 * Returns a row for `runbook status` if the shared IP address was removed from the playbook, but is still configured on the load
 * balancers. Clients may still be using that address.
 */
export function buildRowsForSharedIpRemovedFromPlaybook(
  { hosts }: ManagedSpec,
  facts: Facts,
): readonly StatusRow[] {
  const keepalivedSetups = hosts.flatMap(host => {
    const { ours: isSetUpByRunbook, holds: hasIpNow, ip } = lookUpAnswer(keepalivedQuery(host), facts) ?? {}
    return isSetUpByRunbook ? { host, ip, hasIpNow } : []
  })
  const holder = keepalivedSetups.find(({ hasIpNow }) => hasIpNow)
  const { ip } = holder ?? keepalivedSetups[0] ?? {}
  if (ip === undefined) return []
  const detail = `${holder?.host ?? 'no load balancer'} has the address, which is no longer in the playbook; apply --prune removes it`
  return [{ item: `load balancer: ${ip}`, state: holder ? 'ok' : 'degraded', detail }]
}
