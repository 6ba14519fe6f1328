import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { planBalancedLogins } from '../apply/dtr/balanceLogins.ts'
import { checkLoginWeakPoint, listWeakPointQueries } from '../apply/dtr/weakPoint.ts'

/**
 * The plugin that makes DTR verify its logins through UCP's load balancer address.
 * It is separate from the DTR plugin, because the load balancer is set up after DTR.
 */
export const dtrLogins: Product = {
  ...emptyProduct,
  name: 'dtrLogins',
  wanted: topology => asDtrTopology(topology) !== undefined,
  listPlanningQueries(topology) {
    const dtrTopology = asDtrTopology(topology)
    return dtrTopology ? listWeakPointQueries(dtrTopology) : []
  },
  planners: { converge: planBalancedLogins },
  findings(topology, facts) {
    const dtrTopology = asDtrTopology(topology)
    return dtrTopology ? checkLoginWeakPoint(dtrTopology, facts) : []
  },
}
