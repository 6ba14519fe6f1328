import type { Context, Product } from '../../compile/product.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { listHostsWithData, locateVolumes } from '../../diagnosis/volumes.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import type { Step } from '../../plan/step.ts'

/** Leaves it to `apply`, which has the guards for that, to drain or upgrade a node that still has a service's data. */
export function spareNodesWithData(product: Product): Product {
  const converge = (context: Context) => dropDrainsOfData(context, product.plays.converge(context))
  return { ...product, plays: { ...product.plays, converge } }
}

function dropDrainsOfData({ topology, facts }: Context, steps: readonly Step[]): readonly Step[] {
  const hosts = locateVolumes(topology, facts).flatMap(located => {
    if (located.is === 'none') return listHostsWithData(topology, facts, located.volume)
    return 'copy' in located ? located.host : []
  })
  const drainsData = ({ kind, risk, host }: Step): boolean =>
    (kind === 'docker.upgrade' || (kind === 'swarm.node' && risk === 'interrupts')) &&
    hosts.includes(host) &&
    isActiveNode(facts, host)
  return steps.some(drainsData) ? filterStepsKeepingDependencies(steps, step => !drainsData(step)) : steps
}
