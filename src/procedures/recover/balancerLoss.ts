import { diagnoseBalancers } from '../../diagnosis/balancer.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listServersLeftInCharge } from '../../products/balancer/facts.ts'
import { listPools } from '../../products/balancer/pools.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { listEarlierMembers } from '../../products/registry/newMembers.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'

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
    const state = diagnoseBalancers({ topology, facts, lost })
    if (state === 'unused') return refuseRecovery('lb-loss', 'the playbook has no balancer', ['loadBalancer'])
    const cutOff = findWhyClientsWouldBeCutOff(topology, facts)
    if (cutOff !== undefined) return refuseRecovery('lb-loss', cutOff, ['loadBalancer'])
    if (state === 'broken') return []
    const reason =
      state === 'working'
        ? 'every load balancer is running and excludes only back ends that fail their health checks'
        : 'no load balancer reports its state'
    return refuseRecovery('lb-loss', reason, ['loadBalancer'])
  },
  parts: lostHosts =>
    reuseApplySteps(
      {
        os: [],
        loadBalancer: [
          'loadBalancer.install',
          'loadBalancer.configure',
          'loadBalancer.address',
          'loadBalancer.add',
        ],
      },
      lostHosts,
    ).map(part => ({
      ...part,
      listQueries: topology => [...(part.listQueries?.(topology) ?? []), ...listMemberQueries(topology)],
    })),
})

function listMemberQueries({ registry }: Topology) {
  return registry?.hosts.map(host => registryMemberQuery(registry, host)) ?? []
}

/** The recipe loads the playbook's servers. After an edit that no `apply` has carried out, none of them may serve. */
function findWhyClientsWouldBeCutOff(topology: Topology, facts: Facts): string | undefined {
  const { registry } = topology
  const former = new Set([
    ...(registry
      ? listEarlierMembers(topology, registry, facts).filter(host => !registry.hosts.includes(host))
      : []),
    ...listPools(topology).flatMap(pool => listServersLeftInCharge(topology, facts, pool)),
  ])
  if (former.size > 0)
    return `no member in the playbook serves clients, and they would be cut off from ${[...former].join(', ')}`
  const members = listMemberQueries(topology).flatMap(query => lookUpAnswer(query, facts) ?? [])
  return registry && members.some(({ loaded }) => loaded) && members.every(({ code }) => code === 0)
    ? `no member answers on port ${registry.port}, to which the balancers would send clients`
    : undefined
}
