import { type ClusterSpec, getClusterSectionName } from '../../../compile/clusterSpec.ts'
import { describeClosedNode, listClosedNodes } from '../../../diagnosis/closedNodes.ts'
import { findManagersWithQuorum, getHaltReason, diagnoseHost } from '../../../diagnosis/hosts.ts'
import { lacksManagerState } from '../../../diagnosis/orphans.ts'
import { diagnoseSwarm } from '../../../diagnosis/swarm.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'

/** Reports swarm nodes that are locked, failed or pending. No step replaces them, as they may hold the last copy of the cluster's data. */
export function checkSwarmOutages(topology: Topology, facts: Facts): readonly Finding[] {
  const section = getClusterSectionName(topology)
  return diagnoseSwarm(topology, facts).halted.flatMap(host => findSwarmOutage(facts, host, section) ?? [])
}

/**
 * Returns the error for a swarm node that is locked, failed or pending.
 * Other errors that are caused by such a node reuse this error's help text.
 */
export function findSwarmOutage(facts: Facts, host: HostName, section: string): Finding | undefined {
  const outage = getHaltReason(facts, host)
  if (outage === undefined) return undefined
  const error = getSwarmField(facts, host, 'error')
  const errorSuffix = error ? `: ${error}` : ''
  const { code, message, help } = {
    pending: {
      code: 'RB0812' as const,
      message: `${host} is a swarm node, but has not reconnected to the swarm yet (its state is pending)`,
      help: `try again in half a minute. If the node is still pending, check that host ${host} can reach port 2377 on the managers, and read its Docker log: journalctl -u docker`,
    },
    locked: {
      code: 'RB0810' as const,
      message: `the swarm on ${host} is locked${errorSuffix}`,
      help: `unlock the swarm with runbook recover ${section}-locked FILE, or by hand on host ${host}: docker swarm unlock`,
    },
    error: {
      code: 'RB0811' as const,
      message: `the swarm on ${host} is in an error state${errorSuffix}`,
      help: `find the cause with journalctl -u docker on ${host}; after fixing it, run systemctl restart docker`,
    },
  }[outage]
  return { severity: 'error', path: ['hosts', host], host, code, message, help }
}

/** Reports a swarm that cannot elect a leader, because at least half of its managers were reinstalled or are unreachable. */
export function checkQuorumCanReturn(
  topology: Topology,
  spec: ClusterSpec,
  facts: Facts,
): readonly Finding[] {
  const hasSurvivor = spec.managers.some(host => diagnoseHost(facts, host).runsAsManager)
  if (!hasSurvivor || findManagersWithQuorum(spec.managers, facts).length > 0) return []
  const peers = diagnoseSwarm(topology, facts).voters
  const rebuilt = peers.filter(host => lacksManagerState(topology, facts, host))
  const silent = peers.filter(
    host => host in topology.hosts && diagnoseHost(facts, host).engine === 'unknown',
  )
  const wouldLackMajorityWithout = (missing: readonly HostName[]): boolean =>
    missing.length > 0 && missing.length >= peers.length / 2
  if (!wouldLackMajorityWithout([...rebuilt, ...silent])) return []
  const describe = (hosts: readonly HostName[]): string =>
    `${hosts.length} of its ${peers.length} managers (${hosts.toSorted().join(', ')})`
  const recover =
    'run `runbook recover FILE`: it names the recovery procedure that rebuilds the swarm from a surviving manager'
  const path = [getClusterSectionName(topology), 'managers']
  if (wouldLackMajorityWithout(rebuilt)) {
    const message = `the swarm cannot regain its quorum: ${describe(rebuilt)} were rebuilt`
    return [createFinding('RB0809', path, message, recover)]
  }
  const message = `the swarm cannot elect a leader without ${describe(silent)}`
  const help = `bring back ${silent.join(', ')}. If that is impossible, ${recover}`
  return [createFinding('RB0809', path, message, help)]
}

/** Reports a playbook that would remove or demote all current managers before any new manager has joined. */
export function checkOneManagerRemains(
  topology: Topology,
  spec: ClusterSpec,
  facts: Facts,
): readonly Finding[] {
  const isManager = (host: HostName) => diagnoseHost(facts, host).runsAsManager
  if (spec.managers.some(host => isManager(host) || getHaltReason(facts, host))) return []
  const hasQuorum = (host: HostName): boolean => diagnoseHost(facts, host).seesLeader
  const demoted = topology.swarm?.workers.filter(hasQuorum) ?? []
  if (demoted.length > 0) {
    const message = `demoting ${demoted.join(', ')} would leave the swarm without a manager, because the playbook's new managers have not joined as managers yet`
    const help = `keep host ${demoted[0]} under swarm.managers and run apply, so that the new managers can join. Then move it to swarm.workers`
    return [createFinding('RB0848', ['swarm', 'managers'], message, help)]
  }
  const absentManagers = (topology.absent?.nodes ?? []).filter(hasQuorum)
  if (absentManagers.length === 0) return []
  const message = `removing ${absentManagers.join(', ')} would leave the swarm without a manager, because none of the playbook's managers has joined yet`
  const help = `keep ${absentManagers[0]} in ${getClusterSectionName(topology)}.managers until the new managers have joined, then move it to absent.nodes`
  return [createFinding('RB0848', ['absent', 'nodes'], message, help)]
}

/** Warns about drained and paused nodes, which maintenance or an interrupted upgrade can leave behind. */
export function checkDrainedNodes(topology: Topology, facts: Facts): readonly Finding[] {
  return listClosedNodes(topology, facts).map((node): Finding => {
    const { host, id } = node
    const message = `${host} is ${describeClosedNode(node)}`
    const help = `if that is not intended, run: docker node update --availability active ${id}`
    return createFinding('RB0831', [getClusterSectionName(topology)], message, help, host)
  })
}
