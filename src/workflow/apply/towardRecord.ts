import { usedHosts } from '../../compile/usedHosts.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { chooseBaseline, type Planned, readHostsAsApplied } from '../observe/appliedPlaybook.ts'
import { getRecordCopies } from '../observe/checkRecord.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { HostsRead, Purpose } from '../observe/readHosts.ts'

const isRefused = ({ observation }: HostsRead): boolean =>
  observation.findings.some(({ severity }) => severity === 'error')

/**
 * Plans a recovery or a collection toward what was applied, so that it carries out no edit. A backup does so only if the edit
 * refuses it, since the `apply` of that edit may rely on it. The playbook's own plan stays if the other one cannot do the job.
 */
export async function planTowardRecord(
  withEdits: Planned,
  purpose: Purpose,
  read: (playbook: ValidPlaybook) => Promise<Planned>,
): Promise<Planned> {
  const shouldIgnoreEdits =
    purpose === 'recover' || purpose === 'collect' || (purpose === 'backup' && isRefused(withEdits.hosts))
  if (!shouldIgnoreEdits) return withEdits
  const { playbook, hosts } = withEdits
  const baseline = await chooseBaseline(playbook, getRecordCopies(playbook, hosts.observation), hosts)
  const withoutEdits = await readHostsAsApplied(playbook, baseline, read)
  if (!withoutEdits) {
    const findings = [...hosts.observation.findings, ...baseline.findings]
    return { playbook, hosts: { ...hosts, observation: { ...hosts.observation, findings } } }
  }
  const { plan, facts } = withoutEdits.hosts.observation
  const canDoJob =
    !isRefused(withoutEdits.hosts) && forecastPlan(plan, facts).some(({ will }) => will !== 'hold')
  const [chosen, discarded] = canDoJob
    ? [withLocksOnEditedHosts(withoutEdits, withEdits), withEdits]
    : [withEdits, withoutEdits]
  await discarded.hosts.sessions.closeAll()
  return chosen
}

/** After an edit that replaces every member, a plan may have no host that `apply` locks or `status` asks. It then locks those too. */
function withLocksOnEditedHosts({ playbook, hosts }: Planned, withEdits: Planned): Planned {
  const { plan } = hosts.observation
  const editedHosts = usedHosts(withEdits.playbook.topology)
  if (listInvolvedHosts(plan).some(host => editedHosts.includes(host))) return { playbook, hosts }
  const alsoLocks = editedHosts.filter(host => withEdits.hosts.observation.before?.leases.has(host))
  return {
    playbook,
    hosts: { ...hosts, observation: { ...hosts.observation, plan: { ...plan, alsoLocks } } },
  }
}
