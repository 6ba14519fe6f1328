import { formatCommand } from '../adapters/terminal/formatCommand.ts'
import { lockableHosts } from '../compile/usedHosts.ts'
import { sanitizeOutput } from '../views/clean.ts'
import type { StatusReport } from '../views/status.ts'
import type { StatusContext } from '../workflow/status/observeCluster.ts'
import { listActiveFaults } from './engine/watch.ts'

/**
 * Reports the faults that a drill injected and that are still active. Asks the hosts instead of reading the drill's journal,
 * because the journal does not show when a host's timer or `runbook drill stop` has undone a fault.
 */
export function reportActiveDrillFaults({
  playbook,
  facts,
}: StatusContext): Pick<StatusReport, 'drillFaults'> {
  const faults = listActiveFaults(facts, lockableHosts(playbook.topology))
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
