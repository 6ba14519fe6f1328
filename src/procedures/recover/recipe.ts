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
   * True if this procedure has no steps, and just refers the user to `runbook restore`.
   * `runbook status` suggests it only if data is known to be lost, because a wiped host looks just like a new host.
   */
  readonly restores?: true
  /** Recovery procedures that are part of this one. They are not suggested separately when this one matches. */
  readonly includes?: readonly RecipeName[]
  /** True if the general repair (`converge`) already does this procedure's work, so that it need not be suggested afterwards. */
  readonly isPartOfConverge?: true
  /** Returns the reasons against running this recovery, as errors and warnings. Empty if the recovery fits the situation. */
  readonly applies: (context: RecoveryContext) => readonly Finding[]
  /** Returns the plugins (Docker, UCP, DTR…) that plan this recovery. */
  readonly products: (lostHosts: readonly HostName[]) => readonly Product[]
}
