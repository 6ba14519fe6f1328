import { listBackupSummaries, readBackupSummary } from '../../adapters/stores/backupSets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { chooseRestore } from '../../diagnosis/chooseRestore.ts'
import { explainDamage, type ListedBackup, mustBeNamed } from '../../diagnosis/soundBackups.ts'
import { REPOSITORY_UNHEALTHY } from '../../findings/restore.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import type { OpenBackups } from './backups.ts'
import type { BadSnapshot } from './badSnapshots.ts'
import { updateRepositoryHealth } from './hostRecords.ts'
import { describeBadSnapshot, rememberSnapshotProblems } from './restic.ts'

/**
 * Flags a backup as damaged after a failed restore, so that it is not chosen again. Suggests the next best backup.
 * @returns the command to type next
 */
export async function noteBadSnapshots(
  backups: OpenBackups,
  badSnapshots: readonly BadSnapshot[],
  restore: Pick<RestoreSource, 'only'> | undefined,
  io: Io,
): Promise<string | undefined> {
  const { store, playbook } = backups
  const parts: string[] = []
  for (const { pointer, is } of badSnapshots) {
    const [name = '', file = ''] = pointer.split('/')
    const summary = await readBackupSummary(store, name)
    if (!summary.set) return undefined
    const text = describeBadSnapshot(summary, file, is)
    await rememberSnapshotProblems(backups, summary, [{ file, text }], false, io)
    io.err(`Backup ${name} is damaged: ${text}.\n`)
    parts.push(...summary.data.filter(part => part.file === file).map(part => part.name))
  }
  if (badSnapshots.some(({ is }) => is === 'unreadable'))
    await updateRepositoryHealth(playbook, () => ({ damageFoundBy: 'a restore' }), io)
  const scope = restore?.only
  const wanted = scope && { parts, isAlone: true, hasImages: scope.repository !== undefined }
  const accepts = (one: ListedBackup) => explainDamage(one, wanted) === undefined && !mustBeNamed(one)
  const best = chooseRestore(playbook.topology, await listBackupSummaries(store), { wanted, accepts })?.source
  io.err(
    best
      ? `The best backup without known damage is ${best.name}.\n`
      : 'No other backup has that data. Use a copy of the restic repository.\n',
  )
  const { volumes: volume, service, repository, path, to } = scope ?? {}
  return best && restore
    ? formatCommand({
        verb: 'restore',
        file: playbook.file,
        flags: { backup: best.name, volume, service, repository, path, to },
      })
    : formatCommand({ verb: 'explain', subject: REPOSITORY_UNHEALTHY })
}
