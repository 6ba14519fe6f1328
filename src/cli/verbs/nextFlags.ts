export interface PlanScopeFlags {
  /** If true, the plan also removes cluster members that are no longer in the playbook. */
  readonly prune?: boolean
  /** Comma-separated hosts and sites to skip. */
  readonly without?: string
  /** Comma-separated hosts, roles and step names to restrict the plan to. */
  readonly only?: string
  /** Number of hosts on which user-defined steps may fail before the run stops. */
  readonly mayFail?: number
}

/** Picks the flags that an advised command repeats. */
export function pickScopeFlags({ prune, without, only, mayFail }: PlanScopeFlags) {
  return { prune, without, only, mayFail }
}
