/**
 * Finds registry hosts that pass their health checks but fail client requests.
 * Each host is tested directly, because a request through the load balancer would reach just one host.
 */
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { FactRef, HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { explainPushStatus, listReplicaTestQueries } from '../products/acceptance/clientTest.ts'
import { externalMembersQuery, listPoolEntries } from '../products/balancer/facts.ts'
import { isLoginRefused, listMemberTestQueries } from '../products/registry/client.ts'
import { listImageSampleQueries } from '../products/inventory/facts.ts'
import { mayImagesBeOnLocalDisk, passesHealthCheck } from './lostShare.ts'

export interface FailingMember {
  readonly host: HostName
  readonly action: 'pull' | 'push'
  readonly why: string
}

/** The results of a client's requests to one member: 'ok', or why it fails. An action that was not tried is absent. */
interface MemberTest {
  readonly host: HostName
  readonly pull: string
  readonly push?: string | undefined
}

export function listQueriesToTestMembers(topology: Topology, facts: Facts): readonly FactRef[] {
  return [...listReplicaTestQueries(topology), ...listMemberTestQueries(topology, facts)]
}

function readReplicaTests(topology: Topology, facts: Facts): readonly MemberTest[] {
  return listReplicaTestQueries(topology).flatMap((query): MemberTest | [] => {
    const result = lookUpAnswer(query, facts)
    if (!result) return []
    const pull = result.pulled === 'whole' ? 'ok' : (result.why ?? 'the test image is not found')
    const push = result.push === undefined ? undefined : (explainPushStatus(result.push) ?? 'ok')
    return { host: query.host, pull, push }
  })
}

function readOpenRegistryTests(topology: Topology, facts: Facts): readonly MemberTest[] {
  return listMemberTestQueries(topology, facts).flatMap((query): MemberTest | [] => {
    const result = lookUpAnswer(query, facts)
    return result && !isLoginRefused(result) ? { host: query.host, ...result } : []
  })
}

/** Lists the members that fail a test which another member passes. A test that fails everywhere is not blamed on any member. */
export function listFailingMembers(topology: Topology, facts: Facts): readonly FailingMember[] {
  // Skip the tests if images may be on one host's local disk. The healthy hosts would fail to serve those images, and be blamed.
  const actions = mayImagesBeOnLocalDisk(topology, facts) ? [] : (['pull', 'push'] as const)
  const tests = [...readReplicaTests(topology, facts), ...readOpenRegistryTests(topology, facts)]
  const worksSomewhere = actions.filter(action => tests.some(test => test[action] === 'ok'))
  return tests.flatMap((test): FailingMember | [] => {
    const action = worksSomewhere.find(one => (test[one] ?? 'ok') !== 'ok')
    if (action === undefined || !passesHealthCheck(topology, facts, test.host)) return []
    return { host: test.host, action, why: test[action] ?? '' }
  })
}

/** True if the load balancer may send client requests to the registry on this host. */
export function mayGetClients(topology: Topology, facts: Facts, host: HostName): boolean {
  if (!passesHealthCheck(topology, facts, host)) return false
  const { loadBalancer: spec, dtr } = topology
  const product = dtr ? 'dtr' : 'registry'
  if (!spec?.[product]) return true
  if (spec.kind === 'external') {
    const members = lookUpAnswer(externalMembersQuery(spec, product), facts)
    return !members || Boolean(members[host])
  }
  const entries = listPoolEntries(topology, facts, dtr ? 'dtr_https' : 'registry')
  return entries.some(entry => entry.host === host && entry.mayGetClients)
}

/** True if a faulty host could make our test pulls fail. A failed pull then does not prove that images are lost. */
export function isImageSampleMisleading(topology: Topology, facts: Facts): boolean {
  const [sample] = listImageSampleQueries(topology, facts)
  const isSampledMember = ({ host, action }: FailingMember) => host === sample?.host && action === 'pull'
  return mayImagesBeOnLocalDisk(topology, facts) || listFailingMembers(topology, facts).some(isSampledMember)
}
