import { diagnoseBalancers } from '../../diagnosis/balancer.ts'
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
    const { registry } = topology
    const former = registry
      ? listEarlierMembers(topology, registry, facts).filter(host => !registry.hosts.includes(host))
      : []
    if (former.length > 0) {
      const reason = `no member in the playbook runs the registry, and clients would be cut off from ${former.join(', ')}`
      return refuseRecovery('lb-loss', reason, ['registry', 'hosts'])
    }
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
        loadBalancer: ['install', 'configure', 'address', 'add'].map(kind => `loadBalancer.${kind}`),
      },
      lostHosts,
    ),
})
