import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { mayHaveReplicaOnStoppedEngine, readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { diagnoseHost, findManagersWithQuorum } from '../../diagnosis/hosts.ts'
import { findReplicasOlderThanBackup } from '../../diagnosis/outdatedReplicas.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { getUcpVersion } from '../../diagnosis/ucpNodes.ts'
import { listMissingVolumes } from '../../diagnosis/volumes.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { getSwarmField } from '../../products/docker/engineState.ts'
import {
  asDtrTopology,
  type DtrTopology,
  dtrReplicaQuery,
  interruptedRunQuery,
} from '../../products/dtr/queries.ts'
import { nameVolumeData, type Volume } from '../../products/volumes/declared.ts'
import { managesSwarmOf, needsNewSwarm } from '../../diagnosis/backupOwner.ts'

/**
 * Works out which parts of a cluster (the swarm, UCP, DTR) have survived. A restore brings back only the lost parts.
 * The surviving parts may have changed since the backup.
 */

/** True if UCP still runs in the swarm that was backed up, and that swarm has a leader. */
export function hasUcpSurvived({ ucp }: Topology, facts: Facts, backupSet: BackupSet): boolean {
  return (ucp?.managers ?? []).some(
    host =>
      managesSwarmOf(facts, host, backupSet) &&
      diagnoseHost(facts, host).seesLeader &&
      getUcpVersion(host, facts) !== undefined,
  )
}

/** True if missing volumes must be restored into a swarm that is already running, so that the swarm itself needs no restore. */
export function mustRestoreVolumesIntoRunningSwarm(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
): boolean {
  const { managers = [] } = getClusterSpec(topology) ?? {}
  const workingManagers = managers.filter(host => diagnoseHost(facts, host).seesLeader)
  const { host: backedUpManager, clusterId } = backupSet.swarm
  const isSwarmRestoreNoOp =
    workingManagers.includes(backedUpManager) &&
    getSwarmField(facts, backedUpManager, 'clusterId') === clusterId
  const wouldReplaceWorkingSwarm = workingManagers.length > 0 && !isSwarmRestoreNoOp
  const mustKeepSwarm = topology.ucp ? hasUcpSurvived(topology, facts, backupSet) : wouldReplaceWorkingSwarm
  const isInBackup = (volume: Volume) => backupSet.data?.some(({ name }) => name === nameVolumeData(volume))
  return mustKeepSwarm && listMissingVolumes(topology, facts).some(({ volume }) => isInBackup(volume))
}

/** True if a swarm without UCP is working, even though its backed-up state (the Raft log) cannot be restored. */
function worksWithoutRaftLog(topology: Topology, facts: Facts, backupSet: BackupSet): boolean {
  const working = findManagersWithQuorum(topology.swarm?.managers ?? [], facts)
  return (
    needsNewSwarm(topology, facts, backupSet) && working.some(host => managesSwarmOf(facts, host, backupSet))
  )
}

export const hasClusterSurvived = (topology: Topology, facts: Facts, backupSet: BackupSet): boolean =>
  hasUcpSurvived(topology, facts, backupSet) ||
  worksWithoutRaftLog(topology, facts, backupSet) ||
  mustRestoreVolumesIntoRunningSwarm(topology, facts, backupSet)

/** True if a host has a DTR replica that the restore must keep. */
export function hasDtrSurvived(topology: Topology, facts: Facts, backupSet: BackupSet): boolean {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || findReplicasOlderThanBackup(topology, facts, backupSet).length > 0) return false
  const unfinished = dtrTopology.dtr.replicas.filter(
    replica => lookUpAnswer(interruptedRunQuery(replica), facts)?.ours,
  )
  return (
    readDtrMembership(dtrTopology, facts).installed.some(
      ({ id }) => !unfinished.some(replica => replica.id === id),
    ) ||
    diagnoseSwarm(topology, facts).asleep.some(({ containers }) =>
      Object.keys(containers).some(name => name.startsWith('dtr-rethinkdb-')),
    )
  )
}

/**
 * True if DTR has survived the loss of UCP and needs changes.
 * The changes cannot be planned until UCP is back, because DTR cannot list its replicas without UCP.
 */
export function mustDtrChangesWaitForUcp(topology: Topology, facts: Facts, backupSet: BackupSet): boolean {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return false
  const hasDtrOutlivedUcp =
    !hasUcpSurvived(topology, facts, backupSet) && hasDtrSurvived(topology, facts, backupSet)
  return (
    hasDtrOutlivedUcp &&
    (needsNewSwarm(topology, facts, backupSet) || !doDtrReplicasMatchPlaybook(dtrTopology, facts))
  )
}

function doDtrReplicasMatchPlaybook(dtrTopology: DtrTopology, facts: Facts): boolean {
  const { replicas: wanted, version } = dtrTopology.dtr
  const { installed } = readDtrMembership(dtrTopology, facts)
  const runningAsWanted = installed.filter(
    found =>
      found.running &&
      found.version === version &&
      wanted.some(({ id, httpsPort }) => id === found.id && httpsPort === found.httpsPort),
  )
  return runningAsWanted.length === wanted.length && runningAsWanted.length === installed.length
}

/** Returns the advice on how to bring DTR back after a restore that has left DTR untouched. */
export function describeCommandsAfterRestore(topology: Topology, facts: Facts): string {
  const replicas = topology.dtr?.replicas ?? []
  const survivors = replicas.filter(
    replica =>
      !!lookUpAnswer(dtrReplicaQuery(replica), facts) || mayHaveReplicaOnStoppedEngine(facts, replica.host),
  )
  const lacksQuorum = survivors.length > 0 && survivors.length * 2 <= replicas.length
  const shortage = lacksQuorum ? `DTR has only ${survivors.length} of ${replicas.length} replicas. ` : ''
  return `${shortage}\`runbook repair FILE\` brings DTR back after the restore`
}
