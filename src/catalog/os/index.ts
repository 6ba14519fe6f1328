import type { Product } from '../product.ts'
import { cgroups } from './cgroups.ts'
import { facts } from './facts.ts'
import { listener, listenerModel } from './listener.ts'
import { asks, findings, pages } from './preflight.ts'
import { model } from './model.ts'

/** Operating system facts that all products use: machine, files, services and packages. Plans no steps. */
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
