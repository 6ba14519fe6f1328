import { REPOSITORY_UNHEALTHY } from '../findings/restore.ts'
import { DATA_LOST, TRIAL_FAILED } from '../findings/volumes.ts'
import type { Diagnosis } from './diagnosis.ts'
import type { Remedy } from './remedy.ts'

/** The advice that `runbook status` gives for backup problems that cannot be fixed by simply making a new backup. */
export const badBackupRemedies: readonly Remedy[] = [
  {
    when: d => d.backup === 'badRepository' && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: REPOSITORY_UNHEALTHY }),
    say: () => 'repair the restic repository, verify it, and then make a backup',
  },
  {
    when: d => d.backup === 'failedTrial' && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: TRIAL_FAILED }),
    say: () => 'fix the problem that the test restore reports, then make a backup and test it',
  },
  {
    when: d => d.backup === 'showsDataLoss' && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: DATA_LOST }),
    say: () =>
      `inspect the live data. If it is lost, restore it with --volume or --service. If it is present again, make a backup. If it was deleted on purpose, accept ${DATA_LOST} for one backup`,
  },
]

export function warnAgainstApply({ data }: Diagnosis): string | undefined {
  if (data.is !== 'lost' || 'help' in data.wayBack) return undefined
  if (data.survivors) return 'Do not run `apply`'
  const wouldInstallAnew = ['cluster', 'dtr', 'service'].includes(data.part)
  return wouldInstallAnew ? 'Do not run `apply`: it would create a new, empty installation' : undefined
}

export const bringDataBack: Omit<Remedy, 'when'> = {
  isLast: 'always',
  repair({ data }) {
    if (data.is !== 'lost') return { verb: 'mayBeInRepository' in data ? 'backup fetch' : 'backup list' }
    const { wayBack } = data
    return 'set' in wayBack ? { verb: 'restore', ...wayBack } : { verb: 'explain', code: wayBack.explain }
  },
  aside: warnAgainstApply,
  say({ data }) {
    if ('mayBeInRepository' in data) return 'fetch the backups from the restic repository'
    if (data.is !== 'lost') return 'make the backup store readable, and install nothing until then'
    if ('help' in data.wayBack) return data.wayBack.help
    const risk = data.failedTrial
      ? `. There is no better backup, but this restore may fail, since ${data.failedTrial}`
      : ''
    if (data.survivors)
      return `${data.survivors}. Otherwise \`runbook restore FILE\` restores backup ${data.wayBack.set}, without the data written since then${risk}`
    if (data.part === 'volume')
      return `restore the volume from backup ${data.wayBack.set}. Data written since then is lost${risk}`
    return ['cluster', 'dtr', 'service'].includes(data.part)
      ? `restore backup ${data.wayBack.set}${risk}`
      : `check that the right storage is mounted. If it is, restore the images of backup ${data.wayBack.set}; newer tags are kept`
  },
}
