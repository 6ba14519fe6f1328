import type { StepPlanner } from '../../compile/product.ts'
import { listBackupRecordQueries } from '../../diagnosis/backupFreshness.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import { factQuery, lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { BACKUP_RECORDS_DIR, resetNoteFact } from '../../products/backupSets/facts.ts'
import { NOTE_RESET } from '../../products/backupSets/scripts.ts'

/**
 * Plans the last steps of `runbook reset`. They add a note to the backup records on each host, so that runbook does not later
 * mistake the deliberately removed cluster for a lost cluster.
 */
export const noteResetInBackupRecords: StepPlanner = ({ topology, after }) =>
  (topology.backup ? listBackupRecordQueries(topology) : []).map(({ host }): Step => ({
    ...stepDefaults,
    id: `backup.reset@${host}`,
    kind: 'backup.reset',
    title: `Record on ${host} that the cluster was removed on purpose`,
    section: 'Backup',
    host,
    needs: after,
    run: [scriptOp(NOTE_RESET, 'runbook-backup-reset', [BACKUP_RECORDS_DIR], 60)],
    goal: [{ ...factQuery(resetNoteFact, host), is: true }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }))

/**
 * True if `runbook reset` removed the cluster after this backup was made.
 * A reset adds a flag to the hosts' records of the backup, and restoring the backup clears that flag.
 */
export function wasClusterResetSinceBackup(topology: Topology, facts: Facts, backupName: string): boolean {
  const records = listBackupRecordQueries(topology)
    .flatMap(query => lookUpAnswer(query, facts) ?? [])
    .filter(record => record.set === backupName)
  const haveAllNoteOfClusterReset = records.every(({ reset }) => reset === true)
  return records.length > 0 && haveAllNoteOfClusterReset
}
