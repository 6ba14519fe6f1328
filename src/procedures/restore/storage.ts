import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import {
  buildStorageLocationSettings,
  isSameStorageLocation,
  describeStorage,
} from '../../products/dtr/storageLocation.ts'
import { STORAGE_DIFFERS } from '../apply/dtr/changes.ts'

/** Reports an error if the backup has no images and the playbook names a new storage. The images are still in DTR's old storage. */
export function checkRestoreStorage(
  topology: Topology,
  backupSet: BackupSet,
  facts: Facts,
): readonly Finding[] {
  const dtrTopology = asDtrTopology(topology)
  const backedUpStorage = backupSet.dtr?.storage
  if (!dtrTopology || !backedUpStorage || backupSet.images?.kind === 'copy') return []
  const isDtrStillInstalled = readDtrMembership(dtrTopology, facts).installed.some(
    ({ containers }) => containers > 0,
  )
  if (isDtrStillInstalled || isSameStorageLocation(topology.storage, backedUpStorage)) return []
  const message = `the images of backup ${backupSet.set} were stored in ${describeStorage(backedUpStorage)}, but the playbook names ${describeStorage(buildStorageLocationSettings(topology.storage))}`
  const help = `set the original storage in the playbook. If the images were copied to the new storage, accept ${STORAGE_DIFFERS} instead, and give that as the reason`
  return [createFinding(STORAGE_DIFFERS, ['storage'], message, help)]
}
