import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { isSameStorageLocation, STORAGE_DIFFERS } from '../dtr/changes.ts'
import { createDtrFinding } from '../dtr/createFinding.ts'
import { readDtrMembership } from '../dtr/members.ts'
import { dtrFindingPages } from '../dtr/pages.ts'
import { buildStorageLocationSettings } from '../dtr/plays/objectStorage.ts'
import { asDtrTopology } from '../dtr/queries.ts'
import { describeStorage } from '../dtr/storageFindings.ts'
import type { BackupSet } from './set.ts'

/** Reports an error if the backup contains no images and the playbook's storage is not the one in which DTR kept them. */
export function checkRestoreStorage(topology: Topology, set: BackupSet, facts: Facts): readonly Finding[] {
  const dtrTopology = asDtrTopology(topology)
  const archived = set.dtr?.storage
  if (!dtrTopology || !archived || set.images?.kind === 'copy') return []
  const survives = readDtrMembership(dtrTopology, facts).installed.some(({ containers }) => containers > 0)
  if (survives || isSameStorageLocation(topology.storage, archived)) return []
  const finding = createDtrFinding(
    STORAGE_DIFFERS,
    ['storage'],
    `the images of backup set ${set.set} were in ${describeStorage(archived)}, the playbook says ${describeStorage(buildStorageLocationSettings(topology.storage))}`,
    `set that storage in the playbook; or, if the images are in the new storage, accept ${STORAGE_DIFFERS} and say how they got there`,
  )
  return applyAcceptances(topology, dtrFindingPages, [finding])
}
