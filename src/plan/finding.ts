/**
 * An error, warning or note about a playbook, a plan or the state of a host. The code is typed as any string, because the message
 * may have been saved by another version of runbook.
 */
export interface StoredFinding<Code extends string = string> {
  /** A code such as 'RB0312', never reused. `runbook explain RB0312` prints its page. */
  readonly code: Code
  readonly severity: 'error' | 'warning' | 'note'
  readonly message: string
  /** The position of the problem in the playbook, as YAML keys and list indexes. Empty for the whole file. */
  readonly path: readonly (string | number)[]
  readonly help?: string
  readonly host?: string
  /** The id of the step that must not run because of this problem. */
  readonly step?: string
  /** Hosts among which the user must choose before the plan may run, such as the replicas whose data a recovery could keep. */
  readonly candidates?: readonly string[]
  /** The volume or query that the problem concerns, and its host. An `accept:` entry in the playbook can be limited to these. */
  readonly data?: { readonly volume?: string; readonly query?: string; readonly host: string }
  /** The name of a recent backup, if that backup is the only reason why this problem is not an error. */
  readonly reliesOnBackup?: string
  /** True for a warning about a risk to the cluster. In `runbook apply`, the same problem is usually an error. */
  readonly isRisk?: true
}
