import type { Repair } from '../compile/repair.ts'
import type { Diagnosis } from './diagnosis.ts'

/** A row of the table in remedies.ts. */
export interface Remedy {
  when(d: Diagnosis): boolean
  /** The advice, as an imperative that begins in lower case. */
  say(d: Diagnosis): string
  /** A further sentence on what to do instead, or to avoid. `status` shows it, and the heading of a stage does not. */
  readonly aside?: (d: Diagnosis) => string | undefined
  /** The remedy need not wait for the manual task that is advised before it. */
  readonly canRunMeanwhile?: true
  /** Absent for what only a person, or time, can do. */
  readonly repair?: (d: Diagnosis) => Repair
  /** The remedy takes the silent hosts for lost, so it stands behind the condition that they are. */
  readonly givesUp?: true
  /** Lists the members outside the playbook that the remedy gives up too. */
  readonly alsoGivesUp?: (d: Diagnosis) => readonly string[]
  /** No later row is looked at: 'always', or only 'ifShownToUser', which takes a plan that is accepted and has work. */
  readonly isLast?: 'always' | 'ifShownToUser'
  /** The remedy is a guess, so the help of any error comes first. */
  readonly isHint?: true
}
