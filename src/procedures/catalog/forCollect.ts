import { isRefusal } from '../../compile/accept.ts'
import { disableProduct } from '../../compile/idle.ts'
import type { Context, Product } from '../../compile/product.ts'
import {
  hasPlaybookRegistryQuery,
  listFormerRegistryQueries,
  listStorageMarkerFileQueries,
  reportHostsBlockingGarbageCollection,
} from '../../products/registry/formerMembers.ts'
import {
  checkUntaggedDeletion,
  listGarbageQueries,
  listUntaggedQueries,
  reportGarbage,
  reportKeptManifests,
} from '../../products/registry/garbage.ts'
import { planGarbageCollection } from '../apply/registry/collect.ts'
import { warnOfInterruptions } from '../apply/registry/findings.ts'
import { products } from './products.ts'

/**
 * The plugins for garbage collection (`runbook collect`). The load balancer plugin is kept, to re-enable any drained hosts.
 * @param untagged true to delete untagged manifests too
 */
export const listCollectProducts = (untagged = false): readonly Product[] =>
  products.map(product => adaptToCollection(product, untagged))

function adaptToCollection(product: Product, untagged: boolean): Product {
  if (product.name === 'registry')
    return {
      ...product,
      listPlanningQueries: topology => [
        ...product.listPlanningQueries(topology),
        ...listStorageMarkerFileQueries(topology),
        ...listGarbageQueries(topology, untagged),
        ...(topology.registry?.hosts ?? []).map(host => hasPlaybookRegistryQuery(topology, host)),
      ],
      listFindingQueries: (topology, facts) => [
        ...listFormerRegistryQueries(topology, facts),
        ...(untagged ? [] : listUntaggedQueries(topology, facts)),
      ],
      planners: { converge: context => planGarbageCollection(context, untagged) },
      findings: (topology, facts) => [
        ...reportHostsBlockingGarbageCollection(topology, facts),
        ...reportGarbage(topology, facts, untagged),
        ...(untagged ? checkUntaggedDeletion(topology, facts) : reportKeptManifests(topology, facts)),
        ...warnOfInterruptions(topology, facts),
      ],
    }
  if (product.name !== 'loadBalancer') return disableProduct(product)
  // If `runbook apply` would refuse to change the load balancers, skip their steps, so that garbage collection can still run.
  const isRefused = ({ topology, facts }: Context): boolean =>
    product.findings(topology, facts).some(finding => isRefusal(topology, finding))
  return {
    ...product,
    planners: { converge: context => (isRefused(context) ? [] : product.planners.converge(context)) },
    findings: () => [],
  }
}
