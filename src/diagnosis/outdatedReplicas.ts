import { clockFact } from '../os/facts.ts'
import { factQuery, lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { FactRef } from '../plan/step.ts'
import type { ReplicaSpec, Topology } from '../playbook/topology.ts'
import type { BackupSet } from '../products/backupSets/backupSet.ts'
import { LAST_WRITE_PRECISION_SECONDS, lastWriteQuery } from '../products/dtr/lossFacts.ts'
import { asDtrTopology } from '../products/dtr/queries.ts'
import { readDtrMembership } from './dtrMembers.ts'

/**
 * Lists the replicas that remain of a DTR that does not work. Empty if a host might hold another replica, or if the
 * replicas keep images on their own disks: in both cases a backup cannot stand in for them.
 */
export function listRemainsOfBrokenDtr(topology: Topology, facts: Facts): readonly ReplicaSpec[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || topology.storage.kind === 'local') return []
  const { database, installed, unreadableHosts } = readDtrMembership(dtrTopology, facts)
  if (!['silent', 'broken'].includes(database) || unreadableHosts.length > 0) return []
  const remains = dtrTopology.dtr.replicas.filter(replica =>
    installed.some(({ id, host }) => id === replica.id && host === replica.host),
  )
  return remains.length === installed.length ? remains : []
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
  const backupMs = Date.parse(backupSet.set.replace(/^(....)(..)(..T..)(..)(..Z)-.*/, '$1-$2-$3:$4:$5'))
  const isOlder = (replica: ReplicaSpec): boolean => {
    const lastWrite = lookUpAnswer(lastWriteQuery(replica), facts)
    const clock = lookUpAnswer(factQuery(clockFact, replica.host), facts)
    // The replica that was backed up has all that the backup has, whatever the dates of its files.
    if (!lastWrite || clock?.answeredMs === undefined || replica.id === backupSet.dtr?.replicaId) return false
    // The time of the last write is rounded down. Round it up here, because a restore deletes an older replica.
    const latestSeconds = lastWrite.writtenSeconds + LAST_WRITE_PRECISION_SECONDS
    // The backup is dated by the controller's clock, so the host's clock only gives the age of the write.
    return clock.answeredMs - (clock.epochSeconds - latestSeconds) * 1000 < backupMs
  }
  const remains = listRemainsOfBrokenDtr(topology, facts)
  return remains.every(isOlder) ? remains : []
}
