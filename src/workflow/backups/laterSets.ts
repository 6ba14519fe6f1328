// A set that is marked for one loss may still have the newest copy of other data.
import type { SetSummary } from '../../adapters/stores/sets.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import type { StoredDataPart } from '../../products/backupSets/set.ts'
import { chooseSetWithParts } from '../survey/lostVolumes.ts'
import { ignoreStoreError, listAssessedSets } from './assessedSets.ts'
import { findBackupProblems, type OpenBackups } from './backups.ts'

/**
 * Takes each volume and service from its newest sound copy, if only marked sets follow the restored one.
 * Also names the open registry's newest marked set: a restore only adds tags, so one of that set can follow.
 */
export async function addDataOfLaterSets(
  backups: OpenBackups,
  source: RestoreSource,
  { trustsArchives = false },
): Promise<{ readonly restoreSource: RestoreSource; readonly laterImageSet?: string | undefined }> {
  const { topology } = backups.playbook
  const { set: restored, data = [] } = source
  const hasImages = topology.registry !== undefined && restored.images?.kind === 'copy'
  if (!hasImages && data.length === 0) return { restoreSource: source }
  // A store that cannot be listed must not stop the restore of a named set.
  const sets = (await listAssessedSets(backups.store, topology).catch(ignoreStoreError)) ?? []
  const position = sets.findIndex(({ name }) => name === restored.set)
  const laterSets = sets
    .slice(0, Math.max(position, 0))
    .filter(({ set, missing }) => set?.cluster === restored.cluster && missing.length === 0)
  const isMarked = (summary?: SetSummary): boolean => summary?.assessment?.marked !== undefined
  const soundSets: SetSummary[] = []
  for (const later of data.length > 0 && laterSets.every(isMarked) ? laterSets : []) {
    const isNeeded = data.some(({ name }) => chooseSetWithParts(topology, sets, [name]) === later)
    if (!isNeeded) continue
    const problems = trustsArchives ? [] : await findBackupProblems(backups, later).catch(ignoreStoreError)
    if (problems?.length === 0) soundSets.push(later)
  }
  const pickNewest = (part: StoredDataPart): StoredDataPart => {
    const later = chooseSetWithParts(topology, sets, [part.name])
    const copy = later?.data.find(({ name }) => name === part.name)
    return later && copy && soundSets.includes(later) ? { ...copy, laterSet: later.name } : part
  }
  return {
    restoreSource: { ...source, data: data.map(pickNewest) },
    laterImageSet: hasImages && isMarked(laterSets[0]) ? laterSets[0]?.name : undefined,
  }
}
