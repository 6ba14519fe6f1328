// For `runbook restore --repository`, which restores one image repository: chooses the backup, and checks the result afterwards.
import { readBackupSummary, type BackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { suggestName } from '../../plan/nearest.ts'
import {
  compareInventories,
  formatTagShare,
  type ListedTag,
  nameSomeTags,
} from '../../products/inventory/inventory.ts'
import { listAssessedBackups, readInventory } from './assessedBackups.ts'
import type { PlaybookSource } from '../observe/load.ts'
import { findNamedOrBestBackup, type OpenBackups, readBackupsQuietly } from './backups.ts'
import { pullRegistryTags } from './compare.ts'
import { mustBeNamed } from '../../diagnosis/soundBackups.ts'
import { chooseRestore } from '../../diagnosis/chooseRestore.ts'

const getRepository = ({ tag }: ListedTag): string => tag.slice(0, tag.lastIndexOf(':'))

/**
 * Returns the name of the best backup that contains the image repository. Older backups are searched too, since the repository
 * may have been deleted before the newest backup was made. A backup without a list of image tags is assumed to contain it.
 */
export async function findBackupWithRepository(
  backups: OpenBackups,
  name: string | undefined,
  repository: string,
): Promise<string | undefined> {
  const { store, playbook } = backups
  const named = name === undefined ? undefined : await findNamedOrBestBackup(backups, name)
  const listed = named ? [] : await listAssessedBackups(store, playbook.topology)
  const tried = new Set<BackupSummary>()
  const accepts = (backup: BackupSummary): boolean => !tried.has(backup) && !mustBeNamed(backup)
  const chooseNext = () => chooseRestore(playbook.topology, listed, { accepts })?.source
  const first = named ?? chooseNext()
  if (!first) return undefined
  const known = new Set<string>()
  for (let summary: BackupSummary | undefined = first; summary; summary = chooseNext()) {
    const isListReadable =
      summary.missing.length === 0 && !summary.unreadable && Object.keys(summary.damage).length === 0
    const tags = isListReadable ? (await readInventory(store, summary))?.tags : undefined
    if (!tags || tags.some(tag => getRepository(tag) === repository)) return summary.name
    for (const tag of tags) known.add(getRepository(tag))
    tried.add(summary)
  }
  const subject = name === undefined ? 'no backup has a' : `backup ${name} has no`
  const help = suggestName(repository, [...known], 'repositories')
  throw new CommandError('usage', `--repository: ${subject} tag in '${repository}'`, help)
}

/**
 * Pulls each tag that the backup lists for one image repository, and returns a line with the result.
 * @throws CommandError 'failed' unless all of these tags can be pulled
 */
export async function checkRestoredRepository(
  source: PlaybookSource,
  backupName: string,
  repository: string,
  without: readonly string[],
  io: Io,
): Promise<string> {
  const { playbook, backedUp } = await readBackupsQuietly(source, io, async backups => ({
    playbook: backups.playbook,
    backedUp: await readInventory(backups.store, await readBackupSummary(backups.store, backupName)),
  }))
  const options = { isAfterRestore: true, extraQueryArgs: { repository } }
  const actual = await pullRegistryTags({ ...playbook, without }, options, io, inventory => inventory)
  const help = `next: ${formatCommand({ verb: 'status', file: source.file })}`
  if (!actual.tags)
    throw new CommandError('failed', `the images could not be checked: ${actual.unlisted}`, help)
  const expected = (backedUp?.tags ?? actual.tags).filter(tag => getRepository(tag) === repository)
  const { missing, unchecked, moved } = compareInventories(expected, actual.tags)
  const failed = [...missing, ...unchecked]
  const result = `${repository}: ${formatTagShare(expected.length - failed.length, expected.length)} can be pulled`
  if (failed.length > 0) throw new CommandError('failed', `${result}, but not ${nameSomeTags(failed)}`, help)
  if (expected.length === 0)
    throw new CommandError('failed', `the registry lists no tag of ${repository}`, help)
  return moved.length > 0
    ? `${result}; ${nameSomeTags(moved)} kept the image pushed after the backup`
    : result
}
