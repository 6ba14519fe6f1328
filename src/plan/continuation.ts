/** What `runbook resume --edited` carries over from the unfinished run into the plan for the edited playbook. */
export interface ContinuationOf<StepId, Json> {
  /** The id of the unfinished run that this plan continues. */
  readonly run: string
  /** The id of the original run, before any resume. The hosts store the outputs of `register` steps under this id. */
  readonly first: string
  /** The user-written steps that have already finished. The new plan omits them. */
  readonly finished: readonly StepId[]
  /** The name of a finished step or group from which the user has asked to run again. */
  readonly repeatsFrom?: string
  /** The values that the original run read for the playbook's `facts:` section. They are reused, not read again. */
  readonly answers: { readonly [factKey: string]: Json }
  /** The items of each loop, as JSON, as the original run read them. */
  readonly lists?: { readonly [listKey: string]: string }
}
