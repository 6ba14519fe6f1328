/** DTR's replicas as a group. */

import type { RecoveryContext } from './recoveryContext.ts'
import {
  type Group,
  listListed,
  type GroupMember,
  type MemberCondition,
  type MemberState,
} from './nextMove.ts'
import { assessDtr } from './lostMembers.ts'
import { type DtrMembership, mayHaveReplicaOnStoppedEngine } from './dtrMembers.ts'
import { diagnoseHost, reportsNoSwarm, isEngineStopped } from './hosts.ts'
import { lookUpAnswer } from '../plan/fact.ts'
import { dtrPingQuery, dtrReplicaQuery } from '../products/dtr/queries.ts'
import { findRecord } from './record.ts'
import { listStoppedReplicasDroppedByDtr, findSupersededReplicaHosts } from './givenUpAtRest.ts'
import type { HostName } from '../plan/step.ts'
import { diagnoseSwarm } from './swarm.ts'
import { findReplacedMembers } from './replacedMembers.ts'
import { isMissingFromNodeList } from './swarmNodes.ts'
import type { ReplicaSpec } from '../playbook/topology.ts'
import { listRequiredContainers, type ReplicaContainers } from '../products/dtr/containers.ts'
import { findReplicasWithStorageErrors } from '../products/dtr/withoutStorage.ts'
import { isSkippedByBalancer } from './balancer.ts'

const STATE_OF_LISTED_REPLICA = {
  healthy: 'up',
  stopped: 'stopped',
  half: 'faulty',
  failed: 'faulty',
  ghost: 'empty',
} as const

const REASONS = {
  healthy: undefined,
  stopped: 'the DTR replica is stopped',
  half: 'the DTR replica is incomplete, as after an interrupted join',
  ghost: 'the replica is gone, but DTR still lists it',
  failed: 'the DTR replica is not healthy',
} as const

export const HAS_LEFTOVERS = 'has leftovers of a replica that DTR does not list'

export function readReplicas(context: RecoveryContext): Group {
  const { membership, diagnosis } = assessDtr(context) ?? {}
  if (!membership || !diagnosis) return { members: [], quorum: 'none' }
  const { verdict } = diagnosis
  const found =
    membership.database === 'listed'
      ? readListedReplicas(context, membership)
      : inferReplicas(context, membership)
  const members = found.map(member => {
    const replica = context.topology.dtr?.replicas.find(({ id }) => id === member.id)
    return replica ? { ...member, ...describeReplica(context, membership, replica, member) } : member
  })
  if (verdict !== 'unknown')
    return {
      members,
      quorum: verdict === 'lost' || verdict === 'none' ? 'lost' : 'held',
      isBlocked: verdict === 'unwell' || verdict === 'no-login',
    }
  const listed = listListed({ members })
  const runningCount = listed.filter(({ state }) => state === 'up').length
  return { members, quorum: runningCount > listed.length / 2 ? 'unknown' : 'lost' }
}

function readListedReplicas(
  { topology, facts, lost }: RecoveryContext,
  { members, installed }: DtrMembership,
): readonly GroupMember[] {
  const wanted = topology.dtr?.replicas ?? []
  const listed = members.map(({ id, host = id, state, version }): GroupMember => ({
    host,
    id,
    version,
    reason: REASONS[state],
    isWanted: wanted.some(replica => replica.id === id),
    isListed: true,
    state: lost.includes(host) ? 'silent' : STATE_OF_LISTED_REPLICA[state],
  }))
  const unlisted = wanted.filter(({ id }) => !members.some(member => member.id === id))
  return [
    ...listed,
    ...unlisted.map(({ host, id }): GroupMember => {
      const hasNothing =
        reportsNoSwarm(facts, host) || lookUpAnswer(dtrReplicaQuery({ host }), facts) !== undefined
      const isEmpty = hasNothing && !installed.some(replica => replica.host === host)
      return {
        host,
        id,
        isWanted: true,
        isListed: false,
        state: lost.includes(host) ? 'silent' : isEmpty ? 'empty' : 'outdated',
      }
    }),
  ]
}

/** Infers DTR's members from the state of the hosts. Used when DTR's database cannot list its members. */
function inferReplicas(context: RecoveryContext, { installed }: DtrMembership): readonly GroupMember[] {
  const { topology, facts, lost } = context
  const wanted = topology.dtr?.replicas.map(({ host }) => host) ?? []
  const record = findRecord(context)
  const dropped = [
    ...listStoppedReplicasDroppedByDtr(topology, facts).map(({ host }) => host),
    ...findSupersededReplicaHosts(topology, facts),
    ...lost.filter(host => record?.givenUp?.includes(host)),
  ]
  const readState = (host: HostName): MemberState => {
    if (lost.includes(host) || !topology.hosts[host]) return 'silent'
    if (dropped.includes(host)) return 'outdated'
    if (mayHaveReplicaOnStoppedEngine(facts, host)) return 'stopped'
    const replica = installed.find(one => one.host === host)
    if (replica?.running) return record?.givenUp?.includes(host) ? 'outdated' : 'up'
    if (replica) return replica.containers > 0 && !replica.half ? 'stopped' : 'faulty'
    return isEngineStopped(facts, host) || lookUpAnswer(dtrReplicaQuery({ host }), facts) !== undefined
      ? 'empty'
      : 'unknown'
  }
  const withContainers = installed.flatMap(({ host, containers }) => (containers > 0 ? host : []))
  const { nodes } = diagnoseSwarm(topology, facts)
  return [...new Set([...wanted, ...withContainers, ...findReplacedMembers(context).replicas])].map(host => {
    const replica = installed.find(one => one.host === host)
    return {
      host,
      id: topology.dtr?.replicas.find(one => one.host === host)?.id,
      isWanted: wanted.includes(host),
      isListed: !dropped.includes(host) && !isMissingFromNodeList(nodes, host),
      state: readState(host),
      version: replica?.version,
      reason: replica?.running === false ? REASONS.stopped : undefined,
    }
  })
}

/** Describes a replica's condition, using both its host's answers and DTR's database. */
function describeReplica(
  { topology, facts }: RecoveryContext,
  { installed, leftovers, unreadableHosts }: DtrMembership,
  replica: ReplicaSpec,
  member: GroupMember,
): MemberCondition {
  const { host, id } = replica
  const containers = installed.find(one => one.host === host && one.id === id)
  const ping = lookUpAnswer(dtrPingQuery(replica), facts)
  const isDown = ping === null || ['none', 'stopped'].includes(diagnoseHost(facts, host).engine)
  const explain = (): MemberCondition => {
    if (findReplicasWithStorageErrors(topology, facts).includes(replica))
      return { reason: 'DTR cannot reach its storage' }
    if (member.reason !== undefined) return { reason: member.reason }
    if (leftovers.some(one => one.host === host && one.id === id)) return { reason: HAS_LEFTOVERS }
    if (unreadableHosts.includes(host)) return {}
    if (member.host !== host) return { reason: `the playbook has this DTR replica on ${host}` }
    if (!installed.some(one => one.host === host)) return { reason: 'no DTR replica' }
    if (!containers) return { reason: 'another DTR replica is on this host', isMinor: true }
    if (ping?.code === 0) return { reason: 'DTR does not answer its health check' }
    return ping === undefined || ping?.code === 200 ? {} : { reason: REASONS.failed, isMinor: true }
  }
  return {
    ...explain(),
    version: containers?.version ?? member.version,
    remark: containers && describeSymptom(containers, ping),
    isUnchecked: unreadableHosts.includes(host) || (containers?.running === true && ping === undefined),
    isServing: isDown ? false : ping?.code === 0 ? undefined : ping?.healthy,
    isOutOfService:
      (ping !== undefined && !ping?.database) || isSkippedByBalancer(topology, facts, host, 'dtr'),
  }
}

function describeSymptom(
  { version, running, containers, up, half }: ReplicaContainers,
  ping: { readonly code: number; readonly error: string } | null | undefined,
): string | undefined {
  if (!running) return `${up} of ${half ? listRequiredContainers(version).length : containers} containers up`
  if (ping === null) return '_ping refused'
  return ping && ping.code !== 200 ? `_ping ${ping.code} ${ping.error}`.trimEnd() : undefined
}
