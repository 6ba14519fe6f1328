// A backup set that is marked or damaged in one part may still have the newest copy of other data.
import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  chooseBackupWithData,
  explainDamage,
  isFileNeeded,
  isFromPresentManager,
  isSoundBackup,
  listNewerBackupsToTakeSwarmFrom,
  SWARM_FILES,
  withSwarmOf,
} from '../../diagnosis/soundBackups.ts'
import { canRestoreVolumeFromPart } from '../../procedures/restore/fillVolume.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { listVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import { ignoreStoreError } from '../../run/store.ts'
import { listAssessedBackups } from './assessedBackups.ts'
import {
  type CheckOptions,
  describeRestoreSource,
  findBackupProblems,
  listLargeFilesToSkipInPrecheck,
  type OpenBackups,
  readBackupsQuietly,
} from './backups.ts'

/** Lists all backup sets, and the cluster's complete ones after the restored set. A store that cannot be listed stops no restore. */
async function readRestoredAndLaterBackups({ store, playbook }: OpenBackups, restoredName: string) {
  const newestFirst = (await listAssessedBackups(store, playbook.topology).catch(ignoreStoreError)) ?? []
  const restoredIndex = newestFirst.findIndex(({ name }) => name === restoredName)
  const restored = newestFirst[restoredIndex]?.set
  const newer = restored ? newestFirst.slice(0, restoredIndex) : []
  const newerOfSameCluster = newer.filter(summary => summary.set?.cluster === restored?.cluster)
  const laterBackups = newerOfSameCluster.filter(summary => summary.missing.length === 0)
  return { sets: newestFirst, restored, laterBackups }
}

/** Takes a plain swarm, and each volume and service, from its newest sound copy, if only marked or damaged backup sets follow the restored one. */
export async function withDataOfLaterBackups(
  backups: OpenBackups,
  source: RestoreSource,
  options: CheckOptions & { readonly isBackupNamed: boolean },
): Promise<RestoreSource> {
  if (!source.data?.length) return source
  const { sets: backupSets, laterBackups } = await readRestoredAndLaterBackups(backups, source.set.set)
  if (laterBackups.some(isSoundBackup)) return source
  const { topology } = backups.playbook
  const canUse = createLaterCopyVerifier(backups, options)
  const data: StoredDataPart[] = []
  for (const part of source.data) {
    const wanted = { parts: [part.name], isAlone: true }
    const newest = chooseBackupWithData(topology, backupSets, wanted)
    const later = laterBackups.find(backupSet => backupSet === newest)
    const copy = later?.data.find(({ name }) => name === part.name)
    const volume = listVolumes(topology).find(one => nameVolumeData(one) === part.name)
    // The playbook may no longer have the commands that load the later dump.
    const isLoadable = later && copy && (!volume || canRestoreVolumeFromPart(volume, copy))
    const isUsable = isLoadable && (await canUse(later, part.name, file => isFileNeeded(later, file, wanted)))
    data.push(isUsable ? { ...copy, laterSet: later.name } : part)
  }
  const newerSwarms = listNewerBackupsToTakeSwarmFrom(topology, backupSets, source.set)
  const withSwarm = newerSwarms.find(later => isFromPresentManager(topology, later))
  const leftOut = newerSwarms[0] === withSwarm ? undefined : newerSwarms[0]?.set
  if (leftOut && options.isBackupNamed) {
    const { host, address } = leftOut.swarm
    options.log?.(
      `the later set ${leftOut.set} has a newer copy of the swarm, whose new configs and secrets this restore leaves out. To get them, first list ${host} (${address}) in swarm.managers again`,
    )
  }
  const withData = {
    ...source,
    data,
    ...(leftOut && !options.isBackupNamed && { newerSwarmLeftOut: leftOut }),
  }
  const isSwarmUsable =
    withSwarm && (await canUse(withSwarm, 'the swarm', file => SWARM_FILES.includes(file)))
  if (!isSwarmUsable || !withSwarm.set) return withData
  const { papers = '', swarm = '' } = describeRestoreSource(backups.spec, withSwarm, withSwarm.set).sha256
  const backupSet = withSwarmOf(withSwarm, source.set)
  return { ...withData, set: backupSet, sha256: { ...source.sha256, papers, swarm } }
}

/** Returns a function that tells whether the files of a later copy are intact, and reports it if not. Each backup set is read once. */
function createLaterCopyVerifier(backups: OpenBackups, { log, trustsArchives, remember }: CheckOptions) {
  const listBadFiles = async (later: BackupSummary): Promise<readonly string[]> => {
    if (trustsArchives) return []
    const skipped = listLargeFilesToSkipInPrecheck(backups.spec.store, later)
    const problems = await findBackupProblems(backups, later, undefined, false, skipped).catch(
      ignoreStoreError,
    )
    if (problems) await remember?.(later, problems)
    return problems?.map(problem => problem.file) ?? ['set.json']
  }
  const badFilesByBackup = new Map<BackupSummary, readonly string[]>()
  return async (
    later: BackupSummary,
    subject: string,
    isNeeded: (file: string) => boolean,
  ): Promise<boolean> => {
    const badFiles = badFilesByBackup.get(later) ?? (await listBadFiles(later))
    badFilesByBackup.set(later, badFiles)
    if (!badFiles.some(isNeeded)) return true
    const { file } = backups.playbook
    const verify = formatCommand({ verb: 'backup verify', file, flags: { backup: later.name } })
    log?.(
      `the later set ${later.name} has a newer copy of ${subject}, but cannot be used; \`${verify}\` says why`,
    )
    return false
  }
}

/** Names the open registry's newest backup set, if that is marked and not the restored one. A restore only adds tags, so it can follow. */
export async function findImageBackupMadeAfterLoss(
  file: string,
  restoredName: string,
  io: Io,
): Promise<string | undefined> {
  const { restored, laterBackups } = await readBackupsQuietly(file, io, backups =>
    readRestoredAndLaterBackups(backups, restoredName),
  )
  const doBackupsContainImages = restored?.images?.kind === 'copy'
  if (!doBackupsContainImages) return undefined
  const newestUndamaged = laterBackups.find(later => explainDamage(later) === undefined)
  const { marked: lossThatItShows } = newestUndamaged?.assessment ?? {}
  return lossThatItShows === undefined ? undefined : newestUndamaged?.name
}
