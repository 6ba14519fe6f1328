import { disableProduct } from '../../compile/idle.ts'
import { drillFaultsFact } from '../faults/facts.ts'
import { drillKindDocs } from '../faults/kinds.ts'
import { copyHostFact, cutOffFact } from '../../products/copy/facts.ts'
import { copyKindDocs } from '../../products/copy/kinds.ts'

/** The plugin for failure drills: fault injection and test clients. It adds no steps to a normal plan. */
export const drillProduct = disableProduct({
  name: 'drill',
  facts: [drillFaultsFact, copyHostFact, cutOffFact],
  kinds: [...drillKindDocs, ...copyKindDocs],
})
