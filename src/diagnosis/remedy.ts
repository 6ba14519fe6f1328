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
   * An extra sentence that `runbook status` prints after the advice, such as an alternative. `runbook repair` does not print it.
   */
  readonly aside?: (d: Diagnosis) => string | undefined
  /** True if the user can run this command right away, without first finishing the manual task that is printed above it. */
  readonly canRunMeanwhile?: true
  /**
   * Returns the command that carries out the advice. Undefined if no command helps, so that the user must act by hand or wait.
   */
  readonly repair?: (d: Diagnosis) => Repair
  /** True if the command declares the unreachable hosts lost. The user should run it only if those hosts will not come back. */
  readonly givesUp?: true
  /** Lists the hosts that this repair also removes from the cluster, because they were deleted from the playbook. */
  readonly alsoGivesUp?: (d: Diagnosis) => readonly string[]
  /**
   * Hides all less urgent advice. 'ifShownToUser' hides it only if this advice is really shown.
   * Advice is not shown if its command would be refused or has nothing to do.
   */
  readonly isLast?: 'always' | 'ifShownToUser'
  /** The remedy is a guess, so it is shown after the help texts of any errors. */
  readonly isHint?: true
}
