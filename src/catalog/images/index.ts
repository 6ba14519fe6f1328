import type { Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import { listed } from './facts.ts'
import { findings } from './findings.ts'
import { pages } from './pages.ts'
import { pages as rulePages, rules } from './rules.ts'
import { kinds } from './kinds.ts'
import { model } from './model.ts'
import { afterEngines, beforeEngines } from './plays.ts'

/** Fetches the UCP and DTR images on all hosts in parallel. During an install, a host waits only for its own images. */
export const images: Product = {
  name: 'images',
  wanted,
  facts: [listed],
  asks: () => [],
  plays: { converge: afterEngines },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules,
  findings,
  pages: [...rulePages, ...pages],
  kinds,
  model,
}

/** Fetches images before an engine upgrade. A separate product, because it must be ordered before Docker. */
export const imagesAhead: Product = {
  ...images,
  name: 'imagesAhead',
  facts: [],
  rules: () => [],
  findings: () => [],
  pages: [],
  plays: { converge: beforeEngines },
  kinds: [],
  model: () => undefined,
}

function wanted({ ucp }: Topology): boolean {
  return ucp !== undefined
}
