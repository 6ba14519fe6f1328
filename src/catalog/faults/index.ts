import type { Product } from '../product.ts'
import { drillFaultsFact } from './facts.ts'
import { drillKindPages } from './kinds.ts'
import { drillModel } from './model.ts'
import { drillPages } from './pages.ts'

/** Product that provides fault injection and test clients. Only drills use its steps; playbooks never enable it. */
export const drillProduct: Product = {
  name: 'drill',
  wanted: () => false,
  facts: [drillFaultsFact],
  asks: () => [],
  plays: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: () => [],
  findings: () => [],
  pages: drillPages,
  kinds: drillKindPages,
  model: drillModel,
}
