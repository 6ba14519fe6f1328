import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { quote } from '../../plan/quote.ts'
import { deriveLeaseStateFromStatus } from '../../run/leaseState.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { StatusReport } from '../../views/status.ts'
import { isExecId, hasHolderExited } from '../runs/lock.ts'
import type { Survey } from '../survey/survey.ts'

/** Adds to a status report which run has locked the hosts. If that run was interrupted, the report suggests resuming it. */
export function addUnfinishedRun(
  report: StatusReport,
  { before }: Pick<Survey, 'before'>,
  file: string,
  runsDir: string,
): StatusReport {
  const lease = [...(before?.leases ?? [])]
    .map(([host, seen]) => deriveLeaseStateFromStatus(host, seen))
    .find(({ state }) => state === 'held' || state === 'interrupted')
  if (!lease?.holder || isExecId(lease.holder.run)) return report
  const { host, state, holder } = lease
  const id = sanitizeOutput(holder.run)
  const interrupted = state === 'interrupted' || hasHolderExited(holder)
  const run = {
    id,
    interrupted,
    by: sanitizeOutput(`${holder.who}@${holder.from}`),
    since: sanitizeOutput(holder.since),
  }
  if (!interrupted) return { ...report, run, next: [] }
  let resume = existsSync(join(runsDir, id))
    ? `resume ${quote(id)}`
    : `resume --from-host ${host} ${quote(file)}`
  // A recovery drill can be resumed only on the machine that has its journal. Elsewhere, suggest stopping the drill.
  if (holder.drill)
    resume = existsSync(join(runsDir, '../drills', id))
      ? `drill resume ${quote(id)}`
      : `drill stop ${quote(file)}`
  return { ...report, run, next: [`runbook ${resume}`] }
}
