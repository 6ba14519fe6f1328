/** An error, warning or note about a playbook, a plan or the state of a host. */
export interface Finding {
  /** A code such as 'RB0312', never reused. `runbook explain RB0312` prints its page. */
  readonly code: string
  readonly severity: 'error' | 'warning' | 'note'
  readonly message: string
  /** The position of the problem in the playbook, as YAML keys and list indexes. Empty for the whole file. */
  readonly path: readonly (string | number)[]
  readonly help?: string
  readonly host?: string
  /** The backup set thanks to which this finding is no error. */
  readonly reliesOnBackup?: string
}

/** The help page that `runbook explain` prints for an error or warning code. */
export interface RulePage {
  readonly code: string
  readonly title: string
  readonly severity: Finding['severity']
  readonly why: string
  readonly fix: string
  /** True if a playbook may downgrade this error or warning to a note, by listing its code and a reason under `accept:`. */
  readonly acceptable?: true
  /** References for the rule: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}
