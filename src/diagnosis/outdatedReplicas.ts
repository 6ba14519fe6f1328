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
 * Lists the DTR replicas that a restore could replace while DTR's database is down. The list is empty if a restore could lose
 * data. That risk exists if we may have overlooked a replica, or if the replicas store the images on their own disks.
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
 * Lists DTR's surviving replicas if all of them have older data than the backup. Restoring the backup then loses less data than
 * `emergency-repair`. A replica can be this old if DTR removed it while its host was off.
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
    // The replica from which the backup was made cannot be older than the backup, whatever its file timestamps say.
    if (!lastWrite || clock?.answeredMs === undefined || replica.id === backupSet.dtr?.replicaId) return false
    // The reported time of the last write is rounded down.
    // Round it up to be safe, because a replica that we judge to be older than the backup gets deleted by the restore.
    const latestSeconds = lastWrite.writtenSeconds + LAST_WRITE_PRECISION_SECONDS
    // The backup's timestamp comes from the machine that runs runbook, whose clock may differ from the host's.
    // So compute how long ago the write happened by the host's clock, and subtract that from our own time.
    const writeAgeMs = (clock.epochSeconds - latestSeconds) * 1000
    return clock.answeredMs - writeAgeMs < backupMs
  }
  const replicas = listDownReplicasReplaceableByBackup(topology, facts)
  const isBackupNewestCopy = replicas.every(isOlder)
  return isBackupNewestCopy ? replicas : []
}
