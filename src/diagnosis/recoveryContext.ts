import type { Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import type { ClusterRecord } from './record.ts'

export interface RecoveryContext {
  readonly topology: Topology
  readonly facts: Facts
  /**
   * Hosts that the operator declared lost. They are never contacted, and their memberships are removed.
   * `status` also lists the unreachable hosts here.
   */
  readonly lost: readonly HostName[]
  /**
   * The cluster description that runbook stored on the hosts.
   * Set if the caller has read it from hosts that `facts` does not cover.
   */
  readonly record?: ClusterRecord | undefined
}
