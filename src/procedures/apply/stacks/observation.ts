// Compares a running stack with the playbook.
// The result is used to plan the deployment, to report problems, and by `runbook status`.
import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { cacheByPair } from '../../../plan/cached.ts'
import { getOwn } from '../../../plan/collections.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { changeReplicas, type ComparableService, withDigest } from '../../../products/stacks/comparable.ts'
import { compareServices } from '../../../products/stacks/compose/compareServices.ts'
import {
  listFittingNodes,
  meetsConstraints,
  type PlacementNode,
} from '../../../products/stacks/compose/placement.ts'
import { readDeclaredStack } from '../../../products/stacks/declared.ts'
import { imagesQuery } from '../../../products/stacks/images.ts'
import { servicesQuery } from '../../../products/stacks/liveStack.ts'
import { findPresentRelease, releasesQuery } from '../../../products/stacks/releases.ts'
import { type Progress, tasksQuery } from '../../../products/stacks/tasks.ts'
import { withCliVersionIfItAcceptsFiles } from './client.ts'
import { resolveStack } from './preservedValues.ts'
import { listPlannedNodes } from './placement.ts'

export type StackObservation = ReturnType<typeof buildStackObservation>
export type ServiceObservation = ReturnType<typeof forecastServiceUpdate>

export function pickStackManager(topology: Topology, facts: Facts): HostName {
  const cluster = getClusterSpec(topology)
  if (cluster === undefined) return ''
  const { stacks: selectedStacks, hosts: contacted = [] } = topology.only ?? {}
  const managers = selectedStacks
    ? cluster.managers.filter(host => contacted.includes(host))
    : cluster.managers
  return pickPrimaryManager({ ...cluster, managers }, facts)
}

/** Lists the stacks that `--only` selects, or else all. */
export function listSelectedStacks({ stacks = [], only }: Topology) {
  return stacks.flatMap(spec => {
    const selection = only?.stacks?.find(({ name }) => name === spec.name)
    return only?.stacks && !selection ? [] : { spec, rollbackTarget: selection?.release ?? spec.release }
  })
}

interface ServiceState {
  readonly name: string
  readonly before: ComparableService | undefined
  readonly wanted: ComparableService
  readonly progress: Progress | undefined
  /** True if the image tag could not be resolved to a digest in the registry. */
  readonly isUntold: boolean
}

export function forecastServiceUpdate(
  service: ServiceState,
  { keep }: StackSpec,
  nodes: readonly PlacementNode[],
) {
  const { name, before: deployed, wanted, progress } = service
  const tasks = progress?.tasks?.map(({ node, placement }) => ({
    placement,
    node: nodes.find(({ id }) => id === node) ?? {},
  }))
  const autoscaledReplicas = keep?.replicas?.includes(name) ? progress?.wanted : undefined
  const toSpec = (one: ComparableService) => changeReplicas(withDigest(one), autoscaledReplicas)
  const update = deployed && compareServices(toSpec(deployed), toSpec(wanted), tasks)
  const isUnchanged = update?.changes.length === 0
  const reverseUpdate = isUnchanged ? update : deployed && compareServices(toSpec(wanted), toSpec(deployed))
  // Swarm at once stops all tasks on nodes that violate the new constraints, ignoring the rolling update settings (see swarmkit's
  // constraint enforcer).
  const newConstraints = wanted.spec.TaskTemplate.Placement?.Constraints
  const isEvicting = tasks?.some(({ node }) => meetsConstraints(node, newConstraints) === false) === true
  const isDownForLackOfNodes = isEvicting && listFittingNodes(wanted.spec, nodes).length === 0
  const difference = update?.restarts && isDownForLackOfNodes ? { ...update, away: true } : update
  return { ...service, difference, isEvicting, undoDifference: reverseUpdate }
}

const getObservationCache = cacheByPair(
  (_topology: Topology, _facts: Facts) => new WeakMap<StackSpec, StackObservation>(),
)

export function observeStack(topology: Topology, facts: Facts, written: StackSpec): StackObservation {
  return getObservationCache(topology, facts).getOrInsertComputed(written, () =>
    buildStackObservation(topology, facts, written),
  )
}

function buildStackObservation(topology: Topology, facts: Facts, written: StackSpec) {
  const manager = pickStackManager(topology, facts)
  const releases = lookUpAnswer(releasesQuery(written.name, manager), facts)
  const present = findPresentRelease(releases)
  const specForCli = withCliVersionIfItAcceptsFiles(topology, facts, manager, written)
  const spec = resolveStack(topology, specForCli, releases)
  const declared = readDeclaredStack(topology, spec)
  const names = declared.services.map(({ name }) => name)
  const queries = {
    services: servicesQuery(topology, spec, manager),
    tasks: tasksQuery(spec.name, manager, names),
    images: imagesQuery(spec, declared, manager),
  }
  const live = lookUpAnswer(queries.services, facts)
  const tasks = lookUpAnswer(queries.tasks, facts)
  const images = queries.images && lookUpAnswer(queries.images, facts)
  const nodes = listPlannedNodes(topology, facts, manager) ?? []
  const services = declared.services.map(({ name, spec: declaredSpec, imageAt, comparable }) => {
    const before = getOwn(live?.services ?? {}, name)
    const progress = getOwn(tasks?.services ?? {}, name)
    const { Image: image } = comparable.spec.TaskTemplate.ContainerSpec
    // If the registry cannot resolve the image tag, keep the digest that is running now.
    // Otherwise the deployment might pull a different image than the plan has shown.
    const runningDigest = before?.spec.TaskTemplate.ContainerSpec.Image === image ? before.digest : ''
    const digest = comparable.digest || (getOwn(images?.digests ?? {}, image) ?? runningDigest)
    const wanted = { ...comparable, digest }
    const isAsked = comparable.digest === '' && queries.images !== undefined
    const isUntold = isAsked && (!images || Object.hasOwn(images.problems, image))
    const update = forecastServiceUpdate({ name, before, wanted, progress, isUntold }, spec, nodes)
    return { ...update, declaredSpec, image, imageAt }
  })
  return {
    written,
    spec,
    manager,
    declared,
    queries,
    live,
    tasks,
    images,
    nodes,
    releases,
    present,
    services,
  }
}

/** Observes the stacks that are deployed from their Compose files, as opposed to being rolled back. */
export function observeStacks(topology: Topology, facts: Facts): readonly StackObservation[] {
  const deployedFromComposeFiles = listSelectedStacks(topology).filter(stack => !stack.rollbackTarget)
  return deployedFromComposeFiles.map(({ spec }) => observeStack(topology, facts, spec))
}
