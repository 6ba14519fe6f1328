import { findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { findManagersAwaitingNewCa, isUcpOnHost } from '../../../diagnosis/ucpNodes.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import { stripIpv6Brackets } from '../../../plan/ip.ts'
import type { HostName } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { swarmMembersFact } from '../../../products/docker/swarmFacts.ts'
import {
  queryUcpManagerUsedForDtrLogins,
  chooseHealthyManager,
  type DtrTopology,
} from '../../../products/dtr/queries.ts'

/**
 * The order in which UCP's managers move to a new CA without breaking DTR's logins:
 * 1. The managers that DTR does not use get their new certificates.
 * 2. DTR switches to one of those managers.
 * 3. The manager that DTR used before gets its new certificate.
 */
export interface CaRotationOrder {
  readonly loginManager: HostName
  /**
   * True if DTR reaches UCP indirectly, for example through a load balancer.
   * DTR must then be pointed at one specific manager before UCP's CA changes.
   */
  readonly needsDirectAddress: boolean
  readonly renewFirst: readonly HostName[]
  /** The UCP manager that will authenticate DTR's users. Undefined if the current one already has the new CA. */
  readonly nextLoginManager?: HostName
}

export interface CaRotationRefusal {
  readonly why: string
}

/** Plans in which order the UCP managers move to a new CA; undefined if the CA stays the same. */
export function planCaRotation(
  dtrTopology: DtrTopology,
  viaReplica: ReplicaSpec,
  facts: Facts,
): CaRotationOrder | CaRotationRefusal | undefined {
  const { ucp } = dtrTopology
  const outdatedManagers = findManagersAwaitingNewCa(ucp, facts)
  if (outdatedManagers.length === 0) return undefined
  const answer = lookUpAnswer(queryUcpManagerUsedForDtrLogins(dtrTopology, viaReplica), facts)
  if (answer === undefined)
    return { why: 'DTR does not report which UCP manager it uses to authenticate users' }
  const isDtrInstalled = answer !== null
  const loginManager = isDtrInstalled
    ? (answer.manager ??
      outdatedManagers.findLast(host => isUcpOnHost(facts, host)) ??
      chooseHealthyManager(dtrTopology, facts))
    : chooseHealthyManager(dtrTopology, facts)
  if (!outdatedManagers.includes(loginManager))
    return { loginManager, needsDirectAddress: false, renewFirst: outdatedManagers }
  const nextLoginManager = ucp.managers.find(host => host !== loginManager && isUcpOnHost(facts, host))
  if (nextLoginManager === undefined)
    return {
      why: "there is no second UCP manager that could authenticate DTR's users while the certificate is replaced",
    }
  const renewFirst = outdatedManagers.filter(host => host !== loginManager)
  return { loginManager, needsDirectAddress: answer?.manager === null, renewFirst, nextLoginManager }
}

export function willRemoveUcpManagerUsedForDtrLogins(
  dtrTopology: DtrTopology,
  viaReplica: ReplicaSpec,
  facts: Facts,
): boolean {
  const { topology, ucp } = dtrTopology
  const loginAddress = lookUpAnswer(queryUcpManagerUsedForDtrLogins(dtrTopology, viaReplica), facts)?.at
  if (loginAddress === undefined) return false
  const address = stripIpv6Brackets(new URL(`https://${loginAddress}`).hostname)
  const nodes = lookUpAnswer(factQuery(swarmMembersFact, pickPrimaryManager(ucp, facts)), facts) ?? []
  return findNodesToRemove(topology, facts).some(
    ({ id, name }) =>
      [name, topology.hosts[name]?.address].includes(address) ||
      nodes.some(node => node.id === id && node.address === address),
  )
}
