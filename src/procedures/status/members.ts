/**
 * Builds the status rows and problems for individual cluster members, including members that pass their health check but fail
 * real client requests.
 */
import type { ClientEndpoint, Problem, Service } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import { listFailingMembers, mayGetClients } from '../../diagnosis/failingMembers.ts'
import { describeShareFault, listShareFaults } from '../../diagnosis/lostShare.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from '../../products/storage/target.ts'
import type { Group, GroupMember } from '../../diagnosis/nextMove.ts'
import type { HostName } from '../../plan/step.ts'
import { storageStatus } from '../../products/storage/status.ts'

export function buildMemberRows(
  item: string,
  hosts: readonly HostName[] | undefined,
  { members }: Group,
): readonly StatusRow[] {
  return (hosts ?? []).flatMap(host =>
    members.filter(member => member.host === host).map(member => toRow(item, member)),
  )
}

export function toRow(item: string, member: GroupMember): StatusRow {
  const { host, version, reason, remark } = member
  const state = toRowState(member)
  const doubt = state === 'unknown' ? 'could not tell' : undefined
  return { item, host, state, detail: [version, reason ?? doubt, remark].filter(Boolean).join(', ') }
}

function toRowState({ state, isListed, reason, isUnchecked }: GroupMember): StatusRow['state'] {
  const isUnseen = state === 'silent' || state === 'unknown'
  if (isUnchecked ?? (isUnseen && reason === undefined)) return 'unknown'
  if (state === 'empty' || (state === 'silent' && !isListed)) return 'absent'
  return reason === undefined ? 'ok' : 'degraded'
}

export function listMemberProblems({ members }: Group): readonly Problem[] {
  return members.flatMap(({ host, reason, isMinor }) =>
    reason === undefined || isMinor ? [] : { host, text: reason },
  )
}

export function buildStorageRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  if (replicaHosts(topology).length === 0) return []
  const problems = listShareProblems(topology, facts)
  return storageStatus(topology, facts).map(row => {
    const problem = problems.find(({ host }) => host === row.host)
    return problem ? { ...row, state: 'degraded', detail: problem.text } : row
  })
}

export function listShareProblems(
  topology: Topology,
  facts: Facts,
): readonly Required<Omit<Problem, 'isSymptom'>>[] {
  return listShareFaults(topology, facts).map(fault => {
    const { host, is } = fault
    const isInPool = mayGetClients(topology, facts, host)
    const effect = isInPool ? '; its clients cannot pull' : '; it gets no clients'
    return { host, text: describeShareFault(fault) + (is === 'hidesFiles' ? '' : effect) }
  })
}

export function listFailingMemberProblems(topology: Topology, facts: Facts) {
  return listFailingMembers(topology, facts).map(({ host, action, why }) => ({
    host,
    text: `passes its health check, but a ${action} through it fails: ${why}`,
  }))
}

export function buildFailingMemberRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  return listFailingMemberProblems(topology, facts).map(({ host, text }) => ({
    item: 'member',
    host,
    state: 'degraded',
    detail: text,
  }))
}

/**
 * Adds the test results of the individual registry hosts to the registry's health.
 * One request through the load balancer is not enough, because it may hit a working host by chance.
 */
export function withTestsOfMembers(
  topology: Topology,
  name: string,
  judge: ClientEndpoint['judge'],
): ClientEndpoint['judge'] {
  return (facts): Service => {
    const service = judge(facts)
    const faults = listShareFaults(topology, facts)
    const withoutShare = faults.filter(fault => fault.servesLocalFolder)
    const failures = [
      ...withoutShare.map(({ host }) => ({ host, action: 'pull' })),
      ...listFailingMembers(topology, facts),
    ]
    const inPool = replicaHosts(topology).filter(host => mayGetClients(topology, facts, host))
    const failingHosts = inPool.filter(host => failures.some(failure => failure.host === host))
    const members = service.members && {
      ...service.members,
      up: Math.max(0, service.members.up - failures.length),
      spare: service.members.spare - failures.length,
    }
    const counted = { ...service, ...(members && { members }) }
    if (failingHosts.length === 0) {
      const hosts = faults.filter(fault => fault.hasLocalFiles).map(({ host }) => host)
      const impact = `Images that were pushed to the disk of ${hosts.join(', ')} cannot be pulled.`
      return hosts.length > 0 && service.state === 'served' ? { ...counted, impact } : counted
    }
    const action = failures.some(failure => failure.action === 'pull') ? 'pull' : 'push'
    const refused = action === 'pull' ? `pull from ${name}` : `push to ${name}`
    const hosts = failingHosts.join(', ')
    const down: Service = { ...counted, state: 'down', detail: `a ${action} fails at ${hosts}`, refused }
    const doAllFail = failingHosts.length === inPool.length
    return doAllFail ? down : { ...down, impact: `Clients that reach ${hosts} cannot ${refused}.` }
  }
}
