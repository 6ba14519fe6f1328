import type { Product } from '../../compile/product.ts'
import type { RecipeName } from '../../diagnosis/recipeName.ts'
import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import type { Finding } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'

export type ClusterSection = 'ucp' | 'swarm'

/** A recovery procedure for one kind of loss, used by both `runbook recover` and drills. */
export interface Recipe {
  readonly name: RecipeName
  readonly title: string
  readonly when: string
  /** The recovery options to show to the operator, from the first thing to try to the last resort. */
  readonly outline: readonly string[]
  readonly source: string
  /**
   * True if this procedure restores a backup after a total loss. It has no steps of its own, and points to `runbook restore`.
   * `runbook status` suggests it only after detecting lost data, because wiped hosts look just like new hosts that await
   * installation.
   */
  readonly restores?: true
  /** Recovery procedures that are part of this one. They are not suggested separately when this one matches. */
  readonly includes?: readonly RecipeName[]
  /**
   * True if the general repair (`converge`) includes all steps of this procedure.
   * This procedure is then not suggested as a follow-up to that repair.
   */
  readonly isPartOfConverge?: true
  /** Returns the errors and warnings against running this recovery procedure; empty if it suits the state of the hosts. */
  readonly applies: (context: RecoveryContext) => readonly Finding[]
  /** Returns the plugins (Docker, UCP, DTR…) that plan this recovery's steps instead of the steps of `runbook apply`. */
  readonly products: (lostHosts: readonly HostName[]) => readonly Product[]
}
