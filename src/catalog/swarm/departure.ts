import type { Product } from '../product.ts'
import { removeLiveNodes } from './plays/depart.ts'
import { getClusterSpec } from './clusterSpec.ts'

/**
 * Removes nodes from the swarm.
 * Defined separately so that its steps run last, after the registry and the load balancer have stopped using the nodes.
 */
export const departure: Product = {
  name: 'departure',
  wanted: topology => getClusterSpec(topology) !== undefined,
  facts: [],
  asks: () => [],
  plays: { converge: removeLiveNodes },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: () => [],
  findings: () => [],
  pages: [],
  // The step kinds for node removal are documented in ucp/kinds.ts and swarm/kinds.ts.
  kinds: [],
  model: () => undefined,
}
