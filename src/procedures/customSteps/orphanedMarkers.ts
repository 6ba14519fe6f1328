import { type Finding, createFinding } from '../../findings/finding.ts'
import { lookUpAnswer, factQuery, type Facts, type TypedQuery } from '../../plan/fact.ts'
import { buildOpToClearPendingHandler, markerAbsentCheck } from '../../plan/markers.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStepEntries } from '../../steps/entries.ts'
import {
  type PendingMarkers,
  pendingHandlersFact,
  leftoverHandlersFact,
} from '../../steps/kinds/markerFacts.ts'
import { expandSteps } from './expand.ts'

/** Returns a query per host for the `onChange` steps that an earlier run triggered but did not run. */
export function listPendingHandlerQueries(topology: Topology): readonly TypedQuery<PendingMarkers>[] {
  const { name: playbook, steps = [] } = topology
  const hasHandlers = listStepEntries(steps).some(({ spec }) => spec.onChange !== undefined)
  const fact = hasHandlers ? pendingHandlersFact : leftoverHandlersFact
  const hosts = [...new Set(steps.flatMap(step => step.hosts))].sort()
  return hosts.map(host => factQuery(fact, host, { playbook }))
}

function findOrphanedMarkers(
  topology: Topology,
  facts: Facts,
): readonly { readonly host: HostName; readonly step: string; readonly run: string }[] {
  const queries = listPendingHandlerQueries(topology)
  if (queries.length === 0) return []
  const { selectedEntries, unselectedEntries } = expandSteps(topology, facts)
  const expectedMarkers = new Set(
    [...selectedEntries, ...unselectedEntries].flatMap(({ slug, spec: { hosts, onChange, drain } }) =>
      onChange === undefined && drain === undefined
        ? []
        : hosts.flatMap(host => ['', '+boot'].map(end => `${slug}@${host}${end}`)),
    ),
  )
  return queries.flatMap(query =>
    Object.entries(lookUpAnswer(query, facts) ?? {})
      .filter(([step]) => !expectedMarkers.has(step))
      .map(([step, run]) => ({ host: query.host, step, run })),
  )
}

export function reportOrphanedMarkers(topology: Topology, facts: Facts): readonly Finding[] {
  return findOrphanedMarkers(topology, facts).map(({ host, step, run }) => {
    const message = `'${step.replace('@', "' on ")} has been pending since run ${run}, but the playbook no longer has an onChange step of that name there`
    return createFinding('RB0918', ['steps'], message, 'restart the affected service yourself', host)
  })
}

export function buildMarkerCleanupSteps(topology: Topology, facts: Facts): readonly Step[] {
  return findOrphanedMarkers(topology, facts).map(({ host, step }): Step => {
    const markerName = `${topology.name}/${step}`
    return {
      id: `steps.forget@${host}:${step.replace('@', '-')}`,
      kind: 'steps.forget',
      title: `Forget that '${step}' was owed`,
      section: 'Custom steps',
      host,
      needs: [],
      requires: [],
      during: [],
      goal: [markerAbsentCheck(host, markerName)],
      run: [buildOpToClearPendingHandler(host, markerName)],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 1 },
      risk: 'none',
      inDoubt: 'repeat',
    }
  })
}
