import type { StepPlanner } from '../../../compile/product.ts'
import { diagnoseHost } from '../../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { stepDefaults, execOp } from '../../../os/steps.ts'
import { afterLast } from '../../../plan/dependencies.ts'
import { isFact } from '../../../plan/fact.ts'
import type { Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { NodeSpec, SwarmSpec, Topology } from '../../../playbook/topology.ts'
import { postToEngineApi } from '../../../products/docker/api.ts'
import { engineRunningCheck } from '../../../products/docker/engine.ts'
import { buildNodeIdRef, buildHasQuorumCheck } from '../../../products/docker/swarmChecks.ts'
import { SET_AUTOLOCK_SCRIPT } from '../../../products/docker/unlock.ts'
import {
  buildSwarmManagerChecks,
  buildSwarmWorkerChecks,
  buildNodeByNameCheck,
} from '../../../products/swarm/checks.ts'
import { swarmSettingsQuery, SWARM_DEFAULTS } from '../../../products/swarm/facts.ts'
import { buildRemoveDeadNodeSteps } from './depart.ts'
import {
  prependCancelOfStuckJoin,
  buildJoinSwarmStep,
  SWARM_LISTEN_ADDRESS,
  dropUnavailableNodesIfSafe,
  buildSwarmInitOrJoinRequestFields,
} from './join.ts'
import { buildNetworkSteps } from './networks.ts'
import { withSkipIfNodeReconnectsByItself } from './returning.ts'
import { buildDemoteToWorkerStep, indexCurrentSwarmNodesByHostname, buildPromoteWorkerStep } from './roles.ts'

const MANAGERS = 'Swarm managers'
const WORKERS = 'Swarm workers'
const NODES = 'Swarm nodes'

/** Builds the swarm in this order: first manager, other managers one by one, demotions, workers, settings. */
export const convergeSwarm: StepPlanner = ({ topology, facts, after }) => {
  const swarm = topology.swarm && dropUnavailableNodesIfSafe(topology.swarm, facts)
  if (!swarm) return []
  const primary = pickPrimaryManager(swarm, facts)
  const nodes = indexCurrentSwarmNodesByHostname(swarm, facts)
  const removalSteps = buildRemoveDeadNodeSteps({ topology, facts }, after)
  const memberSteps = [buildInitSwarmStep(topology, primary, afterLast(removalSteps, after))]
  for (const host of swarm.managers.filter(manager => manager !== primary)) {
    const node = nodes.get(host)
    if (node?.role === 'worker')
      memberSteps.push(buildPromoteWorkerStep(node, primary, afterLast(memberSteps)))
    else memberSteps.push(buildJoinStep(topology, [host, 'manager'], primary, afterLast(memberSteps)))
  }
  const afterManagers = afterLast(memberSteps)
  for (const node of swarm.workers.flatMap(host => nodes.get(host) ?? []))
    if (node.role === 'manager')
      memberSteps.push(buildDemoteToWorkerStep(node, primary, swarm.managers, afterLast(memberSteps)))
  const autolockSteps =
    swarm.autolock === undefined
      ? []
      : [buildSetAutolockStep(swarm.autolock, primary, afterLast(memberSteps))]
  for (const host of swarm.workers.filter(worker => nodes.get(worker)?.role !== 'manager'))
    memberSteps.push(buildJoinStep(topology, [host, 'worker'], primary, afterManagers))
  const configureSteps = buildStepsToConfigureNodesAfterJoin(swarm, primary, memberSteps, nodes)
  const rejoining = configureSteps.filter(({ host }) => !nodes.has(host))
  return [
    ...withSideEffectsOnLast(removalSteps, listNodeSettingsGoneChecks(rejoining)),
    ...memberSteps,
    ...configureSteps,
    ...autolockSteps,
    ...buildNetworkSteps(swarm, primary, afterManagers),
  ]
    .map(step => (diagnoseHost(facts, step.host).is === 'joining' ? prependCancelOfStuckJoin(step) : step))
    .map(step => withSkipIfNodeReconnectsByItself(step, swarm, primary, facts))
}

/** Tells the planner that a removed node loses its labels and availability, so that they are set again when the host rejoins. */
function listNodeSettingsGoneChecks(configureNodeSteps: readonly Step[]): readonly Check[] {
  const noSuchNode = null
  const labelAndAvailabilityChecks = configureNodeSteps.flatMap(({ goal }) => goal)
  return labelAndAvailabilityChecks.map(check => ({ ...check, is: noSuchNode }))
}

function withSideEffectsOnLast(steps: readonly Step[], sideEffects: readonly Check[]): readonly Step[] {
  const last = steps.at(-1)
  return last && sideEffects.length > 0 ? steps.with(-1, { ...last, leaves: sideEffects }) : steps
}

function buildJoinStep(
  topology: Topology,
  [host, role]: readonly [HostName, 'manager' | 'worker'],
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  const isManager = role === 'manager'
  return buildJoinSwarmStep(topology, [host, role], primaryManager, needs, {
    title: `Join ${host} as a ${role}`,
    section: isManager ? MANAGERS : WORKERS,
    goal: (isManager ? buildSwarmManagerChecks : buildSwarmWorkerChecks)(host, primaryManager),
    withinSeconds: 300,
    takes: { p50Seconds: isManager ? 10 : 5, p90Seconds: 60 },
  })
}

/** Creates the swarm through the Docker Engine API, because `docker swarm init` would print the secret join token. */
export function buildInitSwarmStep(
  topology: Topology,
  host: HostName,
  needs: readonly StepId[],
  labels?: { readonly [name: string]: string },
): Step {
  const { dataPathPort, defaultAddrPool, defaultAddrPoolMaskLength: maskLength } = topology.swarm ?? {}
  const body = {
    ListenAddr: SWARM_LISTEN_ADDRESS,
    ...(labels && { Spec: { Labels: labels } }),
    ...buildSwarmInitOrJoinRequestFields(topology, host),
    ...(dataPathPort !== undefined && { DataPathPort: dataPathPort }),
    ...(defaultAddrPool && { DefaultAddrPool: defaultAddrPool }),
    // Docker rejects an address pool without a subnet size.
    ...((defaultAddrPool ?? maskLength) !== undefined && {
      SubnetSize: maskLength ?? SWARM_DEFAULTS.subnetSize,
    }),
  }
  return {
    ...stepDefaults,
    id: `swarm.init@${host}`,
    kind: 'swarm.init',
    title: `Create the swarm on ${host}`,
    section: MANAGERS,
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      { fact: 'docker.swarm', host, is: { state: 'inactive' } },
    ],
    goal: buildSwarmManagerChecks(host, host),
    run: [postToEngineApi('/swarm/init', JSON.stringify(body))],
    withinSeconds: 180,
    takes: { p50Seconds: 3, p90Seconds: 30 },
  }
}

function buildSetAutolockStep(enabled: boolean, host: HostName, needs: readonly StepId[]): Step {
  return {
    ...stepDefaults,
    id: `swarm.autolock@${host}`,
    kind: 'swarm.autolock',
    title: enabled ? "Turn on the swarm's autolock" : "Turn off the swarm's autolock",
    section: 'Swarm settings',
    host,
    needs,
    requires: buildSwarmManagerChecks(host, host),
    goal: [{ ...swarmSettingsQuery(host), is: { autolock: enabled } }],
    run: [execOp(['sh', '-c', SET_AUTOLOCK_SCRIPT, 'runbook-docker-autolock', String(enabled)], 60)],
    withinSeconds: 30,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}

function buildStepsToConfigureNodesAfterJoin(
  { nodes: settingsByHost = {} }: SwarmSpec,
  primaryManager: HostName,
  joinSteps: readonly Step[],
  existingNodes: ReturnType<typeof indexCurrentSwarmNodesByHostname>,
): readonly Step[] {
  return joinSteps.flatMap(joinStep => {
    // Find the node that this step joins or demotes, from the step's success check.
    // We cannot use `joinStep.host`, because a demotion runs on another manager.
    const host = joinStep.goal.find(({ fact }) => isFact(fact, 'docker.swarm'))?.host
    if (host === undefined || !settingsByHost[host]) return []
    const step = buildConfigureNodeStep(settingsByHost[host], host, primaryManager, [joinStep.id])
    const isNewNode = !existingNodes.has(host)
    return [isNewNode ? withSkipIfJoinSetsAvailability(step, host) : step]
  })
}

/** The join request already sets a new node's availability, so this step may turn out to be unnecessary. */
function withSkipIfJoinSetsAvailability(step: Step, host: HostName): Step {
  const availabilityChecks = step.goal.filter(({ fact }) => isFact(fact, 'docker.node'))
  return { ...step, mayFollow: { checks: availabilityChecks, hosts: [host] } }
}

function buildConfigureNodeStep(
  { labels = {}, availability }: NodeSpec,
  host: HostName,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  const names = Object.keys(labels).sort()
  const changes = names.map(name => `${name}=${labels[name] ?? ''}`)
  const flags = changes.flatMap(label => ['--label-add', label])
  const goal: Check[] = []
  if (names.length > 0)
    goal.push({ fact: 'docker.nodelabels', host: primaryManager, args: { name: host }, is: { labels } })
  if (availability !== undefined) {
    changes.push(`availability ${availability}`)
    flags.push('--availability', availability)
    goal.push(buildNodeByNameCheck(primaryManager, host, { availability }))
  }
  const runOn = host === primaryManager ? undefined : primaryManager
  const update = (updateFlags: readonly string[]): Op =>
    execOp(['docker', 'node', 'update', ...updateFlags, buildNodeIdRef(host)], 60, runOn)
  return {
    ...stepDefaults,
    id: `swarm.node@${host}`,
    kind: 'swarm.node',
    title: `Update node ${host}: ${changes.join(', ')}`,
    section: NODES,
    host,
    needs,
    requires: [buildHasQuorumCheck(primaryManager)],
    goal,
    run: [update(flags)],
    withinSeconds: 30,
    risk: availability === 'drain' ? 'interrupts' : 'none',
    takes: { p50Seconds: 2, p90Seconds: 10 },
    ...((availability ?? 'active') !== 'active' && {
      undo: {
        goal: [buildNodeByNameCheck(primaryManager, host, { availability: 'active' })],
        run: [update(['--availability', 'active'])],
        withinSeconds: 30,
      },
    }),
  }
}
