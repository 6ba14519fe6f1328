import { quote } from '../../plan/quote.ts'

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

/** Formats the flags for a suggested follow-up command. Each flag has a leading space. */
export function formatScopeFlags({ prune, without, only, mayFail }: PlanScopeFlags): string {
  return [
    ...(prune === true ? [' --prune'] : []),
    ...(without === undefined ? [] : [` --without ${quote(without)}`]),
    ...(only === undefined ? [] : [` --only ${quote(only)}`]),
    ...(mayFail === undefined ? [] : [` --may-fail ${mayFail}`]),
  ].join('')
}
