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
  /** References for the page: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}
