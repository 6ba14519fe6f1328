import type { StatusRow } from '../../compile/product.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildRowsForSharedIpRemovedFromPlaybook, sharedAddressStatus } from './addressStatus.ts'
import { hasSharedAddress } from './addressSteps.ts'
import { balancerQuery, externalMembersQuery, readServerStates } from './facts.ts'
import { isMainPool, listPools } from './pools.ts'
import { balancerPrograms } from './programs.ts'

export function balancerStatus(topology: Topology, facts: Facts): readonly StatusRow[] {
  const spec = topology.loadBalancer
  if (!spec) return []
  const allPools = listPools(topology)
  if (spec.kind === 'external') {
    return allPools.filter(isMainPool).map(pool => {
      const row = { item: `load balancer: ${pool.product}`, host: spec.host }
      const members = lookUpAnswer(externalMembersQuery(spec, pool.product), facts)
      if (!members) return { ...row, state: 'unknown', detail: "the playbook's 'list' command failed" }
      const missing = pool.servers.filter(server => !members[server.host]).map(server => server.host)
      return missing.length === 0
        ? { ...row, state: 'ok', detail: `${pool.servers.length} members` }
        : { ...row, state: 'degraded', detail: `missing: ${missing.join(', ')}` }
    })
  }
  const address = hasSharedAddress(spec)
    ? [sharedAddressStatus(spec, facts)]
    : buildRowsForSharedIpRemovedFromPlaybook(spec, facts)
  const rows = spec.hosts.flatMap((host): readonly StatusRow[] => {
    const loadedConfig = lookUpAnswer(balancerQuery(spec.kind, host), facts)
    const row = { item: `load balancer: ${spec.kind}`, host }
    if (loadedConfig === undefined) return [{ ...row, state: 'unknown', detail: 'could not tell' }]
    if (loadedConfig === null)
      return [{ ...row, state: 'absent', detail: 'not configured by runbook, or not running' }]
    const { runtime } = balancerPrograms[spec.kind]
    if (!runtime) return [{ ...row, state: 'ok', detail: loadedConfig.description }]
    const servers = readServerStates(runtime, host, facts)
    return allPools.map(pool => {
      const states = pool.servers.map(server => ({
        name: server.host,
        state: servers?.[pool.name]?.[server.host] ?? 'missing',
      }))
      const notUp = states.filter(({ state }) => state !== 'up')
      const item = `load balancer: ${pool.name}`
      const up = `${states.length - notUp.length} of ${states.length} up`
      if (notUp.length === 0) return { item, host, state: 'ok', detail: up }
      const details = notUp.map(({ name, state }) => `${name} ${state}`).join(', ')
      return { item, host, state: 'degraded', detail: `${up}; ${details}` }
    })
  })
  return [...address, ...rows]
}
