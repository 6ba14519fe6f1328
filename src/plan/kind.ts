import type { Facts } from './fact.ts'
import type { Command, Step } from './step.ts'

/** The help page of a step kind, shown by `explain` and in the reference. */
export interface KindPage {
  /** The value of `Step.kind`, such as 'web.join'. */
  readonly kind: string
  readonly title: string
  /** Describes when a plan contains such a step. */
  readonly when: string
  /** Describes what the step does, in which order, and why. */
  readonly does: string
  /** Describes the impact on users and how to undo the step. */
  readonly care: string
  /** The service that every step of this kind interrupts, as the end of the sentence "The plan interrupts …". */
  readonly interrupts?: string
  /** Like `interrupts`, but only for steps whose `risk` is not 'none'. */
  readonly mayInterrupt?: string
  /** The step loses no data, so its `risk` is not 'irreversible', but runbook cannot take it back either. */
  readonly permanent?: true
  /** References for the page: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}

/** The products' knowledge about steps. The views of a plan need it, and know no product themselves. */
export interface StepDescriber {
  /** Names the service that the step interrupts, if the step's kind is known to interrupt one. */
  interruption(step: Step): string | undefined
  /** True if the step's kind is `permanent`. */
  isPermanent(step: Step): boolean
  /** Returns the commands of the step that the playbook's author wrote. */
  playbookCommands(step: Step): readonly { readonly label: string; readonly command: Command }[]
  /**
   * Describes the state that the step brings about, where the title does not.
   * @param diffed paths whose content the view shows as a difference
   */
  goalLines(step: Step, facts: Facts, diffed: ReadonlySet<string>): readonly string[]
}
