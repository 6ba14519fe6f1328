/**
 * Reads the state of UCP on each swarm node. UCP is added or removed automatically when a node joins or leaves the swarm, so
 * UCP's members need no repair actions of their own.
 */

import { checkFails } from '../plan/check.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import { countQuorum, isMajorityLost } from '../plan/quorum.ts'
import type { Topology, UcpSpec } from '../playbook/topology.ts'
import { buildDatabasesRunningCheck } from '../products/ucp/cluster.ts'
import { ucpNodeQuery, ucpPingQuery } from '../products/ucp/facts.ts'
import { isSkippedByBalancer } from './balancer.ts'
import { getHaltReason } from './hosts.ts'
import type { Group, GroupMember } from './nextMove.ts'
import { getUcpQuorums } from './quorums.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { diagnoseSwarm } from './swarm.ts'
import { listStoppedUcpContainers } from './ucpNodes.ts'

export function readUcpMembers({ topology, facts }: RecoveryContext, managers: Group, workers: Group): Group {
  const { ucp } = topology
  if (!ucp) return { members: [], quorum: 'none' }
  const onManagers = managers.members
    .filter(({ isWanted }) => isWanted)
    .map(node => ({
      ...readUcpOnManager(ucp, facts, node),
      isServing: isHealthy(lookUpAnswer(ucpPingQuery(ucp, node.host), facts)),
      isOutOfService:
        checkFails(buildDatabasesRunningCheck(node.host), facts) ||
        isSkippedByBalancer(topology, facts, node.host, 'ucp'),
      // While the swarm has no leader, UCP is unhealthy on every manager.
      // That is only a symptom, so do not report it as the cause.
      isMinor: diagnoseSwarm(topology, facts).quorum !== 'held',
    }))
  return {
    members: [...onManagers, ...workers.members.map(node => readUcpOnWorker(facts, node))],
    quorum: listUcpDatabasesWithoutQuorum(topology, facts).length > 0 ? 'lost' : 'held',
  }
}

/** Lists UCP's databases that are known to have lost their quorum. A manager that did not answer is not counted as down. */
export function listUcpDatabasesWithoutQuorum(topology: Topology, facts: Facts): readonly string[] {
  const lost = getUcpQuorums(topology, facts).filter(quorum => isMajorityLost(countQuorum(quorum, facts)))
  return lost.map(({ name }) => name)
}

const isHealthy = (ping: { readonly healthy: boolean } | null | undefined) =>
  ping === null ? false : ping?.healthy

function readUcpOnManager(ucp: UcpSpec, facts: Facts, node: GroupMember): GroupMember {
  const { host, isListed } = node
  const installed = lookUpAnswer(ucpNodeQuery(host), facts)
  const ping = lookUpAnswer(ucpPingQuery(ucp, host), facts)
  const member = { host, isWanted: true, isListed, version: installed?.version }
  if (installed === undefined) return { ...member, state: 'unknown' }
  if (getHaltReason(facts, host)) return { ...member, state: node.state, reason: node.reason }
  if (installed === null) return { ...member, state: 'empty', reason: 'UCP is not installed' }
  if (ping?.healthy && !checkFails(buildDatabasesRunningCheck(host), facts))
    return {
      ...member,
      state: 'up',
      remark: installed.version === ucp.version ? 'healthy' : `wanted ${ucp.version}`,
    }
  const stopped = listStoppedUcpContainers(host, facts)
  if (stopped.length > 0) return { ...member, state: 'stopped', reason: `stopped: ${stopped.join(', ')}` }
  if (ping === undefined) return { ...member, state: 'unknown' }
  const remark = ping ? `/_ping answers ${ping.status}` : `does not listen on ${ucp.controllerPort}`
  return { ...member, state: 'faulty', reason: 'UCP is not healthy', remark }
}

function readUcpOnWorker(facts: Facts, node: GroupMember): GroupMember {
  const installed = lookUpAnswer(ucpNodeQuery(node.host), facts)
  if (installed || node.isUnchecked || node.reason !== undefined)
    return { ...node, version: installed?.version }
  if (installed === undefined)
    return { ...node, isUnchecked: true, remark: 'ready; could not check whether UCP is running' }
  return { ...node, state: 'faulty', reason: 'ready, without UCP', isMinor: true, remark: undefined }
}
