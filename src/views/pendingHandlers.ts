import { listPendingHandlers } from '../plan/only.ts'
import type { ChangeHandler } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import type { PlanReport } from './text.ts'
import { groupBy } from './lists.ts'

/** Lists the onChange handlers that a partial plan (`--only`) triggers but leaves for the next full apply. */
export function describeDeferredWork({ plan, outlooks }: PlanReport): readonly string[] {
  const { sure: certain, may: possible } = listPendingHandlers(plan, outlooks)
  return [
    ...(certain.length === 0 ? [] : [`owed afterwards: ${formatHandlers(certain)}`]),
    ...(possible.length === 0 ? [] : [`owed afterwards, if something changes: ${formatHandlers(possible)}`]),
  ]
}

function formatHandlers(handlers: readonly ChangeHandler[]): string {
  return groupBy(handlers, ({ name }) => name)
    .map(sameName => `${sameName[0].name} on ${formatHostRanges(sameName.map(({ host }) => host))}`)
    .join('; ')
}
