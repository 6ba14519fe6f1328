/** The problems and rows of `status` for single members that fail their clients behind a balancer. */
import type { ClientEndpoint, Problem, Service } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import { listFailingMembers, mayGetClients } from '../../diagnosis/failingMembers.ts'
import { describeShareFault, listShareFaults } from '../../diagnosis/lostShare.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { replicaHosts } from '../../products/storage/target.ts'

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

/** Corrects a judgment that rests on one request through the balancer, which has reached a good member or a bad one by chance. */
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
