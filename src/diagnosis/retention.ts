/** Decides which old backups to delete, according to the playbook's `backup.keep` setting. */
import type { Retention } from '../playbook/topology.ts'
import { isSoundBackup, type ListedBackup, listBackupsWithLastPassedTrial } from './soundBackups.ts'

const DAY_MS = 86_400_000
/** 1 January 1970 was a Thursday, and a week begins on Monday. */
const DAYS_SINCE_MONDAY_AT_EPOCH = 3

/** Functions that number the day, week or month of a time, in UTC. */
const PERIODS = {
  daily: (time: Date) => Math.floor(time.getTime() / DAY_MS),
  weekly: (time: Date) => Math.floor((time.getTime() / DAY_MS + DAYS_SINCE_MONDAY_AT_EPOCH) / 7),
  monthly: (time: Date) => time.getUTCFullYear() * 12 + time.getUTCMonth(),
}

/**
 * Lists the backups to delete. Only good backups count towards `keep`.
 * - A flawed backup is kept as long as the good backup before it, because it may have newer data.
 * - For each volume or service, the newest backup that passed a test restore is always kept.
 * @param newestFirst the backups of one cluster
 */
export function listExpiredBackups<Backup extends ListedBackup>(
  newestFirst: readonly Backup[],
  keep: Retention,
  dataNames: readonly string[],
): readonly Backup[] {
  const sound = newestFirst.filter(isSoundBackup)
  const { retained, hasEnoughBackups } = selectRetained(sound, keep)
  const lastProvedByTrial = listBackupsWithLastPassedTrial(newestFirst, dataNames)
  const isWorthKeeping = (flawedBackup: Backup): boolean => {
    const olderBackups = newestFirst.slice(newestFirst.indexOf(flawedBackup) + 1)
    const previousSoundBackup = olderBackups.find(older => sound.includes(older))
    const mayHaveNewerDataThanRetainedOne =
      previousSoundBackup !== undefined && retained.includes(previousSoundBackup)
    const isBetterThanNothing = previousSoundBackup === undefined && !hasEnoughBackups
    return mayHaveNewerDataThanRetainedOne || isBetterThanNothing
  }
  const flawed = newestFirst.filter(backupSet => !sound.includes(backupSet))
  const backupsToKeep = [...retained, ...lastProvedByTrial, ...flawed.filter(isWorthKeeping)]
  return newestFirst.filter(backupSet => !backupsToKeep.includes(backupSet))
}

/**
 * Selects the good backups to keep. In the result, `hasEnoughBackups` is true if there are as many backups as `keep` asks for.
 */
function selectRetained<Backup extends ListedBackup>(newestFirst: readonly Backup[], keep: Retention) {
  if (typeof keep === 'number')
    return { retained: newestFirst.slice(0, keep), hasEnoughBackups: newestFirst.length >= keep }
  const getTime = ({ keptAt: storedAt = '' }: Backup): Date => new Date(storedAt)
  const undated = newestFirst.filter(backupSet => Number.isNaN(getTime(backupSet).getTime()))
  const dated = newestFirst.filter(backupSet => !undated.includes(backupSet))
  const retained = [...newestFirst.slice(0, 1), ...undated]
  let hasEnoughBackups = true
  for (const rule of ['daily', 'weekly', 'monthly'] as const) {
    const count = keep[rule] ?? 0
    const periods = dated.map(backupSet => PERIODS[rule](getTime(backupSet)))
    const newestOfEachPeriod = dated.filter((_, index) => periods[index] !== periods[index - 1])
    retained.push(...newestOfEachPeriod.slice(0, count))
    hasEnoughBackups &&= newestOfEachPeriod.length >= count
  }
  return { retained, hasEnoughBackups }
}
