import { listClusterManagers } from '../compile/clusterSpec.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import type { BackupSet } from '../products/backupSets/backupSet.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { diagnoseHost } from './hosts.ts'
import { lacksManagerState } from './orphans.ts'
import { namePeer } from './peers.ts'
import { findSurvivingManagers } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'

/**
 * Tells whether the swarm once went on without every manager of the playbook that runs now. If so, returns these managers,
 * those that the swarm went on with, and the ones among the latter that may still have their state.
 */
export function findStaleManagersAndSuccessors(topology: Topology, facts: Facts) {
  const running = findSurvivingManagers({ topology, facts, lost: [] })
  const successorsPerManager = running
    .map(host => diagnoseHost(facts, host))
    .map(state => ('successors' in state ? state.successors : []))
  const wereAllRemovedFromSwarm = running.length > 0 && successorsPerManager.every(peers => peers.length > 0)
  if (!wereAllRemovedFromSwarm) return undefined
  const successors = [...new Set(successorsPerManager.flat())].map(peer => namePeer(topology, peer))
  const mayHaveNewerState = (host: HostName) =>
    !lacksManagerState(topology, facts, host) && !running.includes(host)
  return { running, successors, remaining: successors.filter(mayHaveNewerState) }
}

/** Returns the playbook's managers that do not vote in the swarm, but may still have an older state of it. */
export function listDroppedManagers(topology: Topology, facts: Facts): readonly HostName[] {
  const { voters, nodes } = diagnoseSwarm(topology, facts)
  if (nodes.length === 0) return []
  const listedManagers = nodes.filter(({ role }) => role === 'manager').map(({ hostname }) => hostname)
  return listClusterManagers(topology).filter(
    host =>
      !voters.includes(host) && !listedManagers.includes(host) && !lacksManagerState(topology, facts, host),
  )
}

/** Returns the managers that are left if the swarm had gone on without all of them when the backup was made. Empty otherwise. */
export function findManagersOlderThanBackup(
  topology: Topology,
  facts: Facts,
  { swarm }: BackupSet,
): readonly HostName[] {
  const { withoutManagers: removedBeforeBackup = [], clusterId } = swarm
  const { running: staleManagers = [], remaining: newerManagers } =
    findStaleManagersAndSuccessors(topology, facts) ?? {}
  const predatesBackup = (host: HostName): boolean =>
    removedBeforeBackup.includes(host) && (getSwarmField(facts, host, 'clusterId') ?? clusterId) === clusterId
  const isBackupNewestState = newerManagers?.length === 0 && staleManagers.every(predatesBackup)
  if (!isBackupNewestState) return []
  return listClusterManagers(topology).filter(
    host => predatesBackup(host) && !lacksManagerState(topology, facts, host),
  )
}
