import { listClusterManagers } from '../compile/clusterSpec.ts'
import { checkHolds } from '../plan/check.ts'
import type { HostName } from '../plan/step.ts'
import { buildDatabasesRunningCheck } from '../products/ucp/cluster.ts'
import { diagnoseHost, wasGivenUp } from './hosts.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { diagnoseSwarm } from './swarm.ts'

export function findSurvivingManagers({ topology, facts, lost }: RecoveryContext): readonly HostName[] {
  return listClusterManagers(topology).filter(
    host => !lost.includes(host) && diagnoseHost(facts, host).runsAsManager,
  )
}

/** Returns the swarm's only reachable manager if the others are still listed as down. An interrupted quorum recovery leaves this state. */
export function findSoleManagerWhileAnotherIsDown(context: RecoveryContext): HostName | undefined {
  const { topology, facts, lost } = context
  const { nodes } = diagnoseSwarm(topology, facts)
  const [sole, ...others] = nodes.filter(node => node.role === 'manager' && node.reachability === 'reachable')
  if (!sole || others.length > 0 || lost.includes(sole.hostname)) return undefined
  const downHosts = nodes.filter(({ state }) => state !== 'ready').map(({ hostname }) => hostname)
  const otherManagers = listClusterManagers(topology).filter(host => host !== sole.hostname)
  const isCutOff = (host: HostName) => downHosts.includes(host) && !diagnoseHost(facts, host).seesLeader
  return otherManagers.some(isCutOff) ? sole.hostname : undefined
}

/**
 * Chooses the manager to rebuild the swarm from. Prefers one that sees a leader, then one whose UCP databases run, then the first.
 * The manager with the newest Raft log would be best, but cannot be identified without a leader.
 * A manager that was given up earlier is chosen only if no other is left.
 */
export function chooseSurvivingManager(context: RecoveryContext): HostName | undefined {
  const { facts } = context
  const running = findSurvivingManagers(context)
  const current = running.filter(host => !wasGivenUp(facts, host))
  const survivors = current.length > 0 ? current : running
  return (
    findSoleManagerWhileAnotherIsDown(context) ??
    survivors.find(host => diagnoseHost(facts, host).seesLeader) ??
    survivors.find(host => checkHolds(buildDatabasesRunningCheck(host), facts)) ??
    survivors[0]
  )
}
