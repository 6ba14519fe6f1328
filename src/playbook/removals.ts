import type { Host } from '../plan/step.ts'

export interface GivenUpHost extends Pick<Host, 'name' | 'address'> {
  readonly successors?: readonly Pick<Host, 'name' | 'address'>[]
}

export interface AbsentSpec {
  /** Ids of DTR replicas. */
  readonly replicas: readonly string[]
  /** Names of swarm nodes. */
  readonly nodes: readonly string[]
}
