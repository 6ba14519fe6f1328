/** A loop over a list that is read during the run. A plan has its body once, as *templates*; `listedItems.ts` copies them for each item. */
export interface ItemLoop<Query, Check> {
  /** The same in all steps of the body. */
  readonly id: string
  /** The list as the playbook has it, for display. */
  readonly over: string
  readonly list: Query
  /** If this check passes, the list is not read and counts as empty. */
  readonly skipIf?: Check
  readonly maxItems: number
  /** True if a continued run begins the loop anew, instead of keeping its list and its finished items. */
  readonly repeats?: true
}
