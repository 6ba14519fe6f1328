import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { swarmMembersFact } from '../docker/swarmFacts.ts'
import { pickPrimaryManager } from '../ucp/cluster.ts'
import { findNodesToRemove } from '../ucp/leavers.ts'
import { findManagersWithOtherCa, isUcpOnHost } from '../ucp/plays/recertify.ts'
import { askLoginManager, chooseHealthyManager, type DtrTopology } from './questions.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'

/**
 * Order of a UCP CA change that keeps DTR's logins working: renew the managers that DTR does not use,
 * point DTR at a renewed manager, then renew the last one.
 */
export interface CaRotationOrder {
  /** The manager that DTR uses for logins at the start. */
  readonly asks: HostName
  /**
   * True if DTR reaches UCP through another address, such as a load balancer, and must first be pointed directly
   * at a manager.
   */
  readonly detour: boolean
  /** Managers to renew before DTR switches to another manager. */
  readonly first: readonly HostName[]
  /**
   * The manager that DTR switches to, and the manager whose certificate is renewed last.
   * Absent if DTR already uses a renewed manager.
   */
  readonly then?: { readonly ask: HostName; readonly last: HostName }
}

/** The reason why UCP's CA cannot be changed automatically. */
export interface CaRotationRefusal {
  readonly why: string
}

/** Plans the order of a UCP CA change; undefined if the CA stays the same. */
export function planCaRotation(
  dtrTopology: DtrTopology,
  viaReplica: ReplicaSpec,
  facts: Facts,
): CaRotationOrder | CaRotationRefusal | undefined {
  const { ucp } = dtrTopology
  const outdatedManagers = findManagersWithOtherCa(ucp, facts)
  if (outdatedManagers.length === 0) return undefined
  const answer = lookUpAnswer(askLoginManager(dtrTopology, viaReplica), facts)
  if (answer === undefined)
    return { why: 'DTR does not report which UCP manager it uses to authenticate users' }
  // If DTR is not installed yet, it will use the manager passed to its installer.
  const asks =
    (answer === null
      ? chooseHealthyManager(dtrTopology, facts)
      : (answer.manager ?? outdatedManagers.at(-1))) ?? ''
  if (!outdatedManagers.includes(asks)) return { asks, detour: false, first: outdatedManagers }
  const running = ucp.managers.filter(host => isUcpOnHost(facts, host))
  const other = running.find(host => host !== asks)
  if (other === undefined)
    return {
      why: "there is no second UCP manager that could authenticate DTR's users while the certificate is replaced",
    }
  return {
    asks,
    detour: answer?.manager === null,
    first: outdatedManagers.filter(host => host !== asks),
    then: { ask: other, last: asks },
  }
}

/** True if the UCP manager that authenticates DTR's users is about to be removed. */
export function isLoginManagerBeingRemoved(
  dtrTopology: DtrTopology,
  viaReplica: ReplicaSpec,
  facts: Facts,
): boolean {
  const { topology, ucp } = dtrTopology
  const loginAddress = lookUpAnswer(askLoginManager(dtrTopology, viaReplica), facts)?.at
  if (loginAddress === undefined) return false
  const address = new URL(`https://${loginAddress}`).hostname.replace(/^\[|\]$/g, '')
  const nodes = lookUpAnswer(factQuery(swarmMembersFact, pickPrimaryManager(ucp, facts)), facts) ?? []
  return findNodesToRemove(topology, facts).some(
    ({ id, name }) =>
      [name, topology.hosts[name]?.address].includes(address) ||
      nodes.some(node => node.id === id && node.address === address),
  )
}
