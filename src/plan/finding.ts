/** An error, warning or note about a playbook, a plan or the state of a host. A stored one may have a code of another version. */
export interface StoredFinding<Code extends string = string> {
  /** A code such as 'RB0312', never reused. `runbook explain RB0312` prints its page. */
  readonly code: Code
  readonly severity: 'error' | 'warning' | 'note'
  readonly message: string
  /** The position of the problem in the playbook, as YAML keys and list indexes. Empty for the whole file. */
  readonly path: readonly (string | number)[]
  readonly help?: string
  readonly host?: string
  /** The id of the step that this finding forbids. */
  readonly step?: string
  /** The hosts of which the user must name one before the plan may run. */
  readonly candidates?: readonly string[]
  /** The volume or query that the finding is about, and its host. An entry under `accept` may name each. */
  readonly data?: { readonly volume?: string; readonly query?: string; readonly host: string }
  /** The backup set thanks to which this finding is no error. */
  readonly reliesOnBackup?: string
  /** Set on a warning that `apply` would treat as an error. */
  readonly isRisk?: true
}
