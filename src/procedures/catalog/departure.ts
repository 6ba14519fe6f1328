import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { removeLiveNodes } from '../apply/swarm/depart.ts'

/** Removes nodes from the swarm. This is planned separately, so that it runs after the registry and load balancer stop using them. */
export const departure: Product = {
  ...emptyProduct,
  name: 'departure',
  wanted: topology => getClusterSpec(topology) !== undefined,
  planners: { converge: removeLiveNodes },
}
