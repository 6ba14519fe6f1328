/** Defines the voters of each quorum. Plans, `status`, the scheduler and the check at the end of a run all count these voters. */
import { getClusterSpec } from '../compile/clusterSpec.ts'
import { checkHolds } from '../plan/check.ts'
import type { Facts } from '../plan/fact.ts'
import type { Check, HostName, Json, Quorum, Voter } from '../plan/step.ts'
import type { ReplicaSpec, Topology } from '../playbook/topology.ts'
import { containersQuery } from '../products/docker/facts.ts'
import { swarmQuery } from '../products/docker/swarmFacts.ts'
import {
  asDtrTopology,
  chooseContactReplica,
  dtrClusterQuery,
  dtrMemberQuery,
  dtrPingQuery,
  dtrReplicaQuery,
  HEALTHY_MEMBER,
} from '../products/dtr/queries.ts'
import { findReplicasWithStorageErrors } from '../products/dtr/withoutStorage.ts'
import { buildNodeByNameCheck } from '../products/swarm/checks.ts'
import { ucpPingQuery } from '../products/ucp/facts.ts'
import { buildEtcdHealthCheck } from '../products/ucp/repair.ts'
import { readDtrMembership } from './dtrMembers.ts'
import { diagnoseDtrHealth } from './dtrVerdict.ts'
import { diagnoseHost, getHaltReason } from './hosts.ts'
import { listSwarmManagersNotInPlaybook } from './nodesToRemove.ts'
import { lacksManagerState } from './orphans.ts'
import { pickPrimaryManager } from './primaryManager.ts'
import { chooseSurvivingManager, findManagerWithUnrepairedUcp } from './survivingManager.ts'
import { diagnoseSwarm } from './swarm.ts'

type VoterChecks = Omit<Voter, 'name'>

/**
 * Lists the voters of a quorum that has one member on each swarm manager, such as Raft or UCP's etcd.
 * @param askHost builds the checks that ask a manager whether it is a member, and whether it is up
 * @param askSurvivor builds the check that stands in for a lost manager. A lost manager counts as a voter until the surviving
 *   manager works again.
 */
function buildManagerQuorum(
  name: string,
  topology: Topology,
  facts: Facts,
  askHost: (host: HostName) => VoterChecks,
  askSurvivor: (survivor: HostName, works: boolean) => Check,
): Quorum {
  const spec = getClusterSpec(topology)
  if (!spec) return { name, voters: [] }
  const { quorum, nodes, voters } = diagnoseSwarm(topology, facts)
  const named = spec.managers.flatMap((host): readonly Voter[] => {
    const state = diagnoseHost(facts, host)
    const isListed = nodes.some(({ hostname, role }) => hostname === host && role === 'manager')
    const canReportOwnRole =
      state.is === 'asleep'
        ? state.role === 'worker'
        : state.engine !== 'stopped' && !['unknown', 'halted', 'givenUp'].includes(state.is)
    if (nodes.length === 0 || isListed || canReportOwnRole) return [{ name: host, ...askHost(host) }]
    // This host has no vote, because the swarm does not list it as a manager.
    // Leave the host out if it is unreachable, because the plan cannot promote it then.
    if (state.engine === 'unknown') return []
    const askSwarm = (is: Json) => buildNodeByNameCheck(pickPrimaryManager(spec, facts), host, is)
    return [
      { name: host, member: askSwarm({ role: 'manager' }), up: askSwarm({ reachability: 'reachable' }) },
    ]
  })
  // Lost and reinstalled managers still count towards the size of the quorum.
  // `docker node ls` does not work without a leader, so we find these managers in a running node's own list of managers.
  const survivor = quorum === 'lost' ? chooseSurvivingManager({ topology, facts, lost: [] }) : undefined
  const gone = voters.flatMap((host): readonly Voter[] =>
    survivor !== undefined && (!topology.hosts[host] || lacksManagerState(topology, facts, host))
      ? [{ name: `${host} as it was`, member: askSurvivor(survivor, false), up: askSurvivor(survivor, true) }]
      : [],
  )
  return { name, voters: [...named, ...listSwarmManagersNotInPlaybook(topology, facts), ...gone] }
}

/** Returns the Raft quorum of the swarm managers, including managers that the playbook does not name. */
export function getSwarmQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  if (!getClusterSpec(topology)?.managers.length) return []
  const buildSurvivorCheck = (survivor: HostName, quorum: boolean) => buildSwarmCheck(survivor, { quorum })
  const buildChecks = (manager: HostName) => buildRaftVoterChecks(facts, manager)
  return [buildManagerQuorum('swarm raft', topology, facts, buildChecks, buildSurvivorCheck)]
}

const buildSwarmCheck = (host: HostName, expected: Json): Check => ({ ...swarmQuery(host), is: expected })

function buildRaftVoterChecks(facts: Facts, host: HostName): VoterChecks {
  const cannotReportItsRole = getHaltReason(facts, host) !== undefined
  const anyAnswer: Json = {}
  const whileMember = cannotReportItsRole ? anyAnswer : { manager: true }
  const whileUp: Json = cannotReportItsRole ? { state: 'active' } : { state: 'active', quorum: true }
  return { member: buildSwarmCheck(host, whileMember), up: buildSwarmCheck(host, whileUp) }
}

/** Returns the quorums of UCP's etcd and auth store, including managers that the playbook does not name. */
export function getUcpQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const { ucp } = topology
  if (!ucp) return []
  const askContainer =
    (container: string) =>
    (host: HostName): VoterChecks => {
      const query = containersQuery(host, 'ucp-')
      return {
        member: { ...query, is: { [container]: {} } },
        up: { ...query, is: { [container]: { up: true } } },
      }
    }
  const askUcp = (host: HostName, healthy: boolean): Check => ({
    ...ucpPingQuery(ucp, host),
    is: { healthy },
  })
  const survivor = findManagerWithUnrepairedUcp(topology, facts)
  const buildQuorum = (name: string, container: string, ask: typeof askUcp): Quorum => {
    const quorum = buildManagerQuorum(name, topology, facts, askContainer(container), ask)
    if (survivor === undefined) return quorum
    const lost = { name: 'the lost managers', member: ask(survivor, false), up: ask(survivor, true) }
    return { name, voters: [...quorum.voters, lost] }
  }
  return [
    buildQuorum('UCP etcd', 'ucp-kv', buildEtcdHealthCheck),
    buildQuorum('UCP auth store', 'ucp-auth-store', askUcp),
  ]
}

/** Lists the voting members of DTR's RethinkDB cluster, including replicas that the playbook does not name. */
export function getDtrQuorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const { replicas } = dtrTopology.dtr
  const membership = readDtrMembership(dtrTopology, facts)
  const { members, leftovers, unreadableHosts, reportingReplica, acceptsWrites } = membership
  const viaReplica = reportingReplica ?? chooseContactReplica(dtrTopology, facts)
  const findMember = ({ id }: ReplicaSpec) => members.find(member => member.id === id)
  const memberCheck = (id: string, is: Json): Check => ({
    ...dtrMemberQuery(dtrTopology, viaReplica, id),
    is,
  })
  const replicasWithoutStorage = acceptsWrites ? findReplicasWithStorageErrors(topology, facts) : []
  const isUnwell = diagnoseDtrHealth(membership).verdict === 'unwell'
  const buildUpCheck = (replica: ReplicaSpec): Check => {
    const { state, httpsPort: currentPort = replica.httpsPort } = findMember(replica) ?? {}
    // A DTR replica that lacks its copies of the database tables still answers pings, so check that it has the copies.
    if (state === 'half') return memberCheck(replica.id, { ...HEALTHY_MEMBER, copies: true })
    // A DTR replica without storage fails its health check, but its database still counts towards the quorum.
    if (replicasWithoutStorage.includes(replica)) return memberCheck(replica.id, { present: true })
    // A replica whose web server is stopped fails the ping, but its database may still vote.
    // We know that it votes if DTR accepts writes while most replicas are unhealthy.
    const isConnected = {
      ...dtrClusterQuery(dtrTopology, viaReplica),
      is: { members: { [replica.id]: { present: true } } },
    }
    if (state === 'stopped' && isUnwell && checkHolds(isConnected, facts)) return isConnected
    // This DTR replica does not yet listen on the playbook's port, so a ping would fail. Ask another replica about its health.
    if (currentPort !== replica.httpsPort) return memberCheck(replica.id, HEALTHY_MEMBER)
    return { ...dtrPingQuery(replica), is: { database: true } }
  }
  const askHost = (replica: ReplicaSpec): Voter => ({
    name: replica.host,
    member: { ...dtrReplicaQuery(replica), is: { [replica.id]: {} } },
    up: buildUpCheck(replica),
  })
  const unseen = replicas.filter(
    replica => reportingReplica && !findMember(replica) && unreadableHosts.includes(replica.host),
  )
  const outsiders = unseen.filter(({ host }) => diagnoseHost(facts, host).engine === 'unknown')
  // A replica normally counts as a member if its containers exist. When the containers are no reliable sign, ask DTR's database.
  const asksDatabase = (replica: ReplicaSpec): boolean =>
    unseen.includes(replica) ||
    findMember(replica)?.state === 'ghost' ||
    leftovers.some(({ id }) => id === replica.id)
  const listedVoters = replicas
    .filter(replica => !outsiders.includes(replica))
    .map(replica => ({
      ...askHost(replica),
      ...(asksDatabase(replica) && { member: memberCheck(replica.id, {}) }),
    }))
  const unlistedVoters = members
    .filter(member => !replicas.some(replica => replica.id === member.id))
    .map(({ id, host }) => ({
      name: host ?? id,
      member: memberCheck(id, {}),
      up: memberCheck(id, HEALTHY_MEMBER),
    }))
  const voters = [...listedVoters, ...unlistedVoters]
  return [
    { name: 'DTR database', voters, ...(outsiders.length > 0 && { outsiders: outsiders.map(askHost) }) },
  ]
}
