import type { ClusterOverview } from '../plan/clusterOverview.ts'
import type { Facts } from '../plan/fact.ts'
import type { StoredFinding } from '../plan/finding.ts'
import type { StepDescriber } from '../plan/kind.ts'
import type { Paces } from '../plan/pace.ts'
import type { StepForecast } from '../plan/forecast.ts'
import type { RehearsalResult } from '../plan/rehearsed.ts'
import type { FactSource } from '../plan/saved.ts'
import type { Digest, Plan, StepId } from '../plan/step.ts'
import type { CurrentFiles } from './fileChange.ts'

/** A validation error, warning or note, with its location in the playbook as `file:line:column`. */
export interface PlacedFinding {
  readonly finding: StoredFinding
  readonly place?: string
  /** True if the previous version of the playbook already had this problem. */
  readonly inherited?: true
}

/** Everything that the views need to display a plan before it runs. */
export interface PlanReport {
  readonly plan: Plan
  readonly digest: Digest
  /** The state of the hosts: as read from them, or as assumed for an offline plan. */
  readonly facts: Facts
  /** Where the hosts' state comes from: the live hosts, a saved snapshot, or assumptions (for an offline plan). */
  readonly level: FactSource
  /** Time of the snapshot (RFC 3339, UTC). Unset for live plans, to keep their output reproducible. */
  readonly seenAt?: string
  /** For offline plans: the playbook that is assumed to have been applied to the hosts already. */
  readonly after?: string
  /** Describes in words how the playbook differs from the already applied playbook (`after`). */
  readonly edit?: string
  readonly rehearsed?: RehearsalResult
  /** Step durations measured in earlier runs. */
  readonly paces?: Paces
  /** Current contents of the managed files, used for diffs. */
  readonly present?: CurrentFiles
  readonly forecasts: readonly StepForecast[]
  readonly findings: readonly PlacedFinding[]
  /** True to print the plan without its errors, because the refusal that follows will list them. */
  readonly isRefusalNext?: true
  /**
   * Set to a warning if the plan is unreliable because the cluster's state could not be queried. Human-readable output then shows
   * this warning instead of the steps.
   */
  readonly unseen?: StoredFinding
  readonly describer?: StepDescriber
  readonly overview?: ClusterOverview
  /** The steps that will or may act, in the order of their numbers on the screen. Set by `escapeReportForDisplay`. */
  readonly numbered?: readonly StepId[] | undefined
}
