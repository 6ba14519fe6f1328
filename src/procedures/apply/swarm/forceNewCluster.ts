import { getClusterSectionName } from '../../../compile/clusterSpec.ts'
import { stepDefaults, enableAndStartOps } from '../../../os/steps.ts'
import type { Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../../products/docker/api.ts'
import { engineRunningCheck } from '../../../products/docker/engine.ts'
import {
  buildRemoveDeadNodesOp,
  buildLeaveStaleSwarmCommand,
  buildNodesRemovedCheck,
  buildForceNewClusterCommand,
  buildForcedRaftSnapshotFinishedChecks,
} from '../../../products/docker/forceNewCluster.ts'
import { buildHasQuorumCheck } from '../../../products/docker/swarmChecks.ts'
import { swarmQuery } from '../../../products/docker/swarmFacts.ts'
import { buildNodeByNameCheck } from '../../../products/swarm/checks.ts'
import { buildUcpHealthyCheck, buildDatabasesRunningCheck } from '../../../products/ucp/cluster.ts'
import { buildClearManagerCommand } from '../../../products/ucp/repair.ts'
import { buildJoinSwarmOp } from './join.ts'
import type { Facts } from '../../../plan/fact.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'
import { findDecryptedKeyForNewCluster } from '../../../diagnosis/unlockKey.ts'

export const SURVIVOR_SECTION = 'Recovery on one manager'
const REJOIN_SECTION = 'Managers that rejoin'

export interface SurvivingManager {
  readonly topology: Topology
  readonly host: HostName
}

/** Makes a former manager leave its old swarm and removes UCP's leftovers. Does nothing if that swarm still has a leader. */
export function buildLeaveStaleSwarmOp({ ucp }: Pick<Topology, 'ucp'>): Op {
  const exec = ucp ? buildClearManagerCommand() : buildLeaveStaleSwarmCommand()
  return { exec, timeoutSeconds: 600, failsOn: FATAL_LINE }
}

/** Rebuilds a swarm that has lost its quorum from one surviving manager. Later steps wipe and rejoin the other managers. */
export function buildForceNewClusterStep(
  { topology, host }: SurvivingManager,
  facts: Facts = new Map(),
): Step {
  const ucpDatabases = topology.ucp ? ['ucp-kv', 'ucp-auth-store'] : []
  // The other nodes know the manager by this address, which need not be the playbook's.
  const address = getSwarmField(facts, host, 'nodeAddr') ?? topology.hosts[host]?.address ?? host
  const nodeKey = findDecryptedKeyForNewCluster(topology, facts, host)
  // Allow a Docker restart only with UCP. The recovery of a plain swarm does not warn the user about restarts.
  const mayRestart = topology.ucp !== undefined
  return {
    ...stepDefaults,
    id: `docker.refound@${host}`,
    kind: 'docker.refound',
    title: `Re-create the swarm with ${host} as its only manager`,
    section: SURVIVOR_SECTION,
    host,
    needs: [],
    // Do not require an 'active' swarm, because a manager that was restarted alone stays 'pending'. The script checks that there
    // is no leader. It asks several times, in case an election is under way.
    requires: [
      { fact: 'docker.swarm', host, is: { manager: true } },
      ...ucpDatabases.map(name => ({ fact: 'docker.container', host, args: { name }, is: {} })),
    ],
    run: [{ exec: buildForceNewClusterCommand(address, mayRestart, nodeKey), timeoutSeconds: 600 }],
    goal: [buildHasQuorumCheck(host), ...buildForcedRaftSnapshotFinishedChecks(host)],
    withinSeconds: 120,
    ...(topology.stacks && { interrupts: [`the stacks' tasks on ${host}, which the swarm may replace`] }),
    risk: 'irreversible',
    takes: { p50Seconds: 30, p90Seconds: 180 },
  }
}

export function buildRemoveLostNodesStep(
  { topology, host }: SurvivingManager,
  lostManagers: readonly HostName[],
  needs: readonly StepId[],
): Step {
  const section = getClusterSectionName(topology)
  return {
    ...stepDefaults,
    id: `${section}.forget@${host}`,
    kind: `${section}.forget`,
    title: `Remove ${lostManagers.join(', ')} from the swarm's node list; delete old swarm state before a rejoin`,
    section: SURVIVOR_SECTION,
    host,
    needs,
    requires: [buildHasQuorumCheck(host)],
    run: lostManagers.map(name => buildRemoveDeadNodesOp(host, name)),
    goal: [buildNodesRemovedCheck(host, lostManagers)],
    withinSeconds: 60,
    risk: 'irreversible',
    takes: { p50Seconds: 5, p90Seconds: 30 },
  }
}

/**
 * Starts Docker on a former manager, wipes its old swarm state and joins it to the rebuilt swarm.
 * All this is one step, so that two former managers never run with their old state at once. Together they could
 * revive the old swarm.
 */
export function buildRejoinManagerStep({ topology, host: primary }: SurvivingManager, host: HostName): Step {
  const { ucp } = topology
  const section = getClusterSectionName(topology)
  const readyManager = { role: 'manager', state: 'ready', reachability: 'reachable', doubles: 0 }
  const healthChecks = (manager: HostName): readonly Check[] =>
    ucp ? [buildUcpHealthyCheck(ucp, manager)] : []
  return {
    ...stepDefaults,
    id: `${section}.rejoin@${host}`,
    kind: `${section}.rejoin`,
    title: `Delete the old swarm state and rejoin as a manager on ${host}`,
    section: REJOIN_SECTION,
    host,
    needs: [],
    requires: [buildHasQuorumCheck(primary), ...healthChecks(primary)],
    run: [
      ...enableAndStartOps('docker', 300),
      { await: [engineRunningCheck(topology.docker, host)], withinSeconds: 120 },
      buildLeaveStaleSwarmOp(topology),
      buildRemoveDeadNodesOp(primary, host),
      buildJoinSwarmOp(topology, host, primary, 'manager'),
    ],
    // These checks confirm that the step succeeded. They also run beforehand, to see whether the step is needed.
    // Docker is still stopped on the host at that point, so they must cope with that.
    goal: [
      engineRunningCheck(topology.docker, host),
      buildNodeByNameCheck(primary, host, readyManager),
      ...healthChecks(host),
    ],
    afterwards: [
      { ...swarmQuery(host), is: { state: 'active', manager: true, quorum: true } },
      ...(ucp ? [buildDatabasesRunningCheck(host)] : []),
    ],
    // Give a manager time to become healthy before wiping it again. An earlier run may already have rejoined it.
    ...(ucp && { mayFollow: { checks: healthChecks(host), hosts: [host] } }),
    // A join can take five minutes, even after the engine has reported a timeout.
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 180, p90Seconds: 600 },
  }
}

/** Waits for the workers, which keep their membership and reconnect to the surviving manager. */
export function buildWaitForWorkersStep(
  { topology, host }: SurvivingManager,
  workers: readonly HostName[],
): Step {
  const section = getClusterSectionName(topology)
  const goal = workers.map(name => buildNodeByNameCheck(host, name, { role: 'worker', state: 'ready' }))
  return {
    ...stepDefaults,
    id: `${section}.nodesBack@${host}`,
    kind: `${section}.nodesBack`,
    title: `Wait until ${workers.length === 1 ? '1 worker is' : `${workers.length} workers are`} ready again`,
    section: SURVIVOR_SECTION,
    host,
    needs: [],
    run: [{ await: goal, withinSeconds: 600 }],
    goal,
    withinSeconds: 10,
    takes: { p50Seconds: 10, p90Seconds: 300 },
  }
}
