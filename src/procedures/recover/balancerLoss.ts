import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { readBalancerServerStates } from '../../products/balancer/facts.ts'
import { listPools } from '../../products/balancer/pools.ts'
import { balancerStatus } from '../../products/balancer/status.ts'
import { listEarlierMembers } from '../../products/registry/newMembers.ts'
import { isRegistryRolloutUnfinished } from '../../products/registry/rollout.ts'
import { withoutLostHosts } from '../restore/remainingTopology.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './verdicts.ts'

export const balancerLoss: Recipe = defineRecoveryRecipe({
  name: 'lb-loss',
  title: 'The load balancer is lost',
  when: 'A balancer of the playbook does not run, has another configuration, or has a member out of its pools.',
  ladder: [
    'another balancer host is there: clients go to it by its address or by DNS; name the lost one with `--without`',
    'if the host is reachable: install missing packages, validate and load the configuration from the playbook, and enable every member',
    "if the load balancer is external: run the playbook's add command for each missing member",
    'its host is gone for good: put a new machine under its name and run this again',
  ],
  source: 'docker/docs ee/dtr/admin/configure/use-a-load-balancer.md',
  applies: ({ topology, facts, lost }) => {
    if (!topology.loadBalancer)
      return refuseRecovery('lb-loss', 'the playbook has no balancer', ['loadBalancer'])
    const { registry } = topology
    const former = registry
      ? listEarlierMembers(topology, registry, facts).filter(host => !registry.hosts.includes(host))
      : []
    if (former.length > 0) {
      const reason = `no member in the playbook runs the registry, and clients would be cut off from ${former.join(', ')}`
      return refuseRecovery('lb-loss', reason, ['registry', 'hosts'])
    }
    const remainingTopology = withoutLostHosts(topology, lost)
    const rows = balancerStatus(remainingTopology, facts)
    // Allow this recovery only if a load balancer is gone or lacks a server. An unhealthy server is not the load balancer's fault.
    if (rows.some(row => row.state === 'absent') || hasMissingOrDrainedBackends(remainingTopology, facts))
      return []
    const areAllKnown = rows.length > 0 && rows.every(row => row.state !== 'unknown')
    const reason = areAllKnown
      ? 'every load balancer is running and excludes only back ends that fail their health checks'
      : 'no load balancer reports its state'
    return refuseRecovery('lb-loss', reason, ['loadBalancer'])
  },
  parts: lostHosts =>
    reuseApplySteps(
      {
        os: [],
        loadBalancer: ['install', 'configure', 'address', 'add'].map(kind => `loadBalancer.${kind}`),
      },
      lostHosts,
    ),
})

/**
 * True if a server is missing from a load balancer, or is drained there.
 * Always false during an unfinished rolling restart of the registry, because that drains servers on purpose.
 */
function hasMissingOrDrainedBackends(topology: Topology, facts: Facts): boolean {
  const spec = topology.loadBalancer
  if (isRegistryRolloutUnfinished(topology, facts)) return false
  if (spec?.kind === 'external') return balancerStatus(topology, facts).some(row => row.state === 'degraded')
  const isConfiguredAndUndrained = (serverState: string | undefined): boolean =>
    serverState === 'up' || serverState === 'down'
  const balancers = readBalancerServerStates(spec, facts).filter(balancer => !!balancer)
  return listPools(topology).some(({ name, servers }) =>
    servers.some(({ host }) =>
      balancers.some(balancer => !isConfiguredAndUndrained(balancer.servers[name]?.[host])),
    ),
  )
}
