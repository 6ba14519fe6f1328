import type { Product } from '../product.ts'
import { removeLiveNodes } from './plays/depart.ts'
import { getClusterSpec } from './clusterSpec.ts'
import { emptyProduct } from '../idle.ts'

/** Removes nodes from the swarm. This is planned separately, so that it runs after the registry and load balancer stop using them. */
export const departure: Product = {
  ...emptyProduct,
  name: 'departure',
  wanted: topology => getClusterSpec(topology) !== undefined,
  plays: { converge: removeLiveNodes },
}
