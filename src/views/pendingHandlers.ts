import { listPendingHandlers } from '../plan/only.ts'
import type { ChangeHandler } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import type { PlanReport } from './text.ts'
import { groupBy } from './lists.ts'

/** Describes the onChange handlers that a run limited by `--only` triggers but does not run. The next full apply runs them. */
export function describeDeferredHandlers({ plan, outlooks }: PlanReport): readonly string[] {
  const { sure: certain, may: possible } = listPendingHandlers(plan, outlooks)
  return [
    ...(certain.length === 0 ? [] : [`left for the next apply: ${formatHandlerNamesWithHosts(certain)}`]),
    ...(possible.length === 0
      ? []
      : [`left for the next apply, if something changes: ${formatHandlerNamesWithHosts(possible)}`]),
  ]
}

function formatHandlerNamesWithHosts(handlers: readonly ChangeHandler[]): string {
  return groupBy(handlers, ({ name }) => name)
    .map(sameName => `${sameName[0].name} on ${formatHostRanges(sameName.map(({ host }) => host))}`)
    .join('; ')
}
