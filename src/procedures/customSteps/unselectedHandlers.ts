import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { ChangeHandler } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { expandSteps } from './expand.ts'
import { buildPendingHandlerMarkerName } from './onChange.ts'
import { listPendingHandlerQueries } from './orphanedMarkers.ts'

export function listHandlersExcludedByOnlyFlag(topology: Topology, facts: Facts): readonly ChangeHandler[] {
  const findTriggeringRunId = createLookupOfTriggeringRuns(topology, facts)
  const handlers = expandSteps(topology, facts).unselectedEntries.filter(({ spec }) => spec.onChange)
  return handlers.flatMap(entry =>
    entry.steps.map(({ host }) => {
      const pendingMarker = buildPendingHandlerMarkerName(entry, entry.slug, host, topology.name)
      const handler = { owed: pendingMarker, name: entry.name, host }
      const pendingSinceRun = findTriggeringRunId(pendingMarker)
      return pendingSinceRun === undefined ? handler : { ...handler, since: pendingSinceRun }
    }),
  )
}

function createLookupOfTriggeringRuns(topology: Topology, facts: Facts) {
  const runIdByPendingMarker = new Map(
    listPendingHandlerQueries(topology).flatMap(query => Object.entries(lookUpAnswer(query, facts) ?? {})),
  )
  const playbookFolder = `${topology.name}/`
  return (markerPath: string) => runIdByPendingMarker.get(markerPath.slice(playbookFolder.length))
}
