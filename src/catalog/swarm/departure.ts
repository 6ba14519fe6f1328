import type { Product } from '../product.ts'
import { removeLiveNodes } from './plays/depart.ts'
import { getClusterSpec } from './clusterSpec.ts'
import { emptyProduct } from '../idle.ts'

/** Removes nodes from the swarm. A separate product, so that it runs after the registry and load balancer have stopped using them. */
export const departure: Product = {
  ...emptyProduct,
  name: 'departure',
  wanted: topology => getClusterSpec(topology) !== undefined,
  plays: { converge: removeLiveNodes },
}
