// Compares a stack on the swarm with the playbook, for its step, its findings and `status`.
import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { getOwn } from '../../../plan/collections.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { withDigest } from '../../../products/stacks/comparable.ts'
import { compareServices } from '../../../products/stacks/compose/compareServices.ts'
import { readDeclaredStack } from '../../../products/stacks/declared.ts'
import { imagesQuery } from '../../../products/stacks/images.ts'
import { servicesQuery } from '../../../products/stacks/liveStack.ts'
import { tasksQuery } from '../../../products/stacks/tasks.ts'
import { listPlannedNodes } from './placement.ts'

export type StackSurvey = ReturnType<typeof surveyStack>
export type ServiceSurvey = StackSurvey['services'][number]

export function pickStackManager(topology: Topology, facts: Facts): HostName {
  const cluster = getClusterSpec(topology)
  return cluster ? pickPrimaryManager(cluster, facts) : ''
}

export function surveyStack(topology: Topology, facts: Facts, spec: StackSpec) {
  const manager = pickStackManager(topology, facts)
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
    // Without an answer from the registry, a tag keeps the digest that runs, so that no other is deployed unseen.
    const kept = before?.spec.TaskTemplate.ContainerSpec.Image === image ? before.digest : ''
    const wanted = {
      ...comparable,
      digest: comparable.digest || (getOwn(images?.digests ?? {}, image) ?? kept),
    }
    const running = progress?.tasks?.map(({ node, placement }) => ({
      placement,
      node: nodes.find(({ id }) => id === node) ?? {},
    }))
    const difference = before && compareServices(withDigest(before), withDigest(wanted), running)
    const isAwayInUndo = !before || compareServices(withDigest(wanted), withDigest(before)).away
    const isUntold = comparable.digest === '' && (!images || Object.hasOwn(images.problems, image))
    return { name, declaredSpec, image, imageAt, wanted, difference, progress, isAwayInUndo, isUntold }
  })
  return { spec, manager, declared, queries, live, tasks, images, nodes, services }
}

export function surveyStacks(topology: Topology, facts: Facts): readonly StackSurvey[] {
  return (topology.stacks ?? []).map(spec => surveyStack(topology, facts, spec))
}
