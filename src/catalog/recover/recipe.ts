import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'

/** Input of a recovery recipe: the topology, the gathered facts and the lost hosts. */
export interface RecoveryContext {
  readonly topology: Topology
  readonly facts: Facts
  /** Hosts that the operator declared lost. They are never contacted, and their memberships are removed. */
  readonly lost: readonly HostName[]
}

/** Recipe names, as used on the command line, in drills and in reports. */
export type RecipeName =
  | 'power-cut'
  | 'lb-loss'
  | 'dtr-replica-loss'
  | 'dtr-node-loss'
  | 'dtr-login-loss'
  | 'dtr-majority-loss'
  | 'dtr-total-loss'
  | 'ucp-locked'
  | 'ucp-manager-loss'
  | 'ucp-quorum-loss'
  | 'ucp-total-loss'
  | 'swarm-locked'
  | 'swarm-manager-loss'
  | 'swarm-quorum-loss'
  | 'swarm-total-loss'
  | 'storage-loss'
  | 'registry-member-loss'
  | 'registry-storage-loss'
  | 'registry-total-loss'
  | 'dc-loss'
  | 'site-rejoin'

/** A recovery procedure for one kind of loss, used by both `runbook recover` and drills. */
export interface Recipe {
  readonly name: RecipeName
  readonly title: string
  /** Symptoms that indicate this kind of loss. */
  readonly when: string
  /** The recovery options to show to the operator, from the first thing to try to the last resort. */
  readonly ladder: readonly string[]
  /** Documentation that the procedure is based on. */
  readonly source: string
  /**
   * Set if the recovery restores a backup.
   * Such a recovery is never suggested automatically, because a total loss looks like a new cluster.
   */
  readonly restores?: true
  /** Set if `runbook apply` cannot repair this loss. */
  readonly beyondApply?: true
  /** Other recovery procedures that this one includes. They are not suggested separately when this one matches. */
  readonly includes?: readonly RecipeName[]
  /** Returns findings against using this recipe; an empty list if the recipe matches the facts. */
  readonly applies: (context: RecoveryContext) => readonly Finding[]
  /**
   * Returns all products with their normal steps replaced by the recovery's steps.
   * Uninvolved products only provide host queries.
   */
  readonly products: (lostHosts: readonly HostName[]) => readonly Product[]
}
