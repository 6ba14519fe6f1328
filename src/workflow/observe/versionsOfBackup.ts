import type { Io } from '../../adapters/terminal/io.ts'
import type { ValidPlaybook } from './load.ts'
import type { Connection } from './hostSessions.ts'
import type { FactRef } from '../../plan/step.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { chooseRestore } from '../../diagnosis/chooseRestore.ts'
import { dtrReplicaQuery } from '../../products/dtr/queries.ts'
import { isAccepted } from '../../compile/accept.ts'
import { isEngineStoppedWithEmptyDisk } from '../../diagnosis/hosts.ts'
import { listBackups } from './restorable.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'
import { wasClusterResetSinceBackup } from '../../procedures/backup/resetNote.ts'

/**
 * Reads the UCP and DTR versions from a backup. This is the last resort when the hosts no longer know which versions they ran.
 */
export async function readVersionsOfLostProducts(
  playbook: ValidPlaybook,
  facts: Facts,
  connection: Connection,
  io: Io,
) {
  const { topology } = playbook
  const { ucp, dtr, backup } = topology
  const isGone = (query: FactRef): boolean =>
    lookUpAnswer(query, facts) === null || isEngineStoppedWithEmptyDisk(facts, query.host)
  const isUcpGone = ucp?.managers.map(ucpNodeQuery).every(isGone)
  const isDtrGone = dtr?.replicas.map(dtrReplicaQuery).every(isGone)
  const startsAnew = isAccepted(topology, 'RB1120')
  if (!backup || startsAnew || !(isUcpGone || isDtrGone)) return {}
  const backupSets = await listBackups(playbook, connection, io)
  const source = 'unreadable' in backupSets ? undefined : chooseRestore(topology, backupSets)?.source
  if (!source || wasClusterResetSinceBackup(topology, facts, source.name)) return {}
  const { versions } = source.set
  return { ...(isUcpGone && { ucp: versions.ucp }), ...(isDtrGone && { dtr: versions.dtr }) }
}
