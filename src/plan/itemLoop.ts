/**
 * A loop whose items are not known until the run. The plan contains the loop's steps once, as "templates". The run then copies
 * the templates for each item.
 */
export interface ItemLoop<Query, Check> {
  /** The loop's id, which all steps of the loop share. */
  readonly id: string
  /** The expression for the loop's items as written in the playbook, for display. */
  readonly over: string
  readonly list: Query
  /** If this check passes, the loop is skipped without reading its items. */
  readonly skipIf?: Check
  readonly maxItems: number
  /** True to restart the loop when a run is continued. By default, the loop keeps its items and skips the finished items. */
  readonly repeats?: true
}
