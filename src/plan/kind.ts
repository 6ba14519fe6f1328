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
  /** True if runbook cannot undo the step, although the step loses no data and so is not rated 'irreversible'. */
  readonly permanent?: true
  /** References for the page: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}

/** Describes steps for the plan's output. This keeps product-specific knowledge out of the rendering code. */
export interface StepDescriber {
  /** Returns the name of the service that the step interrupts, if any. */
  interruption(step: Step): string | undefined
  /** True if the step's kind is `permanent`. */
  isPermanent(step: Step): boolean
  /** Returns the step's commands that the user wrote in the playbook. */
  playbookCommands(step: Step): readonly { readonly label: string; readonly command: Command }[]
  /**
   * Describes the state that the step produces, if its title does not already say so.
   * @param diffed paths whose changes are already shown as a diff
   */
  goalLines(step: Step, facts: Facts, diffed: ReadonlySet<string>): readonly string[]
}
