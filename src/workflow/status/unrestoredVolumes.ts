import { listBackups } from '../observe/restorable.ts'
import type { Connection } from '../observe/hostSessions.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { chooseRestore } from '../../diagnosis/chooseRestore.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { isAccepted } from '../../compile/accept.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { listSwarmIds, rateNewestBackup } from '../../diagnosis/backupFreshness.ts'
import { locateVolumes } from '../../diagnosis/volumes.ts'
import { nameVolumeData } from '../../products/volumes/declared.ts'
import { wasClusterResetSinceBackup } from '../../procedures/backup/resetNote.ts'

/**
 * Advises restoring the volumes that are empty because their swarm was reinstalled, if a backup has their data.
 * The advice stops once the new swarm has its first backup.
 */
export async function adviseOnUnrestoredVolumes(
  playbook: ValidPlaybook,
  facts: Facts,
  connection: Connection,
  io: Io,
): Promise<string | undefined> {
  const { topology, file } = playbook
  const begunEmpty = locateVolumes(topology, facts).filter(
    one => one.is === 'home' && one.copy && !one.copy.isRestored,
  )
  if (!topology.backup || begunEmpty.length === 0 || isAccepted(topology, DATA_LOST)) return undefined
  if (rateNewestBackup(topology, facts).is !== 'none') return undefined
  const backupSets = await listBackups(playbook, connection, io)
  if ('unreadable' in backupSets) return undefined
  const swarmIds = listSwarmIds(topology, facts)
  for (const { volume } of begunEmpty) {
    const part = nameVolumeData(volume)
    const { source } =
      chooseRestore(topology, backupSets, { wanted: { parts: [part], isAlone: true, swarmIds } }) ?? {}
    if (!source?.data.some(({ name, count }) => name === part && count > 0)) continue
    if (
      isBackupOf(topology, source.set, { swarmIds }) ||
      wasClusterResetSinceBackup(topology, facts, source.name)
    )
      continue
    const restore = formatCommand({
      verb: 'restore',
      file,
      flags: { backup: source.name, volume: volume.name },
    })
    return `inspect ${part}: it was not restored into this swarm, and the backup store has it from an earlier swarm. \`${restore}\` brings that data back. To do without it, accept ${DATA_LOST} for one backup`
  }
  return undefined
}
