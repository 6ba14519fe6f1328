/** An error, warning or note about a playbook, a plan or the state of a host. */
export interface Finding {
  /** A code such as 'RB0312', never reused. `runbook explain RB0312` prints its page. */
  readonly code: string
  readonly severity: 'error' | 'warning' | 'note'
  readonly message: string
  /** Keys and indexes from the playbook's root. Empty for the file as a whole. */
  readonly path: readonly (string | number)[]
  /** Advice on how to fix the problem. */
  readonly help?: string
  /** The host concerned, if the finding comes from facts. */
  readonly host?: string
}

/** The page that `runbook explain` prints for a finding code. */
export interface RulePage {
  readonly code: string
  readonly title: string
  readonly severity: Finding['severity']
  /** Why the rule exists. */
  readonly why: string
  /** How to fix the problem. */
  readonly fix: string
  /** A playbook may accept the finding with `accept: [{code, reason}]`, which turns it into a note. */
  readonly acceptable?: true
  /** References for the rule: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}
