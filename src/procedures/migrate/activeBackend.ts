import type { Finding } from '../../findings/finding.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { balancerQuery, externalMembersQuery } from '../../products/balancer/facts.ts'
import { MIGRATED_POOL } from '../../products/balancer/pools.ts'
import { balancerPrograms } from '../../products/balancer/programs.ts'
import { renderBalancerConfig } from '../../products/balancer/renderConfig.ts'
import { mapRegistryHostsToEndpoints } from './registries.ts'

/**
 * Returns a copy of the playbook in which the load balancer sends DTR's clients to `replacementServers`.
 * Without that argument, the clients are sent to DTR itself.
 */
export function withDtrFrontendServers(
  topology: Topology,
  replacementServers?: { readonly [name: string]: string },
): Topology {
  const { loadBalancer } = topology
  if (!loadBalancer?.dtr) return topology
  const { servedBy: _, ...dtrFrontend } = loadBalancer.dtr
  return {
    ...topology,
    loadBalancer: {
      ...loadBalancer,
      dtr: { ...dtrFrontend, ...(replacementServers && { servedBy: replacementServers }) },
    },
  }
}

/** Returns the registry to which the load balancers send DTR's clients: 'both' if the load balancers disagree, undefined if unknown. */
function findActiveBackend(
  topology: Topology,
  registryTopology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): 'DTR' | 'the open-source registry' | 'both' | undefined {
  const { loadBalancer } = topology
  if (!loadBalancer?.dtr) return undefined
  if (loadBalancer.kind === 'external') {
    const members = lookUpAnswer(externalMembersQuery(loadBalancer, 'dtr'), facts)
    if (members === undefined) return undefined
    return spec.hosts.some(host => members?.[host] === true) ? 'the open-source registry' : 'DTR'
  }
  const afterCutover = withDtrFrontendServers(topology, mapRegistryHostsToEndpoints(registryTopology, spec))
  const { runtime } = balancerPrograms[loadBalancer.kind]
  const usesOpenRegistry = loadBalancer.hosts.map(host => {
    if (runtime) {
      const state = lookUpAnswer(factQuery(runtime.fact, host), facts)
      return state === undefined ? undefined : state?.servers[MIGRATED_POOL] !== undefined
    }
    const loaded = lookUpAnswer(balancerQuery(loadBalancer.kind, host), facts)
    if (loaded === undefined) return undefined
    return loaded?.description === renderBalancerConfig(afterCutover, loadBalancer).description
  })
  if (usesOpenRegistry.includes(undefined)) return undefined
  if (!usesOpenRegistry.includes(true)) return 'DTR'
  return usesOpenRegistry.includes(false) ? 'both' : 'the open-source registry'
}

/**
 * Reports an error unless the load balancers send clients to the migration's source: DTR, or the open-source registry when
 * migrating back.
 */
export function checkActiveBackend(
  way: 'copy' | 'cutover' | 'back',
  topology: Topology,
  registryTopology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly Finding[] {
  const active = findActiveBackend(topology, registryTopology, spec, facts)
  const expectedBackend = way === 'back' ? 'the open-source registry' : 'DTR'
  if (active === expectedBackend) return []
  const finding = { code: 'RB1062', severity: 'error', path: ['loadBalancer', 'dtr'] } as const
  if (active === undefined) {
    const message = "runbook cannot tell which registry the load balancers send DTR's clients to"
    return [{ ...finding, message, help: 'check that the load balancers are running: `runbook status`' }]
  }
  if (active === 'both') {
    const message =
      "one load balancer sends DTR's clients to DTR, and another sends them to the open-source registry"
    return [{ ...finding, message, help: '`runbook resume` finishes the interrupted switch' }]
  }
  const help =
    way === 'back'
      ? 'clients already use DTR, so `migrate back` is not needed'
      : 'all clients were already moved; `migrate back` returns the clients to DTR, with the images pushed since'
  return [{ ...finding, message: `DTR's clients are sent to ${active}`, help }]
}
