import { downgradeAcceptedFindings } from '../../../compile/accept.ts'
import { getClusterSectionName, getClusterSpec } from '../../../compile/clusterSpec.ts'
import { listSpareHosts } from '../../../compile/usedHosts.ts'
import { holdsNoSwarmState } from '../../../diagnosis/orphans.ts'
import type { Facts } from '../../../plan/fact.ts'
import { createFindingFactory } from '../../../plan/finder.ts'
import type { Finding, RulePage } from '../../../plan/finding.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { findManagersWithQuorum, getSwarmField } from '../../../products/docker/engineState.ts'
import { findLaterPeers, listKnownManagers, namePeer, wasGivenUp } from '../../../products/docker/peers.ts'

const sources = ['https://docs.docker.com/engine/swarm/admin_guide/']

export const givenUpPages: readonly RulePage[] = [
  {
    code: 'RB0540',
    severity: 'error',
    title: 'Managers that were given up have formed a second swarm with its own data',
    acceptable: true,
    why: 'Managers that were given up have returned together and elected a leader among themselves. Clients may have written to this second swarm. Two swarms cannot be merged, so rejoining these managers discards those writes.',
    fix: 'Create what you still need in the swarm that goes on. Then run `docker swarm leave --force` on each host of the second swarm, or accept the finding, and run `runbook recover site-rejoin FILE`. To keep the second swarm instead, make the managers of the other one leave.',
    sources,
  },
  {
    code: 'RB0541',
    severity: 'error',
    title: 'The only managers that answer were given up, and their state is old',
    acceptable: true,
    why: 'The other nodes no longer list these hosts as managers: the swarm went on without them. Rebuilding the swarm from them would undo all later changes. The finding is only a warning if all later managers have lost their state.',
    fix: 'Bring back one of the later managers. If they are all gone for good, accept the finding and run the recipe for a quorum loss. If a backup was made after these managers were given up, clear them with `docker swarm leave --force` and restore it instead.',
    sources,
  },
  {
    code: 'RB0542',
    severity: 'warning',
    title: 'Rejoining a manager that was given up discards its old swarm state',
    why: 'Managers that were given up can form a second swarm while they run together, and accept writes. Without a leader among them, runbook cannot list what they hold.',
    fix: 'If their engines stayed off, or no client reached them, nothing is lost. Otherwise copy /var/lib/docker/swarm from one of them before you confirm the plan.',
    sources,
  },
  {
    code: 'RB0544',
    severity: 'warning',
    title: 'A host without a role still runs as a manager that was given up',
    acceptable: true,
    why: 'The host has the old state of this swarm. Together with other such hosts it can form a second swarm, and writes to that swarm never reach this one.',
    fix: 'Run `docker swarm leave --force` on the host. This discards its old state.',
    sources,
  },
]

export const createGivenUpFinding = createFindingFactory(givenUpPages)

/** Warns of hosts without a role that still run as managers which this swarm has given up. */
export function checkGivenUpSpareHosts(topology: Topology, facts: Facts): readonly Finding[] {
  if (findManagersWithQuorum(getClusterSpec(topology)?.managers ?? [], facts).length === 0) return []
  const known = listKnownManagers(topology, facts)
  const wasInThisSwarm = (host: HostName) =>
    getSwarmField(facts, host, 'managers')?.some(peer => known.includes(namePeer(topology, peer)))
  const hosts = listSpareHosts(topology)
    .filter(host => !known.includes(host) && wasGivenUp(facts, host) && wasInThisSwarm(host))
    .join(', ')
  if (hosts === '') return []
  const message = `the old state of this swarm still runs on ${hosts}. Anything that clients write there is missing in this swarm`
  const help = `if that state may be discarded, run docker swarm leave --force on ${hosts}`
  return downgradeAcceptedFindings(topology, givenUpPages, [
    createGivenUpFinding('RB0544', ['hosts'], message, help),
  ])
}

/** Reports that all running managers of the playbook were given up. This is an error while a later manager may still exist. */
export function checkOnlyGivenUpManagersRun(topology: Topology, facts: Facts): readonly Finding[] {
  const running = (getClusterSpec(topology)?.managers ?? []).filter(host =>
    getSwarmField(facts, host, 'manager'),
  )
  if (running.length === 0 || !running.every(host => findLaterPeers(facts, host).length > 0)) return []
  const peers = new Set(running.flatMap(host => findLaterPeers(facts, host)))
  const successors = [...peers].map(peer => namePeer(topology, peer))
  const remaining = successors.filter(
    host => !holdsNoSwarmState(topology, facts, host) && !running.includes(host),
  )
  const path = [getClusterSectionName(topology), 'managers']
  const outdated = `the swarm gave up ${running.join(', ')} and went on with ${successors.join(', ')}`
  if (remaining.length === 0) {
    const message = `${outdated}, whose state is lost. All changes since then are lost with it`
    const help =
      'a backup that was made since then has some of these changes: `runbook explain RB0541` shows how to restore it instead'
    return [{ ...createGivenUpFinding('RB0541', path, message, help), severity: 'warning' }]
  }
  const message = `${outdated}, so the newest state is on ${remaining.join(', ')}`
  const help = `bring back ${remaining.join(', ')}. If that is impossible, accept RB0541 to go on from the old state of ${running.join(', ')}, without the changes since`
  return downgradeAcceptedFindings(topology, givenUpPages, [
    createGivenUpFinding('RB0541', path, message, help),
  ])
}
