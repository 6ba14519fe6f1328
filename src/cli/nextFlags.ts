import { quote } from '../plan/quote.ts'

/** Flags that change what a plan covers. */
export interface PlanScopeFlags {
  readonly prune?: boolean
  readonly without?: string
  readonly only?: string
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
