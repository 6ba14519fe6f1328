/**
 * If one of the user's steps takes a swarm node down, we wait for the swarm's services to recover before the next node goes down.
 * This file finds such steps, and decides where the wait goes.
 */
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ENGINE, listEngineMembers } from '../apply/docker/members.ts'
import {
  buildEvacuationOps,
  listWorkloadQueries,
  planServiceEvacuation,
  type ServiceEvacuation,
} from '../apply/stacks/serviceCare.ts'
import type { ExpandedEntry } from './expansion.ts'
import { listHostsThatMayGoDown, type Outage } from './outages.ts'
import { findReachable, idsOf, indexDirectDependents } from './place.ts'

/** The kinds of steps that may make a volume usable again after a reboot, for example by mounting its disk. */
const REVIVING_KINDS = new Set(['step.command', 'step.mount', 'step.service'])

export function listOutageQueries(topology: Topology, entries: readonly ExpandedEntry[]): readonly FactRef[] {
  const queries = listWorkloadQueries(topology)
  if (queries.length === 0) return []
  return listHostsThatMayGoDown(entries, listEngineMembers(topology, new Map())).size > 0 ? queries : []
}

export function planEvacuationIfEngineGoesDown(outage: Outage, topology: Topology, facts: Facts) {
  const takesDockerEngineDown = [...outage.members].some(({ livesOn }) => livesOn === ENGINE)
  if (!takesDockerEngineDown) return undefined
  const forecastFactsIfOutageHappens = () => (outage.mayRun() ? outage.expectedCluster.facts : undefined)
  return planServiceEvacuation(outage.first.host, topology, facts, forecastFactsIfOutageHappens)
}

export function warnOfUnawaitedServices(
  evacuation: ServiceEvacuation | 'unknown' | undefined,
  { path, name }: ExpandedEntry,
): readonly Finding[] {
  const messages =
    evacuation === 'unknown'
      ? [`no manager reported which services run, so '${name}' neither moves them nor waits for them`]
      : (evacuation?.broken ?? []).map(
          one => `service ${one.name} ${one.problem} already, so '${name}' does not wait for it`,
        )
  return messages.map(message => createFinding('RB1253', path, message))
}

/**
 * Finds the position of the step that waits for the swarm's services after a node is back up. Returns:
 * - `follows`: the steps to run before the wait, because a service may need them (such as mounting a disk)
 * - `precedes`: the steps to run after the wait, namely stack deployments and the work on the next node
 * - `deferred`: a step that a service may need, but that runs only after the next node has gone down
 * @param last the step that brings the node back up
 * @param next the step that takes the next node down
 */
export function placeServicesStep(last: Step, next: Step | undefined, steps: readonly Step[]) {
  const byId = new Map(steps.map(step => [step.id, step]))
  const listDependents = indexDirectDependents(steps)
  const findDescendants = (from: readonly Step[]) => findReachable(idsOf(from), listDependents)
  const afterLast = findDescendants([last])
  const beforeNext = findReachable(next ? [next.id] : [], id => byId.get(id)?.needs ?? [])
  const preparesNext = ({ id, host }: Step) => host === next?.host && host !== last.host && beforeNext.has(id)
  const later = steps.filter(({ id }) => afterLast.has(id))
  const precedes = later.filter(
    step => step.id === next?.id || preparesNext(step) || step.kind.startsWith('stack.'),
  )
  const held = findDescendants(precedes)
  const onHost = later.filter(step => step.host === last.host && !precedes.includes(step))
  const follows = onHost.filter(({ id }) => !held.has(id))
  const afterNext = findDescendants(next ? [next] : [])
  const deferred = onHost.find(({ id, kind }) => afterNext.has(id) && REVIVING_KINDS.has(kind))
  return { follows, precedes, deferred }
}

/**
 * Does not wait for services with a volume after a node restarts, and warns about each of them.
 * They may be unable to start until a later step (`lateDependency`), such as a mount, has run.
 */
export function skipWaitForServicesWithVolume(
  evacuation: ServiceEvacuation,
  restart: ExpandedEntry,
  lateDependency: Step,
) {
  const { stopping } = evacuation
  const withVolume = stopping.filter(({ hasVolume, placement }) => hasVolume && !placement.Mode.Global)
  const names = withVolume.map(({ name }) => name)
  const warnings = names.map(name => {
    const message = `service ${name} may need '${lateDependency.title}', which runs after the last node, so '${restart.name}' does not wait for the service`
    const help = 'to wait for the service, put both steps into a group with `atOnce: 1`'
    return createFinding('RB1253', restart.path, message, help)
  })
  return { evacuation: withServicesNotAwaited(evacuation, names), warnings }
}

function withServicesNotAwaited(evacuation: ServiceEvacuation, names: readonly string[]): ServiceEvacuation {
  const { broken: alreadyNotAwaited } = evacuation.args
  return { ...evacuation, args: { ...evacuation.args, broken: [...alreadyNotAwaited, ...names] } }
}

/**
 * Builds the step that waits for the swarm's services after a node is back up. The wait is not part of the reboot step, because a
 * resumed run skips a reboot that has already happened, and would then skip the wait too.
 */
export function buildServicesStep(last: Step, follows: readonly Step[], evacuation: ServiceEvacuation): Step {
  const { id, host, section, mayFail } = last
  const { query, bringBack } = buildEvacuationOps(evacuation)
  // Put the new step into the same groups as `last`. Leave out any group whose `rescue` or `always` steps have run by then.
  const within = last.within?.filter(group => !follows.some(({ cleanup }) => cleanup?.group === group)) ?? []
  return {
    ...stepDefaults,
    id: id.replace(/^step\.\w+/, 'steps.services'),
    kind: 'steps.services',
    title: `Wait for the swarm's services on ${host}`,
    section,
    host,
    needs: [id, ...idsOf(follows)],
    ...(mayFail && { mayFail }),
    ...(within.length > 0 && { within }),
    goal: [{ ...query, is: { short: [], constrained: [] } }],
    run: bringBack,
    undo: NO_UNDO,
    touches: {},
    withinSeconds: 60,
    takes: { p50Seconds: 15, p90Seconds: 120 },
  }
}
