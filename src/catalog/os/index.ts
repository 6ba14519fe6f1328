import type { Product } from '../product.ts'
import { cgroups } from './cgroups.ts'
import { facts } from './facts.ts'
import { listener, listenerModel } from './listener.ts'
import { asks, findings, pages } from './preflight.ts'
import { model } from './model.ts'

/** What every product needs of a host: machine, files, units, packages. It has no steps of its own. */
export const os: Product = {
  name: 'os',
  wanted: () => true,
  facts: [...facts, listener, cgroups],
  asks,
  plays: { converge: () => [] },
  quorums: () => [],
  healthy: () => [],
  status: () => [],
  rules: () => [],
  findings,
  pages,
  kinds: [],
  model: (...call) => listenerModel(...call) ?? model(...call),
}
