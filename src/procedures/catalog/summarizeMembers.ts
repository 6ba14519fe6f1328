/**
 * Describes which members join or leave a cluster.
 * This goes by the planned steps, because a member can stay in the cluster after it was removed from the playbook.
 */
import { checkHolds } from '../../plan/check.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import { pickByPath } from '../../plan/itemValues.ts'
import { computeQuorumMargins } from '../../plan/quorum.ts'
import type { HostName, Json, Step } from '../../plan/step.ts'
import { getEffects, listRemovedIds } from '../../products/stepEffects.ts'
import { addPlural, countNouns, joinWithAnd, listHosts, pickText, type Work } from './plannedWork.ts'

interface MemberChange {
  readonly noun: string
  readonly joining: readonly HostName[]
  readonly leaving: readonly HostName[]
  /** The stored name of the quorum that counts these members. */
  readonly quorum?: string
}

const omit = (hosts: readonly HostName[], left: readonly HostName[]) => hosts.filter(h => !left.includes(h))
/** True if all the query results say "does not exist" (null). An empty list proves nothing, and gives false. */
export const isAbsent = (answers: readonly Json[]) => answers.length > 0 && answers.every(one => one === null)

export function listMemberChanges(work: Work): readonly MemberChange[] {
  const { plan, hostsOf, answers } = work
  const [replicas, { joining, leaving }] = [findReplicaChange(work), findNodeChange(work, 'worker')]
  // A host that joins or leaves as a DTR replica need not be mentioned as a worker too.
  const ofReplicas = [...hostsOf('dtr.install', 'restore.dtr'), ...replicas.joining, ...replicas.leaving]
  const newRegistries = hostsOf('registry.member').filter(h => isAbsent(answers('registry.member', [h])))
  const newBalancers = hostsOf('loadBalancer.install').filter(host =>
    isAbsent([...answers('loadBalancer.haproxy', [host]), ...answers('loadBalancer.nginx', [host])]),
  )
  const isBalancer = (host: HostName) => plan.hosts[host]?.roles.includes('loadBalancer')
  const formerBalancers = hostsOf('loadBalancer.addressGone').filter(host => !isBalancer(host))
  return [
    { ...findNodeChange(work, 'manager'), quorum: 'swarm raft' },
    { noun: 'worker', joining: omit(joining, ofReplicas), leaving: omit(leaving, ofReplicas) },
    replicas,
    { noun: 'registry host', joining: newRegistries, leaving: hostsOf('registry.remove') },
    { noun: 'load balancer', joining: newBalancers, leaving: formerBalancers },
    ...listServiceChanges(work),
  ].filter(change => change.joining.length + change.leaving.length > 0)
}

/** Lists the hosts that really join. A join step also runs for an unhealthy member, so its first check is used to detect members. */
function listJoining({ facts }: Work, joins: readonly Step[], leaving: readonly HostName[]) {
  const isMember = ({ goal: [check] }: Step): boolean => check !== undefined && checkHolds(check, facts)
  return listHosts(joins.filter(step => leaving.includes(step.host) || !isMember(step)))
}

function findNodeChange(work: Work, role: 'manager' | 'worker'): MemberChange {
  const { steps, select, hostsOf, answers } = work
  const removedIds = select('swarm.demote', 'ucp.demote', 'swarm.strike', 'ucp.strike').flatMap(
    listRemovedIds,
  )
  const departing = hostsOf('swarm.strikeLeft', 'ucp.strikeLeft')
  const leaving = new Set(role === 'manager' ? hostsOf('swarm.rejoin', 'ucp.rejoin') : [])
  for (const node of answers('docker.nodes').flat()) {
    const [id = '', name = '', nodeRole] = ['id', 'hostname', 'role'].map(key => pickText(node, key))
    if (nodeRole === role && (removedIds.includes(id) || departing.includes(name))) leaving.add(name)
  }
  const joins = steps.filter(step => getEffects(step).joins === role)
  if (role === 'manager') joins.push(...select('swarm.promote'))
  return { noun: role, joining: listJoining(work, joins, [...leaving]), leaving: [...leaving] }
}

function findReplicaChange(work: Work): MemberChange {
  const { plan, select, hostsOf, answers } = work
  const findHost = (id: string): string =>
    Object.keys(plan.hosts).find(host => answers('dtr.replica', [host]).some(one => pickByPath(one, id))) ??
    answers('dtr.settings').flatMap(settings => pickText(settings, `replicas.${id}.node`) ?? [])[0] ??
    id
  const leaving = [...new Set(select('dtr.remove').flatMap(listRemovedIds).map(findHost))].sort()
  const joining = listJoining(work, select('dtr.join'), [...leaving, ...hostsOf('dtr.destroy')])
  return { noun: 'replica', quorum: 'DTR database', joining, leaving }
}

/** Lists the hosts that join or leave each user-defined service. They are parsed from step ids: `KIND@HOST:SERVICE[:MEMBER]`. */
function listServiceChanges({ plan, select }: Work): readonly MemberChange[] {
  const nameMember = ({ id, host }: Step): string => {
    const word = id.split(':').slice(2).join(':')
    return Object.values(plan.hosts).find(({ address }) => address === word)?.name ?? (word || host)
  }
  const stepsByService = Map.groupBy(select('service.add', 'service.remove'), ({ id }) => id.split(':')[1])
  return [...stepsByService].map(([service, steps]) => ({
    noun: `${service} member`,
    joining: listHosts(steps.filter(({ kind }) => kind === 'service.add')),
    leaving: steps.filter(({ kind }) => kind === 'service.remove').map(nameMember),
  }))
}

const conjugate = (verb: string, subjects: number): string => (subjects === 1 ? `${verb}s` : verb)

/** Returns a sentence without its full stop, such as '5 replicas become 3: d4 and d5 leave'. */
export function describeMemberChange({ plan, facts }: Work, change: MemberChange): string {
  const { noun, joining, leaving, quorum = '' } = change
  const [join, leave] = [omit(joining, leaving), omit(leaving, joining)]
  const rejoin = omit(joining, join)
  const groups = Object.entries({ join, rejoin, leave }).filter(([, hosts]) => hosts.length > 0)
  const listClauses = (nameHosts: typeof joinWithAnd): string =>
    groups.map(([verb, hosts]) => `${nameHosts(hosts)} ${conjugate(verb, hosts.length)}`).join('; ')
  const withNoun: typeof joinWithAnd = hosts => `${addPlural(noun, hosts.length)} ${joinWithAnd(hosts)}`
  const growth = join.length - leave.length
  if (growth === 0 && rejoin.length === 0)
    return `The ${withNoun(leave)} ${leave.length === 1 ? 'is' : 'are'} replaced by ${joinWithAnd(join)}`
  // Give the member counts only if the planner predicts the same change in size.
  const before = computeQuorumMargins(plan.quorums, facts)[quorum]?.members
  const after = forecastPlan(plan, facts).at(-1)?.margins[quorum]?.members
  if (!before || growth === 0 || after !== before + growth)
    return listClauses(hosts => `the ${withNoun(hosts)}`).replace('the', 'The')
  return `${countNouns(noun, before)} ${conjugate('become', before)} ${after}: ${listClauses(joinWithAnd)}`
}
