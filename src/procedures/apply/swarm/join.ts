import { type ClusterSpec, getClusterSectionName } from '../../../compile/clusterSpec.ts'
import { findManagersWithQuorum, getHaltReason } from '../../../diagnosis/hosts.ts'
import { stepDefaults, execOp } from '../../../os/steps.ts'
import { type Facts, isFact } from '../../../plan/fact.ts'
import { isIpAddress } from '../../../plan/ip.ts'
import type { Change, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { postToEngineApi, buildJsonBody } from '../../../products/docker/api.ts'
import { engineRunningCheck } from '../../../products/docker/engine.ts'
import { buildLeaveSwarmOp, buildRemoveDeadNodesOp } from '../../../products/docker/forceNewCluster.ts'
import {
  buildNodeIdRef,
  buildJoinTokenRef,
  buildHasQuorumCheck,
} from '../../../products/docker/swarmChecks.ts'
import { buildNodeByNameCheck } from '../../../products/swarm/checks.ts'
import { getDataPathInterface } from '../../../products/swarm/networkRules.ts'
import { getEffects } from '../../../products/stepEffects.ts'

export const SWARM_LISTEN_ADDRESS = '0.0.0.0:2377'

type Role = 'manager' | 'worker'

/**
 * Returns the cluster without the nodes that are locked, failed or pending.
 * Returns undefined if leaving them out could hide an existing swarm, because the plan would then create a second swarm.
 */
export function dropUnavailableNodesIfSafe<Spec extends ClusterSpec>(
  cluster: Spec,
  facts: Facts,
): Spec | undefined {
  const isAvailable = (host: HostName): boolean => getHaltReason(facts, host) === undefined
  const hasLeader = findManagersWithQuorum(cluster.managers, facts).length > 0
  if (!hasLeader && !cluster.managers.every(isAvailable)) return undefined
  const { managers, workers } = cluster
  return { ...cluster, managers: managers.filter(isAvailable), workers: workers.filter(isAvailable) }
}

export function isJoinStep(step: Pick<Step, 'kind'>): boolean {
  const { joins } = getEffects(step)
  return joins === 'manager' || joins === 'worker'
}

/** Returns the IP address or interface that a node advertises. Docker takes no DNS name, and chooses by itself if it gets none. */
export function chooseAdvertiseAddress({ hosts, swarm }: Topology, host: HostName): string | undefined {
  const address = hosts[host]?.address ?? ''
  return swarm?.advertiseAddr ?? (isIpAddress(address) ? address : undefined)
}

export function buildSwarmInitOrJoinRequestFields(
  topology: Topology,
  host: HostName,
): { readonly [field: string]: string } {
  const { ucp, swarm } = topology
  const advertised = chooseAdvertiseAddress(topology, host)
  const availability = swarm?.nodes?.[host]?.availability
  const dataPath = ucp ? getDataPathInterface(ucp) : swarm?.dataPathAddr
  return {
    ...(advertised !== undefined && { AdvertiseAddr: advertised }),
    ...(dataPath !== undefined && { DataPathAddr: dataPath }),
    ...(availability !== undefined && { Availability: availability }),
  }
}

/** Joins a host to the swarm through the Docker Engine API, which keeps the join token out of process arguments. */
export function buildJoinSwarmOp(
  topology: Topology,
  host: HostName,
  primaryManager: HostName,
  role: Role,
): Op {
  const managersSwarmInfo = { fact: 'docker.swarm', host: primaryManager }
  const ipAtRunTime = { fact: managersSwarmInfo, pick: 'nodeAddr' }
  const isIpv6 = topology.hosts[primaryManager]?.address.includes(':') === true
  const body = buildJsonBody({
    ListenAddr: SWARM_LISTEN_ADDRESS,
    ...buildSwarmInitOrJoinRequestFields(topology, host),
    RemoteAddrs: [{ join: isIpv6 ? ['[', ipAtRunTime, ']:2377'] : [ipAtRunTime, ':2377'] }],
    JoinToken: buildJoinTokenRef(primaryManager, role),
  })
  // The join timeout message is not a failure: the engine keeps joining in the background.
  const anyErrorButJoinTimeout = String.raw`"message"\s*:\s*"(?!Timeout was reached before node joined)`
  return postToEngineApi('/swarm/join', body, anyErrorButJoinTimeout)
}

export function buildJoinSwarmStep(
  topology: Topology,
  [host, role]: readonly [HostName, Role],
  primaryManager: HostName,
  needs: readonly StepId[],
  details: Pick<Step, 'title' | 'section' | 'goal' | 'withinSeconds' | 'takes'>,
): Step {
  const section = getClusterSectionName(topology)
  const isManager = role === 'manager'
  return {
    ...stepDefaults,
    kind: isManager ? `${section}.joinManager` : `${section}.joinWorker`,
    ...details,
    undo: buildJoinUndo(host, primaryManager, isManager),
    id: `${section}.join@${host}`,
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      { fact: 'docker.swarm', host, is: { state: 'inactive' } },
      buildHasQuorumCheck(primaryManager),
    ],
    run: [buildJoinSwarmOp(topology, host, primaryManager, role)],
  }
}

/** Undoes a join: the host leaves the swarm, and its node is deleted once the managers list it as down. */
function buildJoinUndo(host: HostName, primaryManager: HostName, isManager: boolean): Change {
  const demoteOps = [
    execOp(['docker', 'node', 'demote', buildNodeIdRef(host)], 60, primaryManager),
    { await: [buildNodeByNameCheck(primaryManager, host, { role: 'worker' })], withinSeconds: 120 },
  ]
  return {
    goal: [
      { fact: 'docker.swarm', host, is: { state: 'inactive' } },
      { fact: 'docker.node', host: primaryManager, args: { name: host }, is: null },
    ],
    run: [
      ...(isManager ? demoteOps : []),
      buildLeaveSwarmOp(),
      { await: [buildNodeByNameCheck(primaryManager, host, { state: 'down' })], withinSeconds: 120 },
      buildRemoveDeadNodesOp(primaryManager, host),
    ],
    withinSeconds: 30,
  }
}

/** Cancels a swarm join that never completed. Refuses if the host has a node certificate, which proves an earlier membership. */
export const CANCEL_JOIN_SCRIPT = `root=$(docker info --format '{{.DockerRootDir}}') || exit
case $(docker info --format '{{.Swarm.LocalNodeState}}|{{.Swarm.NodeID}}') in
'pending|' | 'error|')
  [ ! -e "$root/swarm/certificates/swarm-node.crt" ] ||
    { echo 'runbook: this host has already joined a swarm: check which swarm it is in' >&2; exit 3; }
  exec docker swarm leave --force ;;
esac`

/** Adds a first command to a swarm join step that cancels the host's timed-out join, because Docker refuses a second join. */
export function prependCancelOfStuckJoin(step: Step): Step {
  if (!isJoinStep(step)) return step
  const cancelJoinOp = execOp(['sh', '-c', CANCEL_JOIN_SCRIPT, 'runbook-docker-give-up-join'], 120)
  return {
    ...step,
    title: `${step.title}, after cancelling its failed join`,
    requires: step.requires.map(check =>
      isFact(check.fact, 'docker.swarm') && check.host === step.host
        ? { ...check, is: { nodeId: null } }
        : check,
    ),
    run: [cancelJoinOp, ...step.run],
  }
}
