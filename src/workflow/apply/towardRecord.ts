import { forecastPlan } from '../../plan/preview.ts'
import { type Planned, readHostsAsApplied } from '../survey/appliedPlaybook.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import type { HostsRead, Purpose } from '../survey/readHosts.ts'

const isRefused = ({ seen }: HostsRead): boolean => seen.findings.some(({ severity }) => severity === 'error')

/**
 * Plans a recovery or a collection toward what was applied, so that it carries out no edit. A backup does so only if the edit
 * refuses it, since the `apply` of that edit may rely on it. The playbook's own plan stays if the other one cannot do the job.
 */
export async function planTowardRecord(
  written: Planned,
  purpose: Purpose,
  read: (playbook: ValidPlaybook) => Promise<Planned>,
): Promise<Planned> {
  const isRepair =
    purpose === 'recover' || purpose === 'collect' || (purpose === 'backup' && isRefused(written.hosts))
  const applied = isRepair && (await readHostsAsApplied(written.playbook, written.hosts.seen, read))
  if (!applied) return written
  const { plan, facts } = applied.hosts.seen
  const canDoJob = !isRefused(applied.hosts) && forecastPlan(plan, facts).some(({ will }) => will !== 'hold')
  await (canDoJob ? written : applied).hosts.sessions.closeAll()
  return canDoJob ? applied : written
}
