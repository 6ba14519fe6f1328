import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ChangeHandler } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { expandSteps } from './expand.ts'
import { buildPendingHandlerMarkerName } from './onChange.ts'
import { listPendingHandlerQueries } from './orphanedMarkers.ts'

/** Lists the `onChange` steps that `--only` excludes. A step that is already pending has the id of the run that triggered it. */
export function listUnselectedHandlers(topology: Topology, facts: Facts): readonly ChangeHandler[] {
  const runIdByMarker = new Map(
    listPendingHandlerQueries(topology).flatMap(query => Object.entries(lookUpAnswer(query, facts) ?? {})),
  )
  const handlers = expandSteps(topology, facts).unselectedEntries.filter(({ spec }) => spec.onChange)
  return handlers.flatMap(entry =>
    entry.steps.map(({ host }) => {
      const markerName = buildPendingHandlerMarkerName(entry, entry.slug, host, topology.name)
      const since = runIdByMarker.get(markerName.slice(topology.name.length + 1))
      return { owed: markerName, name: entry.name, host, ...(since !== undefined && { since }) }
    }),
  )
}
