import type { Product } from '../product.ts'
import { cgroupsFact } from './cgroups.ts'
import { osFacts } from './facts.ts'
import { firewallFact } from './firewall/fact.ts'
import { listenerFact, listenerModel } from './listener.ts'
import { listOsPreflightQueries, checkOperatingSystems, osFindingPages } from './preflight.ts'
import { packagingFact } from './packaging.ts'
import { osModel } from './model.ts'
import { emptyProduct } from '../idle.ts'

/** Operating system facts that all products use: machine, files, services and packages. Plans no steps. */
export const os: Product = {
  ...emptyProduct,
  name: 'os',
  wanted: () => true,
  facts: [...osFacts, listenerFact, cgroupsFact, packagingFact, firewallFact],
  listPlanningQueries: listOsPreflightQueries,
  findings: checkOperatingSystems,
  pages: osFindingPages,
  model: (...call) => listenerModel(...call) ?? osModel(...call),
}
