import { formatCommand } from '../adapters/terminal/formatCommand.ts'
import { drillFaultsFact } from '../procedures/faults/facts.ts'
import { deriveLeaseStateFromStatus } from '../run/leaseState.ts'
import { sanitizeOutput } from '../views/clean.ts'
import type { StatusReport } from '../views/status.ts'
import type { StatusContext } from '../workflow/status/observeCluster.ts'
import { listActiveFaults, readHostFaults } from './engine/watch.ts'

/**
 * Reports the faults of a drill that are still active. It queries the hosts, because a journal does not learn that a timer
 * or `drill stop` has undone a fault. To keep `status` fast, it queries only those that a drill was the last to lock.
 */
export async function reportActiveDrillFaults({
  playbook,
  observation,
  unreachable,
  connection: { runtime, sessions },
}: StatusContext): Promise<Pick<StatusReport, 'drillFaults'>> {
  const hosts = [...(observation.before?.leases ?? [])]
    .map(([host, status]) => deriveLeaseStateFromStatus(host, status))
    .filter(({ host, holder }) => holder?.drill && !unreachable.has(host))
    .map(({ host }) => host)
  if (hosts.length === 0) return {}
  const definitions = new Map([[drillFaultsFact.name, drillFaultsFact]])
  const { facts } = await readHostFaults(hosts, { ...runtime, facts: definitions }, sessions)
  const faults = listActiveFaults(facts, hosts)
  // The id of a fault is DRILL.PHASE.NUMBER.HOST.
  const drill = faults.at(-1)?.fault.split('.')[0]
  if (drill === undefined) return {}
  return {
    drillFaults: {
      drill: sanitizeOutput(drill),
      hosts: [...new Set(faults.map(({ host }) => host))].sort(),
      endedBy: formatCommand({ verb: 'drill stop', file: playbook.file }),
    },
  }
}
