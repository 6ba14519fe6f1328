import { disableProduct } from '../idle.ts'
import { drillFaultsFact } from './facts.ts'
import { drillKindPages } from './kinds.ts'
import { drillModel } from './model.ts'
import { drillPages } from './pages.ts'

/** Product that provides fault injection and test clients. Only drills use its steps; playbooks never enable it. */
export const drillProduct = disableProduct({
  name: 'drill',
  facts: [drillFaultsFact],
  pages: drillPages,
  kinds: drillKindPages,
  model: drillModel,
})
