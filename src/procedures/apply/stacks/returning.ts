// Rolls a stack back to a release that the swarm has stored. This needs no old Compose files, no secrets and no registry.
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOwn } from '../../../plan/collections.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { FactRef } from '../../../plan/step.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildStackUpdateOp } from '../../../products/stacks/changes.ts'
import { getStackFolder, readDeclaredStack } from '../../../products/stacks/declared.ts'
import { isJob } from '../../../products/stacks/judge.ts'
import { withPin } from '../../../products/stacks/pin.ts'
import { retainedReleaseQuery } from '../../../products/stacks/retainedRelease.ts'
import { findPreviousRelease, isRollback, releasesQuery } from '../../../products/stacks/releases.ts'
import { returnScript } from '../../../products/stacks/scripts.ts'
import { tasksQuery } from '../../../products/stacks/tasks.ts'
import { describeRemoval, describeService, describeServices } from './notes.ts'
import { listPlannedNodes } from './placement.ts'
import { collectVariablesOfReturn } from './preservedValues.ts'
import { listAutoscaledServices, type Rollout } from './rollout.ts'
import { listSelectedStacks, pickStackManager, forecastServiceUpdate, observeStack } from './observation.ts'

type Target = number | 'previous'

function lookUpRollbackTarget(topology: Topology, facts: Facts, spec: StackSpec, target: Target) {
  const manager = pickStackManager(topology, facts)
  const releases = lookUpAnswer(releasesQuery(spec.name, manager), facts)
  const release =
    target === 'previous'
      ? findPreviousRelease(releases ?? [])
      : releases?.find(({ number }) => number === target)
  const hasSavedSpecs = release?.objects !== undefined
  const query = hasSavedSpecs ? retainedReleaseQuery(spec, release.number, manager) : undefined
  return { spec, target, manager, releases, release, query, answer: query && lookUpAnswer(query, facts) }
}

const listRollbackTargets = (topology: Topology, facts: Facts) =>
  listSelectedStacks(topology).flatMap(({ spec, rollbackTarget }) =>
    rollbackTarget ? lookUpRollbackTarget(topology, facts, spec, rollbackTarget) : [],
  )

export function listRollbackQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  return listRollbackTargets(topology, facts).flatMap(
    ({ spec, manager, release, query }): readonly FactRef[] => {
      if (query) return [query, tasksQuery(spec.name, manager)]
      // `runbook status` and repairs prefer the deployed release to the Compose files.
      // But a release that never started has no saved service specs, so fall back to the Compose files.
      if (!release || spec.release === undefined) return []
      const { services, tasks } = observeStack(topology, facts, spec).queries
      return [services, tasks]
    },
  )
}

/**
 * Plans the rollback of a stack to a stored release.
 * Returns undefined if that release is unavailable, which `checkRollbacks` explains to the user.
 */
export function planStackRollback(
  topology: Topology,
  facts: Facts,
  spec: StackSpec,
  target: Target,
): Rollout | undefined {
  const { manager, releases, release, query, answer } = lookUpRollbackTarget(topology, facts, spec, target)
  if (!release || !query || !answer) return undefined
  const tasks = lookUpAnswer(tasksQuery(spec.name, manager), facts)
  const nodes = listPlannedNodes(topology, facts, manager) ?? []
  const services = Object.entries(answer.kept).map(([name, wanted]) => {
    const [before, progress] = [getOwn(answer.live, name), getOwn(tasks?.services ?? {}, name)]
    return forecastServiceUpdate({ name, before, wanted, progress, isUntold: false }, spec, nodes)
  })
  const removed = Object.keys(answer.live).filter(name => !Object.hasOwn(answer.kept, name))
  // Update even the unchanged services, because that clears a paused update or an automatic rollback by Swarm.
  // Unchanged jobs are the exception, since any update would run them again.
  const updated = services.filter(
    service => !isJob(service.wanted.spec) || describeService(service).length > 0,
  )
  const toFullName = (name: string): string => `${spec.name}_${name}`
  const change = {
    change: 'return',
    release: String(release.number),
    names: updated.map(({ name }) => toFullName(name)),
    removed: removed.map(toFullName),
    scaled: listAutoscaledServices(spec),
  } as const
  const call = { script: returnScript, args: [spec.name, getStackFolder(spec.name)] }
  const laterReleases = releases?.filter(({ number }) => number > release.number) ?? []
  const isRepeat = target === spec.release && !isRollback(release)
  return {
    ...{ spec, manager, tasks, releases, services, removed },
    commands: [...new Set(laterReleases.flatMap(({ commands = [] }) => commands.map(({ text }) => text)))],
    tasksQuery: tasksQuery(spec.name, manager),
    before: answer.live,
    title: `Return stack ${spec.name} to release ${release.number}`,
    changed: services.flatMap(service => (describeService(service).length > 0 ? service.name : [])),
    notes: [
      `release ${release.number} was deployed ${release.at} by ${release.operator}`,
      ...describeServices(services),
      ...removed.map(describeRemoval),
    ],
    requires: [],
    goal: [{ ...query, is: { isDeployed: true } }],
    isGoalMet: answer.isDeployed,
    ops: [buildStackUpdateOp(tasksQuery(spec.name, manager), change, call)],
    values: {
      ...collectVariablesOfReturn(spec, release),
      returnsTo: release.number,
      ...(isRepeat && { isRepeat }),
    },
  }
}

/**
 * Plans redeploying the stack's current release.
 * `runbook status` and repairs request this by setting `stack.release`, so that unapplied edits of the Compose files are ignored.
 */
function planReleaseUsedInsteadOfFiles(topology: Topology, facts: Facts, stack: StackSpec) {
  return stack.release === undefined ? undefined : planStackRollback(topology, facts, stack, stack.release)
}

export function compareLiveServicesWithWanted(topology: Topology, facts: Facts, stack: StackSpec) {
  const rollout = planReleaseUsedInsteadOfFiles(topology, facts, stack)
  if (rollout) return { live: rollout.before, tasks: rollout.tasks, services: rollout.services }
  const { live, tasks, services } = observeStack(topology, facts, stack)
  return { live: live && live.services, tasks, services }
}

export function listServicesAfterPlan(topology: Topology, facts: Facts, stack: StackSpec) {
  const rollout = planReleaseUsedInsteadOfFiles(topology, facts, stack)
  if (rollout) return rollout.services.map(({ name, wanted }) => ({ name, spec: wanted.spec }))
  const { pins: nodeByService = {} } = stack
  const { services } = readDeclaredStack(topology, stack)
  return services.map(({ name, spec }) => ({ name, spec: withPin(spec, getOwn(nodeByService, name)) }))
}

export function listPlannedRollbacks(topology: Topology, facts: Facts): readonly Rollout[] {
  return listSelectedStacks(topology).flatMap(({ spec, rollbackTarget }) =>
    rollbackTarget ? (planStackRollback(topology, facts, spec, rollbackTarget) ?? []) : [],
  )
}

export function checkRollbacks(topology: Topology, facts: Facts): readonly Finding[] {
  return listRollbackTargets(topology, facts).flatMap(({ spec, target, releases, release, answer }) => {
    // This rollback was requested by `runbook status` or a repair, not by the user. So there is nothing to refuse.
    if (spec.release !== undefined) return []
    const findObstacle = (): string | undefined => {
      if (!releases) return 'its releases could not be read'
      if (!release)
        return `the swarm keeps no ${target === 'previous' ? 'earlier release that is done' : 'such release'}`
      if (!release.objects) return 'that release never started successfully'
      if (!answer) return 'its specs could not be read'
      const refused = planStackRollback(topology, facts, spec, target)?.services.find(
        ({ difference }) => difference?.refusal,
      )
      if (refused)
        return `service ${refused.name} had another mode; remove it first: docker service rm ${spec.name}_${refused.name}`
      return answer.gone.length > 0 ? `the swarm no longer has ${answer.gone.join(', ')}` : undefined
    }
    const obstacle = findObstacle()
    const number = release?.number ?? target
    const message = `stack ${spec.name} cannot return to ${number === 'previous' ? 'an earlier release' : `release ${number}`}: ${obstacle ?? ''}`
    const help = `\`runbook history FILE --stack ${spec.name}\` lists the releases; or apply a checkout with the old values`
    return obstacle === undefined ? [] : createFinding('RB1331', ['stacks', spec.name], message, help)
  })
}
