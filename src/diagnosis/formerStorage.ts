/**
 * Checks the registry's former storage, which was replaced during an outage.
 * If the former storage comes back, it still has the images that were pushed after the last backup.
 */
import { isAccepted } from '../compile/accept.ts'
import { createFinding, type Finding } from '../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { Topology } from '../playbook/topology.ts'
import { nameStorage } from '../products/backupSets/backupSet.ts'
import { imagesLeftInNfsExportQuery } from '../products/storage/facts.ts'
import { findNewestImageLossNote } from './imageLoss.ts'

/** Mount timeout in `status`. It is short, since the server may be gone for good. */
const MOUNT_SECONDS = 2

const COPY_MISSING_FILES = 'cp -an OLD/docker NEW/; mv OLD/docker OLD/docker.copied'

export function findStorageReplacedByRestore(topology: Topology, facts: Facts): string | undefined {
  const { formerStorage } = findNewestImageLossNote(topology, facts) ?? {}
  const isInUseAgain = formerStorage === nameStorage(topology.storage)
  const isLossOfItsImagesAccepted = isAccepted(topology, 'RB0560')
  return isInUseAgain || isLossOfItsImagesAccepted ? undefined : formerStorage
}

export function listFormerStorageQueries(topology: Topology, facts: Facts) {
  const url = findStorageReplacedByRestore(topology, facts)
  const query = url === undefined ? undefined : imagesLeftInNfsExportQuery(topology, url, MOUNT_SECONDS)
  return query ? [query] : []
}

/** Reports that the former storage may still have images. The user can silence this by accepting the loss of those images. */
export function checkFormerStorage(topology: Topology, facts: Facts): readonly Finding[] {
  const [query] = listFormerStorageQueries(topology, facts)
  const remains = query && lookUpAnswer(query, facts)
  if (!remains || remains.isEmpty) return []
  const url = findStorageReplacedByRestore(topology, facts) ?? ''
  const couldBeMounted = remains.hasImages
  const state = couldBeMounted ? 'is back' : 'cannot be mounted'
  const message = `the former storage ${url} ${state}, and may have images that were not in the restored backup`
  const help = couldBeMounted
    ? `mount ${url} at OLD and the present storage at NEW, then run \`${COPY_MISSING_FILES}\`. To do without these images, accept RB0560`
    : `bring ${url} back. If it is gone for good, accept RB0560`
  const finding = createFinding('RB0560', ['storage'], message, help)
  return [couldBeMounted ? finding : { ...finding, severity: 'warning' }]
}
