/** Says who joins and who leaves. Only the steps that act count, since a member that has left the playbook may stay in the cluster. */
import { checkHolds, isObject } from '../../plan/check.ts'
import { forecastPlan } from '../../plan/forecast.ts'
import type { FactName } from '../../plan/names.gen.ts'
import { computeQuorumMargins } from '../../plan/quorum.ts'
import type { HostName, Step } from '../../plan/step.ts'
import { pickByPath } from '../../plan/itemValues.ts'
import { getEffects, listRemovedIds } from '../../products/stepEffects.ts'
import {
  addPlural,
  countNouns,
  joinWithAnd,
  listAnswers,
  listHosts,
  type PlannedWork,
  selectSteps,
} from './plannedWork.ts'

interface MemberChange {
  readonly noun: string
  readonly joining: readonly HostName[]
  readonly leaving: readonly HostName[]
  /** The stored name of the quorum that counts these members. */
  readonly quorum?: string
}

export function listMemberChanges(work: PlannedWork): readonly MemberChange[] {
  const replicas = findReplicaChange(work)
  const founders = listHosts(selectSteps(work, 'dtr.install', 'restore.dtr'))
  // A replica's host is a worker too, which needs no second mention.
  const isReplica = (host: HostName): boolean =>
    [...founders, ...replicas.joining, ...replicas.leaving].includes(host)
  const [managers, workers] = [findNodeChange(work, 'manager'), findNodeChange(work, 'worker')]
  const changes = [
    { ...managers, quorum: 'swarm raft' },
    {
      ...workers,
      joining: workers.joining.filter(host => !isReplica(host)),
      leaving: workers.leaving.filter(host => !isReplica(host)),
    },
    replicas,
    {
      noun: 'registry host',
      joining: listHosts(selectSteps(work, 'registry.member')).filter(host =>
        isAbsent(work, host, 'registry.member'),
      ),
      leaving: listHosts(selectSteps(work, 'registry.remove')),
    },
    {
      noun: 'load balancer',
      joining: listHosts(selectSteps(work, 'loadBalancer.install')).filter(host =>
        isAbsent(work, host, 'loadBalancer.haproxy', 'loadBalancer.nginx'),
      ),
      leaving: listHosts(selectSteps(work, 'loadBalancer.addressGone')).filter(
        host => !work.plan.hosts[host]?.roles.includes('loadBalancer'),
      ),
    },
    ...listServiceChanges(work),
  ]
  return changes.filter(({ joining, leaving }) => joining.length + leaving.length > 0)
}

/** True if the host has answered that none of these facts' programs is there. A missing answer proves nothing. */
function isAbsent(work: PlannedWork, host: HostName, ...names: readonly FactName[]): boolean {
  const answers = names.flatMap(name => listAnswers(work, name)).filter(one => one.host === host)
  return answers.length > 0 && answers.every(({ answer }) => answer === null)
}

/** A join also runs for a member that is only unhealthy. The first check of its goal tells whether the host is a member. */
const isMemberAlready = ({ goal: [isMember] }: Step, { facts }: PlannedWork): boolean =>
  isMember !== undefined && checkHolds(isMember, facts)

function listJoining(work: PlannedWork, steps: readonly Step[], leaving: readonly HostName[]) {
  return listHosts(steps.filter(step => leaving.includes(step.host) || !isMemberAlready(step, work)))
}

function findNodeChange(work: PlannedWork, role: 'manager' | 'worker'): MemberChange {
  const nodes = listAnswers(work, 'docker.nodes').flatMap(({ answer }) =>
    Array.isArray(answer) ? answer.filter(isObject) : [],
  )
  const removals = selectSteps(work, 'swarm.demote', 'ucp.demote', 'swarm.strike', 'ucp.strike')
  const removedIds = removals.flatMap(listRemovedIds)
  const departing = listHosts(selectSteps(work, 'swarm.strikeLeft', 'ucp.strikeLeft'))
  const removedNodes = nodes.filter(
    node =>
      node['role'] === role &&
      (removedIds.includes(String(node['id'])) || departing.includes(String(node['hostname']))),
  )
  const rejoining = role === 'manager' ? listHosts(selectSteps(work, 'swarm.rejoin', 'ucp.rejoin')) : []
  const leaving = [...new Set([...removedNodes.map(node => String(node['hostname'])), ...rejoining])]
  const joins = work.steps.filter(
    step => getEffects(step).joins === role || (role === 'manager' && step.kind === 'swarm.promote'),
  )
  return { noun: role, joining: listJoining(work, joins, leaving), leaving }
}

function findReplicaChange(work: PlannedWork): MemberChange {
  const findHost = (id: string): string => {
    const running = listAnswers(work, 'dtr.replica').find(({ answer }) => pickByPath(answer, id))
    const listed = listAnswers(work, 'dtr.settings').map(({ answer }) =>
      pickByPath(answer, `replicas.${id}.node`),
    )
    return running?.host ?? listed.find(node => typeof node === 'string') ?? id
  }
  const leaving = [...new Set(selectSteps(work, 'dtr.remove').flatMap(listRemovedIds).map(findHost))].sort()
  const cleared = listHosts(selectSteps(work, 'dtr.destroy'))
  const joining = listJoining(work, selectSteps(work, 'dtr.join'), [...leaving, ...cleared])
  return { noun: 'replica', quorum: 'DTR database', joining, leaving }
}

/** The id of a service's step is `KIND@HOST:SERVICE`. It ends with `:MEMBER` if another host removes that member. */
function listServiceChanges(work: PlannedWork): readonly MemberChange[] {
  const steps = selectSteps(work, 'service.add', 'service.remove')
  const nameMember = ({ id, host }: Step): string => {
    const word = id.split(':').slice(2).join(':')
    return Object.values(work.plan.hosts).find(({ address }) => address === word)?.name ?? (word || host)
  }
  return [...Map.groupBy(steps, ({ id }) => id.split(':')[1])].map(([service, own]) => ({
    noun: `${service} member`,
    joining: listHosts(own.filter(({ kind }) => kind === 'service.add')),
    leaving: own.filter(({ kind }) => kind === 'service.remove').map(nameMember),
  }))
}

/** Returns a sentence without its full stop, such as '5 replicas become 3: d4 and d5 leave'. */
export function describeMemberChange(work: PlannedWork, change: MemberChange): string {
  const { noun } = change
  const rejoining = change.joining.filter(host => change.leaving.includes(host))
  const joining = change.joining.filter(host => !rejoining.includes(host))
  const leaving = change.leaving.filter(host => !rejoining.includes(host))
  const groups = [
    [joining, 'join'],
    [rejoining, 'rejoin'],
    [leaving, 'leave'],
  ] as const
  const listClauses = (nameHosts: (hosts: readonly HostName[]) => string): string =>
    groups
      .filter(([hosts]) => hosts.length > 0)
      .map(([hosts, verb]) => `${nameHosts(hosts)} ${conjugate(verb, hosts.length)}`)
      .join('; ')
  const withNoun = (hosts: readonly HostName[]): string =>
    `${addPlural(noun, hosts.length)} ${joinWithAnd(hosts)}`
  const growth = joining.length - leaving.length
  if (growth === 0 && rejoining.length === 0)
    return `The ${withNoun(leaving)} ${leaving.length === 1 ? 'is' : 'are'} replaced by ${joinWithAnd(joining)}`
  const before = countMembers(work, change.quorum, growth)
  if (before === undefined) return listClauses(hosts => `the ${withNoun(hosts)}`).replace('the', 'The')
  return `${countNouns(noun, before)} ${conjugate('become', before)} ${before + growth}: ${listClauses(joinWithAnd)}`
}

const conjugate = (verb: string, subjects: number): string => (subjects === 1 ? `${verb}s` : verb)

/** Returns the present number of members, but only if the forecast of their quorum agrees that it grows by `growth`. */
function countMembers({ plan, facts }: PlannedWork, quorum: string | undefined, growth: number) {
  if (quorum === undefined || growth === 0) return undefined
  const before = computeQuorumMargins(plan.quorums, facts)[quorum]?.members
  const after = forecastPlan(plan, facts).at(-1)?.margins[quorum]?.members
  return before && after === before + growth ? before : undefined
}
