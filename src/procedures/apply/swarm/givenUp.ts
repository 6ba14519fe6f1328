import { getClusterSectionName, getClusterSpec } from '../../../compile/clusterSpec.ts'
import { listSpareHosts } from '../../../compile/usedHosts.ts'
import { holdsNoSwarmState } from '../../../diagnosis/orphans.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { findManagersWithQuorum, getSwarmField } from '../../../products/docker/engineState.ts'
import { findLaterPeers, listKnownManagers, namePeer, wasGivenUp } from '../../../products/docker/peers.ts'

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
  return [createFinding('RB0544', ['hosts'], message, help)]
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
    return [{ ...createFinding('RB0541', path, message, help), severity: 'warning' }]
  }
  const message = `${outdated}, so the newest state is on ${remaining.join(', ')}`
  const help = `bring back ${remaining.join(', ')}. If that is impossible, accept RB0541 to go on from the old state of ${running.join(', ')}, without the changes since`
  return [createFinding('RB0541', path, message, help)]
}
