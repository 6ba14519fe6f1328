import type { Repair } from '../compile/repair.ts'
import type { Diagnosis } from './diagnosis.ts'

/**
 * One piece of advice that `runbook status` can give: when it applies, what to tell the user, and which command carries it out.
 */
export interface Remedy {
  when(d: Diagnosis): boolean
  /** The advice, as an imperative that begins in lower case. */
  say(d: Diagnosis): string
  /**
   * An extra sentence on an alternative, or on what to avoid.
   * `runbook status` prints it after the advice, but `runbook repair` leaves it out of its progress headings.
   */
  readonly aside?: (d: Diagnosis) => string | undefined
  /** True if the user can run this command right away, without first finishing the manual task that is printed above it. */
  readonly canRunMeanwhile?: true
  /**
   * Returns the command that carries out the advice. Undefined if no command helps, so that the user must act by hand or wait.
   */
  readonly repair?: (d: Diagnosis) => Repair
  /** The remedy declares the unreachable hosts lost, so it is advised only on the condition that they will not come back. */
  readonly givesUp?: true
  /**
   * Lists further hosts that this repair removes from the cluster: members whose hosts were already deleted from the playbook.
   */
  readonly alsoGivesUp?: (d: Diagnosis) => readonly string[]
  /**
   * Suppresses all less urgent advice. With 'ifShownToUser', that happens only if this advice is really displayed, which requires
   * that its command would not be refused and has something to do.
   */
  readonly isLast?: 'always' | 'ifShownToUser'
  /** The remedy is a guess, so it is shown after the help texts of any errors. */
  readonly isHint?: true
}
