import { listClusterManagers } from '../compile/clusterSpec.ts'
import { checkHolds } from '../plan/check.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import { markerPresentCheck } from '../plan/markers.ts'
import type { FactRef, HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { buildDatabasesRunningCheck } from '../products/ucp/cluster.ts'
import { ucpNodeQuery, ucpPingQuery } from '../products/ucp/facts.ts'
import { buildEtcdHealthCheck, DATABASES_MARKER } from '../products/ucp/repair.ts'
import { diagnoseHost, wasGivenUp } from './hosts.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { diagnoseSwarm } from './swarm.ts'

export function findSurvivingManagers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  return listClusterManagers(topology).filter(
    host => !lost.includes(host) && diagnoseHost(facts, host).runsAsManager,
  )
}

/**
 * Returns the swarm's manager if it has exactly one, as after `--force-new-cluster`. Unreachable managers are counted too.
 * A leader that loses the other managers keeps answering for a few seconds, and must not be mistaken for a rebuilt swarm.
 */
function findSoleManager(topology: Topology, facts: Facts): HostName | undefined {
  const { nodes } = diagnoseSwarm(topology, facts)
  const [sole, ...others] = nodes.filter(node => node.role === 'manager')
  return others.length === 0 ? sole?.hostname : undefined
}

function findSoleManagerWhoseUcpFails(topology: Topology, facts: Facts): HostName | undefined {
  const { ucp } = topology
  const sole = findSoleManager(topology, facts)
  if (!ucp || sole === undefined || !lookUpAnswer(ucpNodeQuery(sole), facts)) return undefined
  const ping = lookUpAnswer(ucpPingQuery(ucp, sole), facts)
  return ping === undefined || ping?.healthy ? undefined : sole
}

export function listQueriesAboutUnrepairedUcp(topology: Topology, facts?: Facts): readonly FactRef[] {
  const host = facts && findSoleManagerWhoseUcpFails(topology, facts)
  if (host === undefined) return []
  return [markerPresentCheck(host, DATABASES_MARKER), buildEtcdHealthCheck(host)].map(
    ({ is: _, ...query }) => query,
  )
}

/** Returns the manager from which the swarm was rebuilt, if UCP's databases there still list the lost managers as members. */
export function findManagerWithUnrepairedUcp(topology: Topology, facts: Facts): HostName | undefined {
  const host = findSoleManagerWhoseUcpFails(topology, facts)
  if (host === undefined) return undefined
  const hasRepairBegun = checkHolds(markerPresentCheck(host, DATABASES_MARKER), facts)
  const others = topology.roles['manager']?.filter(other => other !== host) ?? []
  const doesEtcdMissOthers = others.length > 0 && checkHolds(buildEtcdHealthCheck(host, false), facts)
  const { nodes } = diagnoseSwarm(topology, facts)
  const areOthersDropped = nodes.some(({ hostname, state }) => others.includes(hostname) && state !== 'ready')
  return hasRepairBegun || doesEtcdMissOthers || areOthersDropped ? host : undefined
}

/** Detects an interrupted recovery from quorum loss. Returns the manager from which that recovery has rebuilt the swarm. */
export function findSurvivorOfUnfinishedRecovery({
  topology,
  facts,
  lost,
}: RecoveryContext): HostName | undefined {
  const sole = findSoleManager(topology, facts)
  if (sole === undefined || lost.includes(sole)) return undefined
  const { nodes } = diagnoseSwarm(topology, facts)
  const downHosts = nodes.filter(({ state }) => state !== 'ready').map(({ hostname }) => hostname)
  const otherManagers = listClusterManagers(topology).filter(host => host !== sole)
  const isCutOff = (host: HostName) => downHosts.includes(host) && !diagnoseHost(facts, host).seesLeader
  return otherManagers.some(isCutOff) ? sole : findManagerWithUnrepairedUcp(topology, facts)
}

/**
 * Chooses the manager to rebuild the swarm from. The manager with the newest Raft log would be best, but we cannot identify it
 * without a leader. So we choose the manager that looks healthiest.
 */
export function chooseSurvivingManager(context: RecoveryContext): HostName | undefined {
  const { facts } = context
  const running = findSurvivingManagers(context)
  const current = running.filter(host => !wasGivenUp(facts, host))
  const survivors = current.length > 0 ? current : running
  return (
    findSurvivorOfUnfinishedRecovery(context) ??
    survivors.find(host => diagnoseHost(facts, host).seesLeader) ??
    survivors.find(host => checkHolds(buildDatabasesRunningCheck(host), facts)) ??
    survivors[0]
  )
}
