import type { StoredFinding } from '../plan/finding.ts'

/** The help page that `runbook explain` prints for an error or warning code. */
export interface Page {
  readonly title: string
  readonly severity: StoredFinding['severity']
  readonly why: string
  readonly fix: string
  /** True if a playbook may downgrade this error or warning to a note, by listing its code and a reason under `accept:`. */
  readonly acceptable?: true
  /** References for the rule: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}

export type Pages = { readonly [code: `RB${number}`]: Page }
