// A set that is marked or damaged in one part may still have the newest copy of other data.
import type { SetSummary } from '../../adapters/stores/sets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  chooseSetWithData,
  explainDamage,
  findSetWithNewerSwarm,
  isFileNeeded,
  isMarked,
  isSoundSet,
  SWARM_FILES,
  withSwarmOf,
} from '../../diagnosis/soundSets.ts'
import { canFill } from '../../procedures/restore/fillVolume.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import type { StoredDataPart } from '../../products/backupSets/set.ts'
import { listVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import { ignoreStoreError } from '../../run/store.ts'
import { listAssessedSets } from './assessedSets.ts'
import {
  type CheckOptions,
  describeRestoreSource,
  findBackupProblems,
  type OpenBackups,
  openBackups,
} from './backups.ts'

/** Lists all sets, and the cluster's complete ones after the restored set. A store that cannot be listed stops no restore. */
async function readRestoredAndLaterSets({ store, playbook }: OpenBackups, restoredName: string) {
  const newestFirst = (await listAssessedSets(store, playbook.topology).catch(ignoreStoreError)) ?? []
  const restoredIndex = newestFirst.findIndex(({ name }) => name === restoredName)
  const restored = newestFirst[restoredIndex]?.set
  const newer = restored ? newestFirst.slice(0, restoredIndex) : []
  const newerOfSameCluster = newer.filter(summary => summary.set?.cluster === restored?.cluster)
  const laterSets = newerOfSameCluster.filter(summary => summary.missing.length === 0)
  return { sets: newestFirst, restored, laterSets }
}

/** Takes a plain swarm, and each volume and service, from its newest sound copy, if only marked or damaged sets follow the restored one. */
export async function withDataOfLaterSets(
  backups: OpenBackups,
  source: RestoreSource,
  options: CheckOptions,
): Promise<RestoreSource> {
  if (!source.data?.length) return source
  const { sets, laterSets } = await readRestoredAndLaterSets(backups, source.set.set)
  if (laterSets.some(isSoundSet)) return source
  const { topology } = backups.playbook
  const canUse = createCopyCheck(backups, options)
  const data: StoredDataPart[] = []
  for (const part of source.data) {
    const wanted = { parts: [part.name], isAlone: true }
    const newest = chooseSetWithData(topology, sets, wanted)
    const later = laterSets.find(set => set === newest)
    const copy = later?.data.find(({ name }) => name === part.name)
    const volume = listVolumes(topology).find(one => nameVolumeData(one) === part.name)
    // The playbook may no longer have the commands that load the later dump.
    const isLoadable = later && copy && (!volume || canFill(volume, copy))
    const isUsable = isLoadable && (await canUse(later, part.name, file => isFileNeeded(later, file, wanted)))
    data.push(isUsable ? { ...copy, laterSet: later.name } : part)
  }
  const withSwarm = findSetWithNewerSwarm(topology, sets, source.set)
  const isSwarmUsable =
    withSwarm && (await canUse(withSwarm, 'the swarm', file => SWARM_FILES.includes(file)))
  if (!isSwarmUsable || !withSwarm.set) return { ...source, data }
  const { papers = '', swarm = '' } = describeRestoreSource(backups.spec, withSwarm, withSwarm.set).sha256
  const set = withSwarmOf(withSwarm, source.set)
  return { ...source, data, set, sha256: { ...source.sha256, papers, swarm } }
}

/** Returns a function that tells whether the files of a later copy are intact, and reports it if not. Each set is read once. */
function createCopyCheck(backups: OpenBackups, { log, trustsArchives, remember }: CheckOptions) {
  const listBadFiles = async (later: SetSummary): Promise<readonly string[]> => {
    if (trustsArchives) return []
    const problems = await findBackupProblems(backups, later).catch(ignoreStoreError)
    if (problems) await remember?.(later, problems)
    return problems?.map(problem => problem.file) ?? ['set.json']
  }
  const badFilesBySet = new Map<SetSummary, readonly string[]>()
  return async (
    later: SetSummary,
    subject: string,
    isNeeded: (file: string) => boolean,
  ): Promise<boolean> => {
    const badFiles = badFilesBySet.get(later) ?? (await listBadFiles(later))
    badFilesBySet.set(later, badFiles)
    if (!badFiles.some(isNeeded)) return true
    const { file } = backups.playbook
    const verify = formatCommand({ verb: 'backup verify', file, flags: { backup: later.name } })
    log?.(
      `the later set ${later.name} has a newer copy of ${subject}, but cannot be used; \`${verify}\` says why`,
    )
    return false
  }
}

/** Names the open registry's newest set, if that is marked and not the restored one. A restore only adds tags, so it can follow. */
export async function findLaterImageSet(
  file: string,
  restoredName: string,
  io: Io,
): Promise<string | undefined> {
  const backups = await openBackups(file, { ...io, err: () => undefined })
  const { restored, laterSets } = await readRestoredAndLaterSets(backups, restoredName).finally(() =>
    backups.sessions.closeAll(),
  )
  const newestIntact = laterSets.find(later => explainDamage(later) === undefined)
  const hasRestoredImages = restored?.images?.kind === 'copy'
  const wasPassedOverForDataLoss = newestIntact !== undefined && isMarked(newestIntact)
  return hasRestoredImages && wasPassedOverForDataLoss ? newestIntact.name : undefined
}
