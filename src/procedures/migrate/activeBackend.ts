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
): 'DTR' | 'the open registry' | 'both' | undefined {
  const { loadBalancer } = topology
  if (!loadBalancer?.dtr) return undefined
  const moved = withDtrFrontendServers(topology, mapRegistryHostsToEndpoints(registryTopology, spec))
  const usesRegistry = new Set<boolean | undefined>()
  if (loadBalancer.kind === 'external') {
    const members = lookUpAnswer(externalMembersQuery(loadBalancer, 'dtr'), facts)
    usesRegistry.add(members === undefined ? undefined : spec.hosts.some(host => members?.[host] === true))
  } else
    for (const host of loadBalancer.hosts) {
      const { runtime } = balancerPrograms[loadBalancer.kind]
      if (runtime) {
        const state = lookUpAnswer(factQuery(runtime.fact, host), facts)
        usesRegistry.add(state === undefined ? undefined : state?.servers[MIGRATED_POOL] !== undefined)
      } else {
        const loaded = lookUpAnswer(balancerQuery(loadBalancer.kind, host), facts)
        usesRegistry.add(
          loaded === undefined
            ? undefined
            : loaded?.description === renderBalancerConfig(moved, loadBalancer).description,
        )
      }
    }
  if (usesRegistry.has(undefined)) return undefined
  return usesRegistry.size === 2 ? 'both' : usesRegistry.has(true) ? 'the open registry' : 'DTR'
}

/** Reports an error unless clients currently use the registry that the migration copies from. */
export function checkActiveBackend(
  way: 'copy' | 'cutover' | 'back',
  topology: Topology,
  registryTopology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly Finding[] {
  const active = findActiveBackend(topology, registryTopology, spec, facts)
  const expectedBackend = way === 'back' ? 'the open registry' : 'DTR'
  if (active === expectedBackend) return []
  const found = { code: 'RB1062', severity: 'error', path: ['loadBalancer', 'dtr'] } as const
  return [
    {
      ...found,
      message:
        active === undefined
          ? "runbook cannot tell which registry the load balancers send DTR's clients to"
          : `DTR's clients are led to ${active === 'both' ? 'DTR by one balancer, and to the open registry by another' : active}`,
      help:
        active === undefined
          ? 'check that the load balancers are running: `runbook status`'
          : active === 'both'
            ? '`runbook resume` finishes the interrupted switch'
            : way === 'back'
              ? 'clients already use DTR, so --back is not needed'
              : 'there is nothing left to move; `--back` takes them to DTR again, with what was pushed since',
    },
  ]
}
