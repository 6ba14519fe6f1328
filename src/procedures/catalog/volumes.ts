import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { volumesModel } from '../../models/volumes.ts'
import { copiesFact, heldFact, straysFact, usesFact } from '../../products/volumes/facts.ts'
import { volumeStepKinds } from '../../products/volumes/kinds.ts'
import { checkVolumeDecisions } from '../../products/volumes/rules.ts'
import { convergeVolumes, listVolumeQueries } from '../apply/volumes/converge.ts'
import { foreseeVolumes } from '../apply/volumes/placement.ts'
import { listVolumeHoldings, listVolumeProblems } from '../status/volumes.ts'

/** The data that the stacks' services keep in named volumes. */
export const volumes: Product = {
  ...emptyProduct,
  name: 'volumes',
  wanted: topology => topology.stacks !== undefined,
  facts: [copiesFact, usesFact, straysFact, heldFact],
  listPlanningQueries: listVolumeQueries,
  plays: { converge: convergeVolumes },
  holds: listVolumeHoldings,
  listProblems: listVolumeProblems,
  rules: checkVolumeDecisions,
  findings: (topology, facts) => foreseeVolumes(topology, facts).flatMap(({ finding }) => finding ?? []),
  kinds: volumeStepKinds,
  model: volumesModel,
}
