import { isAccepted } from '../../../compile/accept.ts'
import { getClusterSectionName } from '../../../compile/clusterSpec.ts'
import type { StatusRow } from '../../../compile/product.ts'
import { listSpareHosts } from '../../../compile/usedHosts.ts'
import { listKnownManagers } from '../../../diagnosis/orphans.ts'
import { findSuccessorsOfOutdatedManagers } from '../../../diagnosis/outdatedManagers.ts'
import { diagnoseSwarm } from '../../../diagnosis/swarm.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'

const OLD_SWARM_STILL_RUNS = 'RB0544'

/** Lists the hosts without a role that still run as managers, although a recovery has removed them from this swarm. */
function listRemovedManagersStillRunning(topology: Topology, facts: Facts): readonly HostName[] {
  const { quorum, voters, givenUp: removedByRecovery } = diagnoseSwarm(topology, facts)
  if (quorum !== 'held') return []
  const wasInThisSwarm = (host: HostName) =>
    listKnownManagers(topology, facts, host).some(peer => voters.includes(peer))
  const hostsWithoutRole = listSpareHosts(topology)
  return hostsWithoutRole.filter(
    host => !voters.includes(host) && removedByRecovery.includes(host) && wasInThisSwarm(host),
  )
}

/**
 * Returns a "degraded" row of `runbook status` for each removed manager that is still running.
 * The cluster must not look ok, since clients may have written data to such a host that the current swarm lacks.
 */
export function listRowsForRemovedManagersStillRunning(
  topology: Topology,
  facts: Facts,
): readonly StatusRow[] {
  if (isAccepted(topology, OLD_SWARM_STILL_RUNS)) return []
  const detail = 'still runs. If its state may be discarded, run docker swarm leave --force there'
  const hosts = listRemovedManagersStillRunning(topology, facts)
  return hosts.map(host => ({ item: 'given-up manager', host, state: 'degraded', detail }))
}

export function checkNoRemovedManagerStillRuns(topology: Topology, facts: Facts): readonly Finding[] {
  const hosts = listRemovedManagersStillRunning(topology, facts).join(', ')
  if (hosts === '') return []
  const message = `the old state of this swarm still runs on ${hosts}. Anything that clients write there is missing from this swarm`
  const help = `if that state may be discarded, run docker swarm leave --force on ${hosts}`
  return [createFinding(OLD_SWARM_STILL_RUNS, ['hosts'], message, help)]
}

/**
 * Reports that the playbook's running managers are all outdated: a recovery has replaced them with other managers.
 * This is an error as long as one of those newer managers may still exist. If they are all lost, it is a warning.
 */
export function checkOnlyGivenUpManagersRun(topology: Topology, facts: Facts): readonly Finding[] {
  const takeover = findSuccessorsOfOutdatedManagers(topology, facts)
  if (!takeover) return []
  const { running: staleManagers, successors: newManagers, remaining: newManagersWithState } = takeover
  const path = [getClusterSectionName(topology), 'managers']
  const outdated = `the swarm declared ${staleManagers.join(', ')} lost and continued with ${newManagers.join(', ')}`
  const isNewerStateLost = newManagersWithState.length === 0
  if (isNewerStateLost) {
    const message = `${outdated}, whose state is lost. All changes since then are lost with it`
    const help =
      'a backup that was made since then has some of these changes: `runbook explain RB0541` shows how to restore it instead'
    return [{ ...createFinding('RB0541', path, message, help), severity: 'warning' }]
  }
  const message = `${outdated}, so the newest state is on ${newManagersWithState.join(', ')}`
  const help = `bring back ${newManagersWithState.join(', ')}. If that is impossible, accept RB0541 to continue from the old state of ${staleManagers.join(', ')}, without the changes since`
  return [createFinding('RB0541', path, message, help)]
}
