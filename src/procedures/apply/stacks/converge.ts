import type { StepPlanner } from '../../../compile/product.ts'
import { matchesSubset } from '../../../plan/check.ts'
import { mapValues } from '../../../plan/collections.ts'
import { chainSteps } from '../../../plan/dependencies.ts'
import { type Facts, factQuery, lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, Step } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { filterByName } from '../../../products/stacks/compose/spec.ts'
import { buildDeployOps, stackScriptOp } from '../../../products/stacks/deployOps.ts'
import { buildObjectsGoneCheck, formerStacksQuery } from '../../../products/stacks/liveStack.ts'
import { overwrittenVariablesFact } from '../../../products/stacks/releases.ts'
import { RETAINED_RELEASES, removeScript, removeStacksScript } from '../../../products/stacks/scripts.ts'
import { stackStepDefaults as defaults } from '../../../products/stacks/wait.ts'
import { planBeforeRelease } from './beforeRelease.ts'
import { listPreservedVariables, collectVariablesOfNewRelease } from './preservedValues.ts'
import { selectUnkeptVariables } from '../../../products/stacks/variables.ts'
import { describeDeployment, describeService } from './notes.ts'
import { planStackRollback } from './returning.ts'
import { buildRolloutSteps, identifySpecs, type Rollout, wouldMoveAwayFromItsVolume } from './rollout.ts'
import { listSelectedStacks, pickStackManager, type StackObservation, observeStack } from './observation.ts'
import { buildWaitStep } from '../../../products/stacks/wait.ts'
import { buildServedCheck, SERVED_WITHIN_SECONDS } from '../../../products/stacks/request.ts'
import { NO_UNDO } from '../../../os/steps.ts'

/**
 * Plans the stacks in the playbook's order, since one may use another's network.
 * Removed stacks go first, which frees their ports.
 */
export const convergeStacks: StepPlanner = ({ topology, facts, after }) =>
  chainSteps(after, [
    ...(topology.prune && !topology.only?.stacks ? buildRemoveStacksStep(topology, facts) : []),
    ...listSelectedStacks(topology).flatMap(({ spec, rollbackTarget }) => {
      if (rollbackTarget !== undefined) {
        const rollout = planStackRollback(topology, facts, spec, rollbackTarget)
        // During a repair, do not redeploy the current release if that would move a service away from its volume.
        // A restore may have moved the service to the volume's node after that release was made.
        if (spec.release !== undefined && rollout?.services.some(wouldMoveAwayFromItsVolume))
          return buildWaitStep(spec, rollout.tasksQuery)
        return rollout ? buildRolloutSteps(rollout) : []
      }
      const stack = observeStack(topology, facts, spec)
      return [
        ...buildRolloutSteps(planDeployment(topology, stack)),
        ...(topology.prune ? buildPruneStep(stack) : []),
      ]
    }),
  ])

function planDeployment(topology: Topology, stack: StackObservation): Rollout {
  const { spec, manager, declared, queries, live, tasks, images, releases, services } = stack
  const isPruning = topology.prune === true
  const specs = { ...identifySpecs(services), ...mapValues(spec.stopped ?? {}, () => ({})) }
  const asWanted = { services: specs, missing: [], ...(isPruning && { extra: [] }) }
  const isAsWanted = matchesSubset(asWanted, live)
  // If no image digest changes and no task restarts, the deployment does not need the image registry.
  // This lets the user scale a service while the registry is down.
  const unresolved = services.filter(({ isUntold }) => isUntold)
  const isOffline =
    !isAsWanted &&
    unresolved.length > 0 &&
    unresolved.every(({ wanted, difference }) => wanted.digest !== '' && difference?.restarts === false)
  const imagesFound = queries.images && !isOffline ? [{ ...queries.images, is: { found: true } }] : []
  const imagesGoal = images?.found ? [] : imagesFound
  const pins = services.flatMap(({ imageAt, image, wanted: { digest } }) =>
    digest === '' ? [] : { ...imageAt, image: `${image}@${digest}` },
  )
  const scaled = services.filter(({ name, before }) => before && spec.keep?.replicas?.includes(name))
  const replicas = Object.fromEntries(
    scaled.map(({ name }) => [name, { fact: queries.tasks, pick: `services.${name}.wanted` }]),
  )
  const beforeRelease = planBeforeRelease(topology, stack, pins)
  // If the previous release was interrupted, treat the `beforeRelease` commands that it ran as part of this release.
  const earlierCommands = (releases?.[0]?.outcome === 'unfinished' && releases[0].commands) || []
  return {
    ...{ spec, manager, tasks, releases, services, beforeRelease },
    commands: [...new Set([...earlierCommands.map(({ text }) => text), ...(beforeRelease?.commands ?? [])])],
    tasksQuery: queries.tasks,
    before: live?.services ?? {},
    removed: isPruning ? (live?.extra ?? []) : [],
    title: `Deploy stack ${spec.name}`,
    changed: services.flatMap(service =>
      live !== undefined && describeService(service).length > 0 ? service.name : [],
    ),
    notes: [
      ...(beforeRelease?.notes ?? []),

      ...describeDeployment(stack, isPruning),
    ],
    requires: [...imagesFound, ...listChecksOfAssumedVariables(stack)],
    goal: [...imagesGoal, { ...queries.services, is: asWanted }, ...(beforeRelease?.goal ?? [])],
    isGoalMet: isAsWanted && imagesGoal.length === 0 && !beforeRelease?.goal.length,
    ops: buildDeployOps(topology.name, spec, declared, {
      pins,
      isPruning,
      unused: listRemovableSecretsAndConfigs(stack),
      adoptedConfigs: live?.adoptedConfigs ?? {},
      replicas,
      isOffline,
    }),
    values: collectVariablesOfNewRelease(stack.written, declared, releases),
  }
}

/**
 * Returns a check that keeps a deployment from overwriting variables that must keep their deployed values.
 * It is needed if those values were unreadable at planning time, as before a restore. The plan then uses the playbook's values.
 */
function listChecksOfAssumedVariables({ spec, manager, releases }: StackObservation): readonly Check[] {
  const assumedValues = filterByName(spec.variables, name => listPreservedVariables(spec).includes(name))
  const knowsDeployedValues = Boolean(releases)
  // Undefined means that we got no answer. Null means that the host is not a manager yet, so nothing is deployed.
  const ifReleased = releases === undefined ? selectUnkeptVariables(spec) : {}
  if (knowsDeployedValues || Object.keys({ ...assumedValues, ...ifReleased }).length === 0) return []
  const args = { stack: spec.name, values: assumedValues, ifReleased }
  return [{ ...factQuery(overwrittenVariablesFact, manager, args), is: [] }]
}

/**
 * Lists the old secrets and configs that no retained release uses.
 * Empty until the current release is up, as a rollback may need them.
 */
function listRemovableSecretsAndConfigs(stack: StackObservation): readonly string[] {
  const { spec, live, tasks, releases } = stack
  const deploysOnlySomeServices = spec.selected !== undefined
  if (!live || !releases || !tasks?.ready || deploysOnlySomeServices) return []
  const retainedBesideNewRelease = releases.slice(0, RETAINED_RELEASES - 1)
  const neededForRollback = retainedBesideNewRelease.flatMap(({ objects = [] }) => objects)
  return live.unused.filter(object => !neededForRollback.includes(object))
}

function buildPruneStep({ spec, manager, queries, live }: StackObservation): readonly Step[] {
  if (!live || live.old.length === 0) return []
  return [
    {
      ...defaults,
      id: `stack.prune@${manager}:${spec.name}`,
      kind: 'stack.prune',
      title: `Remove ${live.old.join(', ')}`,
      host: manager,
      run: [stackScriptOp(removeScript, 'remove', live.old)],
      goal: [buildObjectsGoneCheck(queries.services, live.old)],
      takes: { p50Seconds: 1, p90Seconds: 5 },
    },
  ]
}

function buildRemoveStacksStep(topology: Topology, facts: Facts): readonly Step[] {
  const query = formerStacksQuery(topology, pickStackManager(topology, facts))
  const former = lookUpAnswer(query, facts) ?? []
  if (former.length === 0) return []
  return [
    {
      ...defaults,
      id: `stack.remove@${query.host}`,
      kind: 'stack.remove',
      title: `Remove stack ${former.join(', ')}; keep the volumes`,
      host: query.host,
      run: [stackScriptOp(removeStacksScript, 'remove-stacks', former)],
      goal: [{ ...query, is: [] }],
      risk: 'interrupts',
      takes: { p50Seconds: 2, p90Seconds: 15 },
    },
  ]
}

export const awaitStackClients: StepPlanner = ({ topology, facts, after }) =>
  listSelectedStacks(topology).flatMap(({ spec }): Step | [] => {
    const served = buildServedCheck(spec, pickStackManager(topology, facts))
    if (!served) return []
    return {
      ...defaults,
      id: `stack.answer@${served.host}:${spec.name}`,
      kind: 'stack.answer',
      title: `Wait until stack ${spec.name} answers clients`,
      host: served.host,
      needs: after,
      run: [{ await: [served], withinSeconds: Math.min(spec.timeoutSeconds, SERVED_WITHIN_SECONDS) }],
      goal: [served],
      undo: NO_UNDO,
      takes: { p50Seconds: 1, p90Seconds: 10 },
    }
  })
