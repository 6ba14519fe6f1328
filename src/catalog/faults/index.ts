import type { Product } from '../product.ts'
import { faults } from './facts.ts'
import { kinds } from './kinds.ts'
import { model } from './model.ts'
import { drillPages } from './pages.ts'

/** Product that provides fault injection and test clients. Only drills use its steps; playbooks never enable it. */
export const drill: Product = {
  name: 'drill',
  wanted: () => false,
  facts: [faults],
  asks: () => [],
  plays: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: () => [],
  findings: () => [],
  pages: drillPages,
  kinds,
  model,
}
