import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Facts, type TypedQuery } from '../../plan/fact.ts'
import {
  buildOpToClearPendingHandler,
  buildOpToMarkHandlersPending,
  markerAbsentCheck,
  markerPresentCheck,
  PENDING_MARKERS_FACT,
  type MarkerName,
} from '../../plan/markers.ts'
import type { Check, FactRef, HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStepEntries } from '../../steps/entries.ts'
import {
  type PendingMarkers,
  pendingHandlersFact,
  pendingMarkersFact,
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

interface Orphan {
  readonly host: HostName
  readonly step: string
  readonly run: string
}

function findOrphanedMarkers(topology: Topology, facts: Facts): readonly Orphan[] {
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

const askForCauses = ({ name }: Topology, { host, step }: Orphan) =>
  factQuery(pendingMarkersFact, host, { step: `${name}/${step}` })

export function listQueriesForRenamedHandlers(topology: Topology, facts: Facts): readonly FactRef[] {
  if (!listStepEntries(topology.steps ?? []).some(({ spec }) => spec.onChange !== undefined)) return []
  return findOrphanedMarkers(topology, facts).map(orphan => askForCauses(topology, orphan))
}

const getMarkerName = ({ fact, args }: Check): MarkerName | undefined =>
  fact === PENDING_MARKERS_FACT ? (getProperty(args, 'step') as MarkerName) : undefined

/**
 * Finds the new name of an `onChange` step that was triggered earlier but is no longer in the playbook.
 * If the same changes now trigger exactly one step, we assume that it is the renamed step.
 */
function findSuccessor(orphan: Orphan, topology: Topology, facts: Facts) {
  const causes = Object.keys(lookUpAnswer(askForCauses(topology, orphan), facts) ?? {})
  const triggers = expandSteps(topology, facts).selectedEntries.filter(({ slug }) => causes.includes(slug))
  const hostAndKind = orphan.step.slice(orphan.step.indexOf('@'))
  const markers = triggers
    .flatMap(({ steps }) => steps.filter(({ host }) => host === orphan.host))
    .flatMap(({ leaves = [] }) => leaves.flatMap(check => getMarkerName(check) ?? []))
    .filter(marker => marker.endsWith(hostAndKind))
  const pending = lookUpAnswer(
    factQuery(pendingHandlersFact, orphan.host, { playbook: topology.name }),
    facts,
  )
  const isPending = (marker: MarkerName): boolean => Object.hasOwn(pending ?? {}, marker.replace(/^.*\//, ''))
  const notYetPending = markers.filter(marker => !isPending(marker))
  const [marker, ...others] = new Set(notYetPending.length > 0 ? notYetPending : markers)
  const [trigger] = triggers
  return marker && trigger && others.length === 0 ? { marker, cause: trigger.slug } : undefined
}

export function reportOrphanedMarkers(topology: Topology, facts: Facts): readonly Finding[] {
  const lost = findOrphanedMarkers(topology, facts).filter(one => !findSuccessor(one, topology, facts))
  return lost.map(({ host, step, run }) => {
    const message = `'${step.replace('@', "' on ")} has been pending since run ${run}, but the playbook no longer has an onChange step of that name there`
    const help = "restore the step's old name, or do its work yourself and accept RB0918"
    return createFinding('RB0918', ['steps'], message, help, host)
  })
}

/**
 * Handles `onChange` steps that an earlier run triggered, but that are no longer in the playbook. If such a step was renamed, the
 * trigger moves to the new name. If not, the trigger is dropped, which the user has allowed by accepting RB0918.
 */
export function withStepsForOrphanedMarkers(
  steps: readonly Step[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  return findOrphanedMarkers(topology, facts).reduce((current, orphan) => {
    const discard = buildDiscardStep(topology, orphan)
    const successor = findSuccessor(orphan, topology, facts)
    if (!successor) return [...current, discard]
    const { marker, cause } = successor
    const handOver: Step = {
      ...discard,
      title: `Rename the pending onChange step '${orphan.step}' to '${marker.replace(/^.*\//, '')}'`,
      run: [buildOpToMarkHandlersPending(cause, [marker]), ...discard.run],
      leaves: [markerPresentCheck(orphan.host, marker)],
      touches: {},
    }
    const readsMarker = ({ goal, onlyFor = [] }: Step): boolean =>
      [...goal, ...onlyFor].some(check => getMarkerName(check) === marker)
    const afterHandOver = (step: Step): Step => ({ ...step, needs: [...step.needs, handOver.id] })
    return [handOver, ...current.map(step => (readsMarker(step) ? afterHandOver(step) : step))]
  }, steps)
}

function buildDiscardStep({ name }: Topology, { host, step }: Orphan): Step {
  const markerName = `${name}/${step}`
  return {
    id: `steps.forget@${host}:${step.replace('@', '-')}`,
    kind: 'steps.forget',
    title: `Cancel the pending onChange step '${step}'`,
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
}
