// A set that is marked for one loss may still have the newest copy of other data.
import type { SetSummary } from '../../adapters/stores/sets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import type { StoredDataPart } from '../../products/backupSets/set.ts'
import { chooseSetWithParts } from '../survey/lostVolumes.ts'
import { ignoreStoreError, listAssessedSets } from './assessedSets.ts'
import { findBackupProblems, type OpenBackups, openBackups } from './backups.ts'

const isMarked = ({ assessment }: SetSummary): boolean => assessment?.marked !== undefined

/** Lists all sets, and the cluster's complete ones after the restored set. A store that cannot be listed stops no restore. */
async function listSetsAround({ store, playbook }: OpenBackups, restoredName: string) {
  const sets = (await listAssessedSets(store, playbook.topology).catch(ignoreStoreError)) ?? []
  const position = sets.findIndex(({ name }) => name === restoredName)
  const restored = sets[position]?.set
  const laterSets = (restored ? sets.slice(0, position) : []).filter(
    ({ set, missing }) => set?.cluster === restored?.cluster && missing.length === 0,
  )
  return { sets, restored, laterSets }
}

/** Takes each volume and service from its newest sound copy, if only marked sets follow the restored one. */
export async function withDataOfLaterSets(
  backups: OpenBackups,
  source: RestoreSource,
  log: (line: string) => void,
  { trustsArchives = false },
): Promise<RestoreSource> {
  if (!source.data?.length) return source
  const { sets, laterSets } = await listSetsAround(backups, source.set.set)
  if (!laterSets.every(isMarked)) return source
  const data: StoredDataPart[] = []
  const verified = new Map<SetSummary, boolean>()
  for (const part of source.data) {
    const newest = chooseSetWithParts(backups.playbook.topology, sets, [part.name])
    const later = laterSets.find(set => set === newest)
    if (later && !verified.has(later))
      verified.set(
        later,
        trustsArchives || (await findBackupProblems(backups, later).catch(ignoreStoreError))?.length === 0,
      )
    if (later && !verified.get(later)) {
      const { file } = backups.playbook
      const verify = formatCommand({ verb: 'backup verify', file, flags: { set: later.name } })
      log(
        `the later set ${later.name} has a newer copy of ${part.name}, but cannot be used; \`${verify}\` says why`,
      )
    }
    const copy = later && verified.get(later) && later.data.find(({ name }) => name === part.name)
    data.push(copy ? { ...copy, laterSet: later.name } : part)
  }
  return { ...source, data }
}

/** Names the open registry's newest set, if that is marked and not the restored one. A restore only adds tags, so it can follow. */
export async function findLaterImageSet(
  file: string,
  restoredName: string,
  io: Io,
): Promise<string | undefined> {
  const backups = await openBackups(file, { ...io, err: () => undefined })
  const { restored, laterSets } = await listSetsAround(backups, restoredName).finally(() =>
    backups.sessions.closeAll(),
  )
  const [newest] = laterSets
  return restored?.images?.kind === 'copy' && newest && isMarked(newest) ? newest.name : undefined
}
