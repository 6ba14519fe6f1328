import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { findManagersWithQuorum, diagnoseHost } from '../../diagnosis/hosts.ts'
import { isOrphanedNode } from '../../diagnosis/orphans.ts'
import { createSwarmUnlockWrapperForOps } from '../../diagnosis/unlockKey.ts'
import { stepDefaults, serviceRunningCheck } from '../../os/steps.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op, Step, StepId } from '../../plan/step.ts'
import type { IntermediateEngine, Topology } from '../../playbook/topology.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../products/balancer/drain.ts'
import {
  buildReattachContainersOp,
  buildRunInstalledEngineOp,
  engineRunningCheck,
} from '../../products/docker/engine.ts'
import { engineQuery, getSwarmField } from '../../products/docker/engineState.ts'
import { engineMinVersionFact } from '../../products/docker/facts.ts'
import { buildEnginePackageOps } from '../../products/docker/packages.ts'
import { buildHasQuorumCheck, buildManagersReachableChecks } from '../../products/docker/swarmChecks.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { dtrPingQuery } from '../../products/dtr/queries.ts'
import { buildUcpDatabasesDownCheck } from '../../products/ucp/cluster.ts'
import { listHealthyLoadBalancedProducts, buildBackInLoadBalancerChecks, waitForPeers } from './inService.ts'
import {
  buildStartReplicaAgainIfHealthyOps,
  buildPeerHealthChecks,
  listPassingHealthChecks,
} from './voters.ts'

/** Upgrades Docker Engine on one host: drains the host, installs the packages, restarts Docker and waits until it is healthy. */
export function buildUpgradeEngineStep(
  topology: Topology,
  facts: Facts,
  host: HostName,
  needs: readonly StepId[],
  intermediate?: IntermediateEngine,
): Step | undefined {
  const { docker } = topology
  if (!docker.install) return undefined
  const install = { ...docker.install, ...(intermediate && { packages: intermediate.packages }) }
  const version = intermediate?.version ?? docker.version
  const versionCheck: Check = intermediate
    ? { ...factQuery(engineMinVersionFact, host, { least: version }), is: { reached: true, running: true } }
    : engineRunningCheck(docker, host)
  const packages = buildEnginePackageOps(
    topology,
    install,
    version,
    intermediate ? 'intermediate' : 'upgrade',
  )
  const from = lookUpAnswer(engineQuery(topology, host), facts)?.version ?? 'an older version'
  const isManager = diagnoseHost(facts, host).runsAsManager
  const node = planNodeMaintenance(topology, facts, host, isManager)
  const upChecks = [versionCheck, ...(node ? [node.readyCheck] : [])]
  const restartOps = buildStartReplicaAgainIfHealthyOps(topology, facts, host)
  const resumeOps = [...(node?.reopenOps ?? []), ...restartOps]
  const recoveredChecks = [...upChecks, ...listPassingHealthChecks(topology, facts, host)]
  const withUnlock = createSwarmUnlockWrapperForOps(topology, facts, host)
  const balancedProducts = listContainerizedProducts(topology)
  const productsInService = listHealthyLoadBalancedProducts(topology, facts, host)
  return {
    ...stepDefaults,
    id: `docker.upgrade@${host}${intermediate ? `:${version}` : ''}`,
    kind: 'docker.upgrade',
    title: `Upgrade Docker Engine on ${host} from ${from} to ${version}${node ? ', drained first' : ''}`,
    section: 'Docker Engine',
    host,
    needs,
    requires: [...(node?.preconditions ?? []), ...buildPeerHealthChecks(topology, facts, host, isManager)],
    during: listExpectedOutagesDuringRestart(topology, host, isManager),
    goal: [
      versionCheck,
      serviceRunningCheck(host, 'docker'),
      ...recoveredChecks.slice(1),
      ...(node ? [node.availabilityCheck] : []),
      ...buildBackInLoadBalancerChecks(topology, facts, host, productsInService),
    ],
    run: [
      ...packages.fetch,
      ...waitForPeers(topology, facts, host, productsInService),
      ...takeOutOfBalancers(topology, facts, host, balancedProducts),
      ...(node?.drainOps ?? []),
      // Installing Docker's Debian packages restarts Docker, so the swarm may have to be unlocked afterwards.
      ...withUnlock(packages.install),
      { exec: { argv: ['systemctl', 'enable', 'docker'] }, timeoutSeconds: 60 },
      ...withUnlock([buildRunInstalledEngineOp()]),
      ...(resumeOps.length === 0 ? [] : [{ await: upChecks, withinSeconds: 900 }, ...resumeOps]),
      { await: recoveredChecks, withinSeconds: 900 },
      ...putBackIntoBalancers(topology, facts, host, balancedProducts),
      ...(node?.restoreOps ?? []),
    ],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 180, p90Seconds: 900 },
  }
}

/** Returns the checks and commands that drain a host's swarm node for an upgrade, or undefined if no manager is left to drain it. */
function planNodeMaintenance(topology: Topology, facts: Facts, host: HostName, isManager: boolean) {
  const id = getSwarmField(facts, host, 'nodeId')
  if (typeof id !== 'string' || isOrphanedNode(topology, facts, host)) return undefined
  const otherManagers = (getClusterSpec(topology)?.managers ?? []).filter(peer => peer !== host)
  const primary = findManagersWithQuorum(otherManagers, facts)[0] ?? host
  const activePeers = otherManagers.filter(peer => diagnoseHost(facts, peer).runsAsManager)
  const wantedAvailability = topology.swarm?.nodes?.[host]?.availability ?? 'active'
  // Look the swarm node up by id, because two nodes can share a hostname.
  const nodeQuery = { fact: 'docker.node', host: primary, args: { id, name: host } }
  const noTasksCheck = { fact: 'docker.tasks', host: primary, args: { id }, is: { running: 0 } }
  const setAvailability = (availability: string): Op => ({
    exec: { argv: ['docker', 'node', 'update', '--availability', availability, id] },
    timeoutSeconds: 60,
    ...(primary !== host && { on: primary }),
  })
  // Keep the node drained until Docker's last restart, so that its tasks stop only once. A node with a DTR replica is activated
  // earlier, because DTR's containers cannot attach to their overlay network on a drained node.
  const hasDtrReplica = topology.dtr?.replicas.some(replica => replica.host === host) === true
  return {
    preconditions: [
      buildHasQuorumCheck(primary),
      ...(isManager ? buildManagersReachableChecks(primary, activePeers) : []),
    ],
    drainOps: [
      setAvailability('drain'),
      { await: [noTasksCheck], withinSeconds: 900 },
      ...(hasDtrReplica ? [setAvailability('active')] : []),
    ],
    reopenOps:
      hasDtrReplica || wantedAvailability !== 'active'
        ? []
        : [setAvailability('active'), buildReattachContainersOp()],
    restoreOps: wantedAvailability === 'active' ? [] : [setAvailability(wantedAvailability)],
    readyCheck: { ...nodeQuery, is: { state: 'ready', ...(isManager && { reachability: 'reachable' }) } },
    availabilityCheck: { ...nodeQuery, is: { availability: wantedAvailability } },
  }
}

/** Lists the services (UCP, DTR, registry) that run in containers, and so must leave the load balancer while Docker restarts. */
function listContainerizedProducts({ registry }: Topology): readonly ('ucp' | 'dtr' | 'registry')[] {
  return ['ucp', 'dtr', ...(registry?.image === undefined ? [] : ['registry' as const])]
}

/** Lists the outages expected while Docker restarts on a host: its swarm manager, UCP databases and DTR replica are down. */
export function listExpectedOutagesDuringRestart(
  { dtr, ucp }: Topology,
  host: HostName,
  isManager: boolean,
): readonly Check[] {
  const replica = dtr?.replicas.find(candidate => candidate.host === host)
  const swarmWithoutLeader = { ...swarmQuery(host), is: { quorum: false } }
  return [
    ...(isManager ? [swarmWithoutLeader] : []),
    ...(isManager && ucp ? [buildUcpDatabasesDownCheck(host)] : []),
    ...(replica ? [{ ...dtrPingQuery(replica), is: { code: 503, healthy: false, database: false } }] : []),
  ]
}
