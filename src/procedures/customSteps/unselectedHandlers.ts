import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ChangeHandler } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { expandSteps } from './expand.ts'
import { buildPendingHandlerMarkerName } from './onChange.ts'
import { listPendingHandlerQueries } from './orphanedMarkers.ts'

export function listHandlersExcludedByOnlyFlag(topology: Topology, facts: Facts): readonly ChangeHandler[] {
  const runIdByMarker = readPendingHandlerMarkers(topology, facts)
  const handlers = expandSteps(topology, facts).unselectedEntries.filter(({ spec }) => spec.onChange)
  return handlers.flatMap(entry =>
    entry.steps.map(({ host }) => {
      const pendingMarker = buildPendingHandlerMarkerName(entry, entry.slug, host, topology.name)
      const handler = { owed: pendingMarker, name: entry.name, host }
      const pendingSinceRun = runIdByMarker.get(pendingMarker)
      return pendingSinceRun === undefined ? handler : { ...handler, since: pendingSinceRun }
    }),
  )
}

function readPendingHandlerMarkers(topology: Topology, facts: Facts): ReadonlyMap<string, string> {
  const queries = listPendingHandlerQueries(topology)
  const pendingHandlers = queries.flatMap(query => Object.entries(lookUpAnswer(query, facts) ?? {}))
  return new Map(pendingHandlers.map(([handler, runId]) => [`${topology.name}/${handler}`, runId]))
}
