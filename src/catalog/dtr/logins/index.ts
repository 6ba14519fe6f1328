import { downgradeAcceptedFindings } from '../../accept.ts'
import { emptyProduct } from '../../idle.ts'
import type { Product } from '../../product.ts'
import { dtrFindingPages } from '../pages.ts'
import { planBalancedLogins } from '../plays/balanceLogins.ts'
import { asDtrTopology } from '../queries.ts'
import { checkLoginWeakPoint, listWeakPointQueries } from './weakPoint.ts'

/** Points DTR's logins at UCP's balanced name. This is planned apart from DTR, because the balancer is set up after DTR. */
export const dtrLogins: Product = {
  ...emptyProduct,
  name: 'dtrLogins',
  wanted: topology => asDtrTopology(topology) !== undefined,
  listPlanningQueries(topology) {
    const dtrTopology = asDtrTopology(topology)
    return dtrTopology ? listWeakPointQueries(dtrTopology) : []
  },
  plays: { converge: planBalancedLogins },
  findings(topology, facts) {
    const dtrTopology = asDtrTopology(topology)
    const findings = dtrTopology ? checkLoginWeakPoint(dtrTopology, facts) : []
    return downgradeAcceptedFindings(topology, dtrFindingPages, findings)
  },
}
