// Lets a full restore skip unreachable hosts that it does not need. A later repair sets them up.
import { type Product, withPlanner } from '../../compile/product.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { type Facts, isBeforeFirstQuery } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getEffects } from '../../products/stepEffects.ts'

export function listSilentHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const answering = new Set([...facts.keys()].map(key => parseFactKey(key).host))
  return usedHosts(topology).filter(host => !answering.has(host))
}

/**
 * Makes the storage and registry plugins skip unreachable registry hosts.
 * That loses no data, because all hosts share one storage.
 */
export function withoutSilentRegistryHosts(product: Product): Product {
  if (product.name !== 'storage' && product.name !== 'registry') return product
  return withPlanner(product, context => {
    const { topology, facts } = context
    const { registry } = topology
    const hosts = registry?.hosts.filter(host => !listSilentHosts(topology, facts).includes(host)) ?? []
    const isSomeSilent = registry && hosts.length > 0 && hosts.length < registry.hosts.length
    return product.planners.converge(
      isSomeSilent ? { ...context, topology: { ...topology, registry: { ...registry, hosts } } } : context,
    )
  })
}

/**
 * Removes the steps that join unreachable workers, because the restore of volumes and stacks would have to wait for those steps.
 */
export function withoutJoinsOfSilentWorkers(product: Product): Product {
  return withPlanner(product, context => {
    const { topology, facts } = context
    const steps = product.planners.converge(context)
    const isWorkersJoin = (step: Step): boolean =>
      getEffects(step).joins === 'worker' && topology.roles['worker']?.includes(step.host) === true
    if (isBeforeFirstQuery(facts) || !steps.some(isWorkersJoin)) return steps
    const silent = listSilentHosts(topology, facts)
    return filterStepsKeepingDependencies(steps, step => !isWorkersJoin(step) || !silent.includes(step.host))
  })
}
