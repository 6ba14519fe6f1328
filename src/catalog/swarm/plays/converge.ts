import type { Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { NodeSpec, SwarmSpec, Topology } from '../../../playbook/topology.ts'
import { postToEngineApi } from '../../docker/api.ts'
import { engineRunningCheck } from '../../docker/engine.ts'
import { hasStuckJoin } from '../../docker/preflight.ts'
import { buildNodeIdRef } from '../../docker/swarmFacts.ts'
import { SET_AUTOLOCK_SCRIPT } from '../../docker/unlock.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Play } from '../../product.ts'
import {
  pickPrimaryManager,
  buildSwarmManagerChecks,
  buildSwarmWorkerChecks,
  buildNodeByNameCheck,
} from '../../ucp/cluster.ts'
import { askSwarmSettings, SWARM_DEFAULTS } from '../facts.ts'
import { markIfAlreadyMember } from '../returning.ts'
import { buildRemoveDeadNodeSteps } from './depart.ts'
import {
  prependCancelOfStuckJoin,
  buildJoinSwarmStep,
  SWARM_LISTEN_ADDRESS,
  withoutUnavailableNodes,
  buildNodeRequestFields,
} from './join.ts'
import { buildDemoteToWorkerStep, mapNodesByHostname, buildPromoteWorkerStep } from './roles.ts'

const MANAGERS = 'Swarm managers'
const WORKERS = 'Swarm workers'
const NODES = 'Swarm nodes'

/** Builds the swarm in this order: first manager, other managers one by one, demotions, workers, settings. */
export const convergeSwarm: Play = ({ topology, facts, after }) => {
  const spec = topology.swarm && withoutUnavailableNodes(topology.swarm, facts)
  if (!spec) return []
  const first = pickPrimaryManager(spec, facts)
  const removalSteps = buildRemoveDeadNodeSteps({ topology, facts }, after)
  const init = buildInitSwarmStep(
    topology,
    spec,
    first,
    removalSteps.length > 0 ? removalSteps.slice(-1).map(step => step.id) : after,
  )
  const members = mapNodesByHostname(spec, facts)
  const entries: Step[] = [init]
  const last = (): readonly StepId[] => entries.slice(-1).map(step => step.id)
  for (const host of spec.managers.filter(manager => manager !== first)) {
    const member = members.get(host)
    entries.push(
      member?.role === 'worker'
        ? buildPromoteWorkerStep(member, first, last())
        : buildJoinManagerStep(topology, host, first, last()),
    )
  }
  const managed = last()
  const former = spec.workers
    .flatMap(host => members.get(host) ?? [])
    .filter(({ role }) => role === 'manager')
  for (const member of former) entries.push(buildDemoteToWorkerStep(member, first, spec.managers, last()))
  const settings = spec.autolock === undefined ? [] : [buildSetAutolockStep(spec.autolock, first, last())]
  const isFormer = (host: HostName): boolean => members.get(host)?.role === 'manager'
  for (const host of spec.workers.filter(host => !isFormer(host)))
    entries.push(buildJoinWorkerStep(topology, host, first, managed))
  return [
    ...removalSteps,
    ...entries,
    ...buildConfigureNodeSteps(spec, first, entries, members),
    ...settings,
  ].map(step =>
    markIfAlreadyMember(
      hasStuckJoin(facts, step.host) ? prependCancelOfStuckJoin(step) : step,
      topology,
      spec,
      first,
      facts,
    ),
  )
}

function buildJoinManagerStep(
  topology: Topology,
  host: HostName,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  return buildJoinSwarmStep(topology, [host, 'manager'], primaryManager, needs, {
    title: `Join ${host} as a manager`,
    section: MANAGERS,
    goal: buildSwarmManagerChecks(host, primaryManager),
    withinSeconds: 300,
    takes: { p50Seconds: 10, p90Seconds: 60 },
  })
}

function buildJoinWorkerStep(
  topology: Topology,
  host: HostName,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  return buildJoinSwarmStep(topology, [host, 'worker'], primaryManager, needs, {
    title: `Join ${host} as a worker`,
    section: WORKERS,
    goal: buildSwarmWorkerChecks(host, primaryManager),
    withinSeconds: 300,
    takes: { p50Seconds: 5, p90Seconds: 60 },
  })
}

/** Uses the engine API because `docker swarm init` would print a join token. */
function buildInitSwarmStep(
  topology: Topology,
  spec: SwarmSpec,
  host: HostName,
  needs: readonly StepId[],
): Step {
  const { dataPathPort, defaultAddrPool, defaultAddrPoolMaskLength: length } = spec
  const body = {
    ListenAddr: SWARM_LISTEN_ADDRESS,
    ...buildNodeRequestFields(topology, host),
    ...(dataPathPort !== undefined && { DataPathPort: dataPathPort }),
    ...(defaultAddrPool && { DefaultAddrPool: defaultAddrPool }),
    // Docker rejects an address pool without a subnet size.
    ...((defaultAddrPool ?? length) !== undefined && { SubnetSize: length ?? SWARM_DEFAULTS.subnetSize }),
  }
  return {
    ...stepDefaults,
    id: `swarm.init@${host}`,
    kind: 'swarm.init',
    title: `Start the swarm on ${host}`,
    section: MANAGERS,
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      { fact: 'docker.swarm', host, is: { state: 'inactive' } },
    ],
    goal: buildSwarmManagerChecks(host, host),
    run: [postToEngineApi('/swarm/init', JSON.stringify(body), { timeoutSeconds: 60 })],
    withinSeconds: 180,
    takes: { p50Seconds: 3, p90Seconds: 30 },
  }
}

function buildSetAutolockStep(enabled: boolean, host: HostName, needs: readonly StepId[]): Step {
  return {
    ...stepDefaults,
    id: `swarm.autolock@${host}`,
    kind: 'swarm.autolock',
    title: enabled
      ? 'Have managers wait for a key whenever their engine restarts'
      : 'Let managers restart without a key',
    section: 'Swarm settings',
    host,
    needs,
    requires: buildSwarmManagerChecks(host, host),
    goal: [{ ...askSwarmSettings(host), is: { autolock: enabled } }],
    run: [
      {
        exec: { argv: ['sh', '-c', SET_AUTOLOCK_SCRIPT, 'runbook-docker-autolock', String(enabled)] },
        timeoutSeconds: 60,
      },
    ],
    withinSeconds: 30,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}

/** Returns steps that set node labels and availability, each after the node's join or role change in `entries`. */
function buildConfigureNodeSteps(
  spec: SwarmSpec,
  primaryManager: HostName,
  joinSteps: readonly Step[],
  currentNodes: ReturnType<typeof mapNodesByHostname>,
): readonly Step[] {
  const { nodes = {} } = spec
  return joinSteps.flatMap(({ id, goal }) => {
    // A demotion step runs on another manager, so read the demoted host from the step's success checks.
    const host = goal.find(({ fact }) => fact === 'docker.swarm')?.host
    const nodeSettings = host === undefined ? undefined : nodes[host]
    if (host === undefined || !nodeSettings) return []
    const step = buildConfigureNodeStep(nodeSettings, host, primaryManager, [id])
    // A new node gets its availability when it joins, so after the join step this step may have nothing to do.
    const checks = step.goal.filter(({ fact }) => fact === 'docker.node')
    return [currentNodes.has(host) ? step : { ...step, mayFollow: { checks, hosts: [host] } }]
  })
}

function buildConfigureNodeStep(
  { labels = {}, availability }: NodeSpec,
  host: HostName,
  primaryManager: HostName,
  needs: readonly StepId[],
): Step {
  const names = Object.keys(labels).sort()
  const goal: readonly Check[] = [
    ...(names.length > 0
      ? [{ fact: 'docker.nodelabels', host: primaryManager, args: { name: host }, is: { labels } }]
      : []),
    ...(availability === undefined ? [] : [buildNodeByNameCheck(primaryManager, host, { availability })]),
  ]
  const flags = [
    ...names.flatMap(name => ['--label-add', `${name}=${labels[name] ?? ''}`]),
    ...(availability === undefined ? [] : ['--availability', availability]),
  ]
  const update = (updateFlags: readonly string[]): Op => ({
    exec: { argv: ['docker', 'node', 'update', ...updateFlags, buildNodeIdRef(host)] },
    ...(host === primaryManager ? {} : { on: primaryManager }),
    timeoutSeconds: 60,
  })
  const changes = [
    ...names.map(name => `${name}=${labels[name] ?? ''}`),
    ...(availability === undefined ? [] : [`availability ${availability}`]),
  ]
  return {
    ...stepDefaults,
    id: `swarm.node@${host}`,
    kind: 'swarm.node',
    title: `Set on node ${host}: ${changes.join(', ')}`,
    section: NODES,
    host,
    needs,
    requires: [
      { fact: 'docker.swarm', host: primaryManager, is: { state: 'active', manager: true, quorum: true } },
    ],
    goal,
    run: [update(flags)],
    withinSeconds: 30,
    risk: availability === 'drain' ? 'interrupts' : 'none',
    takes: { p50Seconds: 2, p90Seconds: 10 },
    ...(availability === undefined || availability === 'active'
      ? {}
      : {
          undo: {
            goal: [buildNodeByNameCheck(primaryManager, host, { availability: 'active' })],
            run: [update(['--availability', 'active'])],
            withinSeconds: 30,
          },
        }),
  }
}
