import type { Product } from '../product.ts'
import { facts } from './facts.ts'
import { asksFresh } from './fresh.ts'
import { kinds } from './kinds.ts'
import { model } from './model.ts'
import { restorePages } from './pages.ts'
import { pages, rules } from './rules.ts'
import { status } from './status.ts'

/** Provides the facts, help pages and simulation of backups. The steps are in `creating.ts` and `restoring.ts`. */
export const backup: Product = {
  name: 'backup',
  wanted: topology => topology.backup !== undefined,
  facts,
  asks: () => [],
  plays: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status,
  reports: asksFresh,
  rules,
  findings: () => [],
  pages: [...pages, ...restorePages],
  kinds,
  model,
}
