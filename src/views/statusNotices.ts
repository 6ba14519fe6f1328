import { formatHostRanges } from './hostRanges.ts'
import { formatUtcTime } from './layout.ts'
import type { StatusReport } from './status.ts'

/**
 * Describes conditions that restrict the hosts regardless of their health: a run that holds the lock, a change freeze, the
 * network isolation of a cluster copy, or a fault that a drill has injected.
 */
export function listNotices({ run, freeze, isolation, drillFaults }: StatusReport): readonly string[] {
  const notices: string[] = []
  const state = run?.interrupted ? 'is unfinished, and locks the hosts' : 'is in progress'
  if (run) notices.push(`Run ${run.id} (${run.by}, ${formatUtcTime(run.since)}) ${state}.`)
  if (freeze) notices.push(`Frozen by ${freeze.by} since ${formatUtcTime(freeze.since)}: ${freeze.reason}`)
  if (isolation) {
    const hosts = formatHostRanges(isolation.hosts)
    notices.push(
      `Cut off from the network as a copy: ${hosts}. To end that, run \`${isolation.endedBy}\` there.`,
    )
  }
  if (drillFaults) {
    const { drill, hosts, endedBy } = drillFaults
    notices.push(
      `Drill ${drill} has an active fault on ${formatHostRanges(hosts)}. To undo it, run \`${endedBy}\`.`,
    )
  }
  return notices
}
