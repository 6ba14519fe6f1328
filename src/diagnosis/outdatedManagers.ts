import { getClusterSpec } from '../compile/clusterSpec.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import type { BackupSet } from '../products/backupSets/backupSet.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { diagnoseHost } from './hosts.ts'
import { holdsNoSwarmState } from './orphans.ts'
import { namePeer } from './peers.ts'
import { findSurvivingManagers } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'

/**
 * Tells whether the swarm once went on without every manager of the playbook that runs now. If so, returns these managers,
 * those that the swarm went on with, and the ones among the latter that may still have their state.
 */
export function findOutlivedManagers(topology: Topology, facts: Facts) {
  const running = findSurvivingManagers({ topology, facts, lost: [] })
  const laterPeers = running
    .map(host => diagnoseHost(facts, host))
    .map(state => ('laterPeers' in state ? state.laterPeers : []))
  if (running.length === 0 || laterPeers.some(peers => peers.length === 0)) return undefined
  const successors = [...new Set(laterPeers.flat())].map(peer => namePeer(topology, peer))
  const remaining = successors.filter(
    host => !holdsNoSwarmState(topology, facts, host) && !running.includes(host),
  )
  return { running, successors, remaining }
}

/** Returns the playbook's managers that do not vote in the swarm, but may still have an older state of it. */
export function listDroppedManagers(topology: Topology, facts: Facts): readonly HostName[] {
  const { voters, nodes } = diagnoseSwarm(topology, facts)
  const isListed = (host: HostName) =>
    nodes.some(({ hostname, role }) => hostname === host && role === 'manager')
  return (getClusterSpec(topology)?.managers ?? []).filter(
    host =>
      nodes.length > 0 &&
      !voters.includes(host) &&
      !isListed(host) &&
      !holdsNoSwarmState(topology, facts, host),
  )
}

/** Returns the managers that are left if the swarm had gone on without all of them when the backup was made. Empty otherwise. */
export function findManagersOlderThanBackup(
  topology: Topology,
  facts: Facts,
  { swarm }: BackupSet,
): readonly HostName[] {
  const { withoutManagers = [], clusterId } = swarm
  const outlived = findOutlivedManagers(topology, facts)
  const isOlder = (host: HostName): boolean =>
    withoutManagers.includes(host) && (getSwarmField(facts, host, 'clusterId') ?? clusterId) === clusterId
  if (outlived?.remaining.length !== 0 || !outlived.running.every(isOlder)) return []
  return (getClusterSpec(topology)?.managers ?? []).filter(
    host => isOlder(host) && !holdsNoSwarmState(topology, facts, host),
  )
}
