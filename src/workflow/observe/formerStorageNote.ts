/** Keeps the note by which `status` looks for a storage that a restore has left behind. That storage may have later pushes. */
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { findNewestImageLossNote } from '../../diagnosis/imageLoss.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { nameStorage } from '../../products/backupSets/backupSet.ts'
import { lostImagesNoteFact } from '../../products/inventory/lossNote.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import {
  hasPlaybookRegistryQuery,
  listHostsToRemoveRegistryFrom,
} from '../../products/registry/formerMembers.ts'
import type { Connection } from './hostSessions.ts'
import { readFactsAfresh, readRecordedImageLoss, writeImageLossRecord } from './knownLoss.ts'

const STORAGE_SWITCH_WITHOUT_IMAGES = 'RB1057'

/** Writes the note if a backup was made of another storage than the playbook's. */
export async function recordFormerStorage(
  topology: Topology,
  storageOfBackup: string | undefined,
  connection: Connection,
  io: Io,
): Promise<void> {
  const isSame = storageOfBackup === undefined || storageOfBackup === nameStorage(topology.storage)
  if (isSame || isAccepted(topology, STORAGE_SWITCH_WITHOUT_IMAGES)) return
  const { facts, loss } = await readRecordedImageLoss(topology, connection)
  await writeImageLossRecord(topology, facts, { loss, formerStorage: storageOfBackup }, connection, io)
}

/** Copies the note to the members that lack it, so that it outlasts those that have it. */
export async function spreadFormerStorageNote(
  topology: Topology,
  facts: Facts,
  connection: Connection,
  io: Io,
): Promise<void> {
  const { loss, formerStorage } =
    findNewestImageLossNote(topology, facts) ??
    (await readNoteOfLeavingMembers(topology, facts, connection)) ??
    {}
  if (formerStorage !== undefined)
    await writeImageLossRecord(topology, facts, { loss, formerStorage }, connection, io)
}

/** If an edit replaces every member, only those that leave have the note. */
async function readNoteOfLeavingMembers(topology: Topology, facts: Facts, connection: Connection) {
  const { registry, name } = topology
  if (!registry?.hosts.every(host => lookUpAnswer(registryMemberQuery(registry, host), facts) === null))
    return undefined
  const queries = listHostsToRemoveRegistryFrom(topology, facts)
    .filter(host => lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts))
    .map(host => factQuery(lostImagesNoteFact, host, { name }))
  const answers = await readFactsAfresh(queries, connection)
  return queries
    .flatMap(query => lookUpAnswer(query, answers) ?? [])
    .sort((a, b) => b.revision - a.revision)[0]
}
