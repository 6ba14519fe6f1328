import { listPendingHandlers } from '../plan/only.ts'
import type { ChangeHandler, Plan } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import { groupBy } from './lists.ts'
import type { PlanReport } from './planReport.ts'

/** Describes the steps and hosts that are excluded by `--tags`, `--skip-tags` or `--limit`. */
export function describeUnselected({ only }: Plan): readonly string[] {
  const { steps = [], hosts = [] } = only?.leftOut ?? {}
  return [
    ...(steps.length === 0 ? [] : [`steps left out: ${steps.join('; ')}`]),
    ...(hosts.length === 0 ? [] : [`hosts left out: ${formatHostRanges(hosts)}`]),
  ]
}

/**
 * Describes what a partial run, such as with `--tags`, leaves undone. This includes triggered `onChange` steps, which stay
 * pending until the next full `runbook apply`.
 */
export function describeDeferredHandlers({ plan, forecasts }: PlanReport): readonly string[] {
  const { sure: certain, may: possible } = listPendingHandlers(plan, forecasts)
  return [
    ...describeUnselected(plan),
    ...(certain.length === 0 ? [] : [`left for the next apply: ${formatHandlerNamesWithHosts(certain)}`]),
    ...(possible.length === 0
      ? []
      : [`left for the next apply, if this run triggers it: ${formatHandlerNamesWithHosts(possible)}`]),
  ]
}

function formatHandlerNamesWithHosts(handlers: readonly ChangeHandler[]): string {
  return groupBy(handlers, ({ name }) => name)
    .map(sameName => `${sameName[0].name} on ${formatHostRanges(sameName.map(({ host }) => host))}`)
    .join('; ')
}
