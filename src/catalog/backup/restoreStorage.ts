import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { downgradeAcceptedFindings } from '../accept.ts'
import { isSameStorageLocation, STORAGE_DIFFERS } from '../dtr/changes.ts'
import { createDtrFinding } from '../dtr/createFinding.ts'
import { readDtrMembership } from '../dtr/members.ts'
import { dtrFindingPages } from '../dtr/pages.ts'
import { buildStorageLocationSettings } from '../dtr/plays/objectStorage.ts'
import { asDtrTopology } from '../dtr/queries.ts'
import { describeStorage } from '../dtr/storageFindings.ts'
import type { BackupSet } from './set.ts'

/**
 * A backup without images relies on the images still being in DTR's old storage.
 * Reports an error if the playbook names a different storage.
 */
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
  const finding = createDtrFinding(
    STORAGE_DIFFERS,
    ['storage'],
    `the images of backup set ${backupSet.set} were stored in ${describeStorage(backedUpStorage)}, but the playbook names ${describeStorage(buildStorageLocationSettings(topology.storage))}`,
    `set the original storage in the playbook. If the images were copied to the new storage, accept ${STORAGE_DIFFERS} instead, and give that as the reason`,
  )
  return downgradeAcceptedFindings(topology, dtrFindingPages, [finding])
}
