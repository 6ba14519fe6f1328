import type { Context, Product } from '../../compile/product.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { listHostsWithData, locateVolumes } from '../../diagnosis/volumes.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'

/** Leaves it to `apply`, which has the guards for that, to drain or upgrade a node that still has a service's data. */
export function withoutDrainOrUpgradeOfDataNodes(product: Product): Product {
  const converge = (context: Context) => {
    const hosts = listActiveNodesWithVolumeData(context)
    const steps = product.planners.converge({ ...context, topology: withoutDrains(context.topology, hosts) })
    const isKept = ({ kind, host }: Step): boolean => kind !== 'docker.upgrade' || !hosts.includes(host)
    return steps.every(isKept) ? steps : filterStepsKeepingDependencies(steps, isKept)
  }
  return { ...product, planners: { ...product.planners, converge } }
}

function listActiveNodesWithVolumeData({ topology, facts }: Context): readonly HostName[] {
  const hosts = locateVolumes(topology, facts).flatMap(location => {
    const isAssignedToOneHost = location.is === 'home' || location.is === 'stranded'
    if (isAssignedToOneHost) return location.host
    const isUnknownToSwarm = location.is === 'none'
    return isUnknownToSwarm ? listHostsWithData(topology, facts, location.volume) : []
  })
  return hosts.filter(host => isActiveNode(facts, host))
}

/** Drops the settings of these hosts if they drain them. Dropping a step is not enough, since a join sets the availability too. */
function withoutDrains(topology: Topology, hosts: readonly HostName[]): Topology {
  const { swarm } = topology
  if (!swarm?.nodes) return topology
  const nodes = Object.entries(swarm.nodes).filter(
    ([host, { availability }]) => availability !== 'drain' || !hosts.includes(host),
  )
  return { ...topology, swarm: { ...swarm, nodes: Object.fromEntries(nodes) } }
}
