import { type ClusterSpec, getClusterSpec } from '../../compile/clusterSpec.ts'
import type { StepPlanner } from '../../compile/product.ts'
import { diagnoseHost, reportsNoSwarm, isActiveNode } from '../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { listNodeHosts } from '../../diagnosis/volumes.ts'
import { stepDefaults } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, FactRef, HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { keepalivedQuery } from '../../products/balancer/addressFacts.ts'
import {
  listKeepalivedHostsInRemovalOrder,
  hasSharedAddress,
  buildRemoveAddressSteps,
} from '../../products/balancer/addressSteps.ts'
import { sweepDtrOp } from '../../products/dtr/commands.ts'
import { buildFreeGossipPortOp, buildLeaveSwarmOp } from '../../products/docker/forceNewCluster.ts'
import { dtrHelperContainerQuery, dtrReplicaQuery } from '../../products/dtr/queries.ts'
import { runInstallerOp, buildUninstallCommand, sweepUcpOp } from '../../products/ucp/commands.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'

const irreversibleStep = { ...stepDefaults, risk: 'irreversible' } as const

/** Removes DTR's containers and volumes from every host. Images on shared storage are kept. */
export const removeDtr: StepPlanner = ({ topology, after }) =>
  (topology.ucp ? listNodeHosts(topology) : []).map((host): Step => ({
    ...irreversibleStep,
    id: `dtr.sweep@${host}`,
    kind: 'dtr.sweep',
    title: `Remove the registry and its locally stored images on ${host}`,
    section: 'Registry goes',
    host,
    needs: after,
    requires: [{ ...dtrHelperContainerQuery({ host }), is: { running: false } }],
    run: [sweepDtrOp],
    goal: [
      { ...dtrReplicaQuery({ host }), is: null },
      { ...dtrHelperContainerQuery({ host }), is: { running: false, left: false } },
    ],
    withinSeconds: 60,
    takes: { p50Seconds: 20, p90Seconds: 120 },
  }))

/** Runs UCP's uninstaller on one manager, if any manager can still run it. The uninstaller cleans all nodes. */
export const uninstallUcp: StepPlanner = ({ topology, facts, after }) => {
  const { ucp } = topology
  const manager = ucp && findUcpUninstallerHostAndImage(ucp, facts)
  if (!ucp || !manager) return []
  return [
    {
      ...irreversibleStep,
      id: `ucp.uninstall@${manager.host}`,
      kind: 'ucp.uninstall',
      title: `Uninstall UCP ${manager.version} from all nodes`,
      section: 'UCP goes',
      host: manager.host,
      needs: after,
      requires: [
        { fact: 'docker.swarm', host: manager.host, is: { state: 'active', manager: true, quorum: true } },
        ...listNodeHosts(topology).map(host => ({ ...dtrReplicaQuery({ host }), is: null })),
      ],
      run: [runInstallerOp(buildUninstallCommand(manager.image, manager.host))],
      goal: listNodeHosts(topology).map((host): Check => ({ fact: 'ucp.node', host, is: null })),
      withinSeconds: 300,
      takes: { p50Seconds: 120, p90Seconds: 600 },
    },
  ]
}

export function listAddressQueries({ loadBalancer: spec }: Topology): readonly FactRef[] {
  return hasSharedAddress(spec) ? spec.hosts.map(keepalivedQuery) : []
}

/** Removes the load balancers' virtual IP address and leaves the load balancers themselves installed. */
export const removeSharedAddress: StepPlanner = ({ topology: { loadBalancer: spec }, facts, after }) =>
  hasSharedAddress(spec)
    ? buildRemoveAddressSteps(listKeepalivedHostsInRemovalOrder(spec.hosts, facts), after, facts)
    : []

/** Makes the workers, then each manager, leave the swarm, and removes UCP's leftovers from each host. */
export const dissolveSwarm: StepPlanner = ({ topology, facts, after }) => {
  const { ucp } = topology
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const lastManager = pickActiveManager(spec, facts)
  const managers = [...spec.managers.filter(host => host !== lastManager), lastManager]
  const requires = (host: HostName): readonly Check[] =>
    ucp ? [{ ...dtrReplicaQuery({ host }), is: null }] : []
  const workers = spec.workers.map(host => buildLeaveSwarmStep(host, requires(host), after))
  const managerSteps = chainSteps(
    workers.length > 0 ? workers.map(step => step.id) : after,
    managers.map(host => buildLeaveSwarmStep(host, requires(host), [])),
  )
  if (!ucp) return [...workers, ...managerSteps]
  const uninstallerHost = findUcpUninstallerHostAndImage(ucp, facts)?.host
  return [...workers, ...managerSteps].flatMap(step => [
    step,
    buildRemoveUcpLeftoversStep(step.host, [step.id], uninstallerHost),
  ])
}

function buildLeaveSwarmStep(host: HostName, requires: readonly Check[], needs: readonly StepId[]): Step {
  return {
    ...irreversibleStep,
    id: `docker.leave@${host}`,
    kind: 'docker.leave',
    title: `Make ${host} leave the swarm permanently`,
    section: 'Swarm goes',
    host,
    needs,
    requires,
    // A swarm manager can only leave with --force.
    run: [buildLeaveSwarmOp('--force'), buildFreeGossipPortOp()],
    goal: [{ fact: 'docker.swarm', host, is: { state: 'inactive' } }],
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 60 },
  }
}

/** Removes UCP's leftover containers and volumes from a host, unless UCP's uninstaller has already done so. */
function buildRemoveUcpLeftoversStep(
  host: HostName,
  needs: readonly StepId[],
  uninstallerHost: HostName | undefined,
): Step {
  const noLeftoversCheck: Check = { fact: 'ucp.remains', host, is: { containers: 0, volumes: 0 } }
  return {
    ...irreversibleStep,
    id: `ucp.sweep@${host}`,
    kind: 'ucp.sweep',
    title: `Delete UCP's containers and volumes on ${host}`,
    section: 'Swarm goes',
    host,
    needs,
    requires: [{ fact: 'docker.swarm', host, is: { state: 'inactive' } }],
    run: [sweepUcpOp],
    goal: [noLeftoversCheck],
    withinSeconds: 5,
    takes: { p50Seconds: 10, p90Seconds: 60 },
    ...(uninstallerHost === undefined
      ? {}
      : { mayFollow: { checks: [noLeftoversCheck], hosts: [uninstallerHost] } }),
  }
}

function findUcpUninstallerHostAndImage(
  ucp: UcpSpec,
  facts: Facts,
): { readonly host: HostName; readonly version: string; readonly image: string } | undefined {
  const host = pickActiveManager(ucp, facts)
  const node = lookUpAnswer(ucpNodeQuery(host), facts)
  if (!diagnoseHost(facts, host).seesLeader || !node) return undefined
  const { version, image } = node
  const repository = image.split('/').slice(0, -1).join('/')
  return { host, version, image: `${repository}/ucp:${version}` }
}

export function listUncheckedUninstallerCandidates(ucp: UcpSpec, facts: Facts): readonly HostName[] {
  const hasConfirmedUninstallerHost = findUcpUninstallerHostAndImage(ucp, facts) !== undefined
  if (hasConfirmedUninstallerHost) return []
  return ucp.managers.filter(host => {
    const { is: state, engine, seesLeader } = diagnoseHost(facts, host)
    const isSwarmStateUnread = state === 'unknown' || engine === 'stopped'
    const isUcpStateUnread = seesLeader && lookUpAnswer(ucpNodeQuery(host), facts) === undefined
    return isSwarmStateUnread || isUcpStateUnread
  })
}

export function pickActiveManager(spec: ClusterSpec, facts: Facts): HostName {
  const manager = pickPrimaryManager(spec, facts)
  if (!reportsNoSwarm(facts, manager)) return manager
  return spec.managers.find(host => isActiveNode(facts, host)) ?? manager
}
