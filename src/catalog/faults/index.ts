import { disableProduct } from '../idle.ts'
import { drillFaultsFact } from './facts.ts'
import { drillKindPages } from './kinds.ts'
import { drillModel } from './model.ts'
import { drillPages } from './pages.ts'

/** The plugin for failure drills: fault injection and test clients. It adds no steps to a normal plan. */
export const drillProduct = disableProduct({
  name: 'drill',
  facts: [drillFaultsFact],
  pages: drillPages,
  kinds: drillKindPages,
  model: drillModel,
})
