import { readTrials } from '../../adapters/stores/backupSets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { formatRestoreTrialsFile, type Trials, TRIALS_FILE } from '../../products/backupSets/trials.ts'
import { StoreError, streamText } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { OpenBackups } from './backups.ts'
import { recordRestoreTrialsOnHosts } from './hostRecords.ts'

/**
 * Saves the results of a test restore in two places: in the backup store, where `runbook restore` and pruning read them, and on
 * the hosts, where `runbook status` reads them.
 */
export async function rememberTrials(
  { store, playbook }: Pick<OpenBackups, 'store' | 'playbook'>,
  backupName: string,
  trials: Trials,
  io: Io,
): Promise<void> {
  try {
    const all = { ...(await readTrials(store, backupName)), ...trials }
    await store.put(`${backupName}/${TRIALS_FILE}`, streamText(formatRestoreTrialsFile(all)))
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    io.err(
      `warning: the backup store could not record this test restore of backup ${backupName}: ${sanitizeOutput(error.message)}\n`,
    )
  }
  await recordRestoreTrialsOnHosts(playbook, backupName, trials, io)
}
