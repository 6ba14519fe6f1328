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
export function findReplacementOfAllRunningManagers(topology: Topology, facts: Facts) {
  const running = findSurvivingManagers({ topology, facts, lost: [] })
  const listReplacements = (host: HostName): readonly string[] => {
    const state = diagnoseHost(facts, host)
    return 'replacedBy' in state ? state.replacedBy : []
  }
  const wereAllReplaced = running.length > 0 && running.every(host => listReplacements(host).length > 0)
  if (!wereAllReplaced) return undefined
  const replacements = [...new Set(running.flatMap(listReplacements))].map(peer => namePeer(topology, peer))
  const mayStillHaveNewerState = replacements.filter(
    host => mayHaveManagerState(topology, facts, host) && !running.includes(host),
  )
  return { running, successors: replacements, remaining: mayStillHaveNewerState }
}

export function listRemovedManagersIfNoOtherIsLeft(topology: Topology, facts: Facts): readonly HostName[] {
  const replacement = findReplacementOfAllRunningManagers(topology, facts)
  if (!replacement) return []
  const { running: removedManagers, remaining: survivingNewerManagers } = replacement
  return survivingNewerManagers.length === 0 ? removedManagers : []
}

function mayHaveManagerState(topology: Topology, facts: Facts, host: HostName): boolean {
  return !lacksManagerState(topology, facts, host)
}

/** Returns the playbook's managers that do not vote in the swarm, but may still have an older state of it. */
export function listRemovedManagersWithOldState(topology: Topology, facts: Facts): readonly HostName[] {
  const { voters, nodes } = diagnoseSwarm(topology, facts)
  if (nodes.length === 0) return []
  const listedManagers = nodes.filter(({ role }) => role === 'manager').map(({ hostname }) => hostname)
  const currentManagers = [...voters, ...listedManagers]
  const removedManagers = listClusterManagers(topology).filter(host => !currentManagers.includes(host))
  return removedManagers.filter(host => mayHaveManagerState(topology, facts, host))
}

/** Returns the managers that are left if the swarm had gone on without all of them when the backup was made. Empty otherwise. */
export function findManagersOlderThanBackup(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
): readonly HostName[] {
  const lastManagers = listRemovedManagersIfNoOtherIsLeft(topology, facts)
  const predatesBackup = (host: HostName): boolean => wasRemovedBeforeBackup(backupSet, facts, host)
  const isBackupNewerThanAll = lastManagers.length > 0 && lastManagers.every(predatesBackup)
  if (!isBackupNewerThanAll) return []
  return listClusterManagers(topology).filter(
    host => predatesBackup(host) && mayHaveManagerState(topology, facts, host),
  )
}

function wasRemovedBeforeBackup({ swarm }: BackupSet, facts: Facts, host: HostName): boolean {
  const { withoutManagers: removedManagers = [], clusterId: backedUpSwarmId } = swarm
  if (!removedManagers.includes(host)) return false
  const hostSwarmId = getSwarmField(facts, host, 'clusterId')
  const isSwarmIdUnknown = hostSwarmId === null || hostSwarmId === undefined
  return isSwarmIdUnknown || hostSwarmId === backedUpSwarmId
}
