import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { StatusRow } from '../../product.ts'
import { listCutOffBalancers } from './delivery.ts'
import { askHoldsAddress } from './facts.ts'
import type { SharedAddressSpec } from './plan.ts'

/** Reports which balancer holds the shared address. Exactly one should. */
export function sharedAddressStatus(spec: SharedAddressSpec, facts: Facts): StatusRow {
  const { address, hosts } = spec
  const item = `load balancer: ${address.ip}`
  const answers = hosts.map(host => ({
    host,
    holds: lookUpAnswer(askHoldsAddress(address, host), facts)?.holds,
  }))
  const holders = answers.filter(({ holds }) => holds).map(({ host }) => host)
  const unknownHosts = answers.filter(({ holds }) => holds === undefined).map(({ host }) => host)
  if (holders.length > 1)
    return {
      item,
      state: 'degraded',
      detail: `${holders.join(' and ')} have it at once: they do not hear each other (VRRP, IP protocol 112)`,
    }
  const [host] = holders
  const cutOff = listCutOffBalancers(spec, facts)
  if (host !== undefined && cutOff.length > 0)
    return {
      item,
      host,
      state: 'degraded',
      detail: `${host} has it, but it cannot be reached from ${cutOff.join(', ')}`,
    }
  if (host !== undefined) return { item, host, state: 'ok', detail: `${host} has it` }
  if (unknownHosts.length > 0)
    return {
      item,
      state: 'unknown',
      detail: `could not ask ${unknownHosts.join(', ')}, and nobody else has it`,
    }
  return { item, state: 'degraded', detail: 'no balancer has it' }
}
