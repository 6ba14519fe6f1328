import { clockFact } from '../os/facts.ts'
import { factQuery, lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { FactRef } from '../plan/step.ts'
import type { ReplicaSpec, Topology } from '../playbook/topology.ts'
import type { BackupSet } from '../products/backupSets/backupSet.ts'
import { LAST_WRITE_PRECISION_SECONDS, lastWriteQuery } from '../products/dtr/lossFacts.ts'
import { asDtrTopology } from '../products/dtr/queries.ts'
import { readDtrMembership } from './dtrMembers.ts'

const TIMESTAMP_IN_BACKUP_NAME = /^(....)(..)(..T..)(..)(..Z)-.*/

/**
 * Lists the replicas that remain of a DTR that does not work. Empty if a host might hold another replica, or if the
 * replicas keep images on their own disks: in both cases a backup cannot stand in for them.
 */
export function listDownReplicasReplaceableByBackup(
  topology: Topology,
  facts: Facts,
): readonly ReplicaSpec[] {
  const dtrTopology = asDtrTopology(topology)
  const areImagesOnReplicaDisks = topology.storage.kind === 'local'
  if (!dtrTopology || areImagesOnReplicaDisks) return []
  const { database, installed, unreadableHosts } = readDtrMembership(dtrTopology, facts)
  const isDatabaseDown = database === 'silent' || database === 'broken'
  const replicas = dtrTopology.dtr.replicas.filter(replica =>
    installed.some(({ id, host }) => id === replica.id && host === replica.host),
  )
  const mayOtherReplicaExist = unreadableHosts.length > 0 || replicas.length !== installed.length
  return isDatabaseDown && !mayOtherReplicaExist ? replicas : []
}

export function listReplicaAgeQueries(replicas: readonly ReplicaSpec[]): readonly FactRef[] {
  return replicas.flatMap(replica => [lastWriteQuery(replica), factQuery(clockFact, replica.host)])
}

/**
 * Returns DTR's remaining replicas if all of them stopped writing before the backup began, as one does that was removed
 * while its host was off. An emergency repair would then lose more than a restore. Empty otherwise.
 */
export function findReplicasOlderThanBackup(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
): readonly ReplicaSpec[] {
  if (backupSet.dtr === undefined) return []
  const { set: backupName } = backupSet
  const backupMs = Date.parse(backupName.replace(TIMESTAMP_IN_BACKUP_NAME, '$1-$2-$3:$4:$5'))
  const isOlder = (replica: ReplicaSpec): boolean => {
    const lastWrite = lookUpAnswer(lastWriteQuery(replica), facts)
    const clock = lookUpAnswer(factQuery(clockFact, replica.host), facts)
    // The replica that was backed up has all that the backup has, whatever the dates of its files.
    if (!lastWrite || clock?.answeredMs === undefined || replica.id === backupSet.dtr?.replicaId) return false
    // The time of the last write is rounded down. Round it up here, because a restore deletes an older replica.
    const latestSeconds = lastWrite.writtenSeconds + LAST_WRITE_PRECISION_SECONDS
    // The backup is dated by the controller's clock, so the host's clock only gives the age of the write.
    const writeAgeMs = (clock.epochSeconds - latestSeconds) * 1000
    return clock.answeredMs - writeAgeMs < backupMs
  }
  const replicas = listDownReplicasReplaceableByBackup(topology, facts)
  const isBackupNewestCopy = replicas.every(isOlder)
  return isBackupNewestCopy ? replicas : []
}
