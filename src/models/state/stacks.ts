import type { ServiceSpec } from '../../products/stacks/compose/spec.ts'

export interface SimulatedStack {
  services: { [name: string]: { spec: ServiceSpec; changedMs?: number } }
  /** The secrets and configs that runbook has created, by `secret NAME` or `config NAME`. */
  objects: { [name: string]: { playbook: string; id?: string; content?: string } }
}

/**
 * The simulated registries have every image, and tell no digest, which would be made up. `shared.images` lists exceptions by
 * the image's name: a digest, 'missing', or 'crashing'.
 */
export type SimulatedImages = { readonly [image: string]: string }
