import { REPOSITORY_UNHEALTHY } from '../findings/restore.ts'
import { DATA_LOST, TRIAL_FAILED } from '../findings/volumes.ts'
import type { Remedy } from './remedy.ts'

/** The rows of remedies.ts for a bad backup, which a new one alone would not mend. */
export const badBackupRemedies: readonly Remedy[] = [
  {
    when: d => d.backup === 'badRepository' && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: REPOSITORY_UNHEALTHY }),
    say: () => 'mend the restic repository, verify it, and then make a backup',
  },
  {
    when: d => d.backup === 'failedTrial' && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: TRIAL_FAILED }),
    say: () => 'correct what the trial restore names, then make a backup and try it',
  },
  {
    when: d => d.backup === 'showsDataLoss' && d.data.is === 'intact',
    repair: () => ({ verb: 'explain', code: DATA_LOST }),
    say: () =>
      `look at the data. If it is lost, restore it with --volume or --service. If it is back, make a backup. If it was deleted on purpose, accept ${DATA_LOST} for one backup`,
  },
]
