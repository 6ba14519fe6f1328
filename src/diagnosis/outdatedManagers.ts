import { listClusterManagers } from '../compile/clusterSpec.ts'
import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import type { BackupSet } from '../products/backupSets/backupSet.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { diagnoseHost } from './hosts.ts'
import { lacksManagerState } from './orphans.ts'
import { isPeerGivenUp, namePeer } from './addresses.ts'
import { findSurvivingManagers } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'

/**
 * Detects that all running managers are outdated, because the swarm removed them at some point. The result has these fields:
 * - `running`: the outdated managers.
 * - `successors`: the managers that stayed in the swarm.
 * - `remaining`: the successors that may still have the newer state.
 */
export function findSuccessorsOfOutdatedManagers(topology: Topology, facts: Facts) {
  const running = findSurvivingManagers({ topology, facts, lost: [] })
  const successorsOfEach = running.map(host => listAddressesOfSuccessors(facts, host))
  const didSwarmGoOnWithoutAll = running.length > 0 && successorsOfEach.every(list => list.length > 0)
  if (!didSwarmGoOnWithoutAll) return undefined
  const peers = [...new Set(successorsOfEach.flat())]
  const successors = peers.map(peer => namePeer(topology, facts, peer))
  const withNewerState = peers
    .filter(peer => !isPeerGivenUp(topology, peer))
    .map(peer => namePeer(topology, facts, peer))
    .filter(host => mayHaveManagerState(topology, facts, host))
  return { running, successors, remaining: withNewerState.filter(host => !running.includes(host)) }
}

function listAddressesOfSuccessors(facts: Facts, removedManager: HostName): readonly string[] {
  const state = diagnoseHost(facts, removedManager)
  return 'replacedBy' in state ? state.replacedBy : []
}

export function listOutdatedLastManagers(topology: Topology, facts: Facts): readonly HostName[] {
  const takeover = findSuccessorsOfOutdatedManagers(topology, facts)
  const isNewerSwarmStateLost = takeover?.remaining.length === 0
  return takeover && isNewerSwarmStateLost ? takeover.running : []
}

function mayHaveManagerState(topology: Topology, facts: Facts, host: HostName): boolean {
  return !lacksManagerState(topology, facts, host)
}

/** Lists the managers that the swarm has removed, and that may still have an outdated copy of the swarm's state. */
export function listRemovedManagersWithOldState(topology: Topology, facts: Facts): readonly HostName[] {
  const { voters, nodes } = diagnoseSwarm(topology, facts)
  if (nodes.length === 0) return []
  const listedManagers = nodes.filter(({ role }) => role === 'manager').map(({ hostname }) => hostname)
  const currentManagers = [...voters, ...listedManagers]
  const removedManagers = listClusterManagers(topology).filter(host => !currentManagers.includes(host))
  return removedManagers.filter(host => mayHaveManagerState(topology, facts, host))
}

/**
 * Lists the surviving managers if their state is older than the backup.
 * This happens if the swarm removed all of them before the backup was made.
 */
export function findManagersOlderThanBackup(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
): readonly HostName[] {
  const runningManagers = listOutdatedLastManagers(topology, facts)
  const predatesBackup = (host: HostName): boolean => wasRemovedBeforeBackup(backupSet, facts, host)
  const isBackupNewestState = runningManagers.length > 0 && runningManagers.every(predatesBackup)
  if (!isBackupNewestState) return []
  const runningOrNot = listClusterManagers(topology).filter(predatesBackup)
  return runningOrNot.filter(host => mayHaveManagerState(topology, facts, host))
}

function wasRemovedBeforeBackup({ swarm }: BackupSet, facts: Facts, host: HostName): boolean {
  const { withoutManagers: removedManagers = [], clusterId: backedUpSwarmId } = swarm
  if (!removedManagers.includes(host)) return false
  const hostSwarmId = getSwarmField(facts, host, 'clusterId')
  const isSwarmIdUnknown = hostSwarmId === null || hostSwarmId === undefined
  return isSwarmIdUnknown || hostSwarmId === backedUpSwarmId
}
