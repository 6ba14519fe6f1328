import type { Facts } from '../../../plan/fact.ts'
import type { Check } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import type { BootstrapperContext } from '../../../products/dtr/commands.ts'
import {
  chooseContactReplica,
  chooseHealthyManager,
  buildReplicaUpChecks,
  buildReplicaMinVersionChecks,
  type DtrTopology,
} from '../../../products/dtr/queries.ts'
import { withDtrVersion } from '../../../products/dtr/upgradePath.ts'
import { type DtrChanges, computeDtrChanges, type ObservedDtr } from './changes.ts'

export function hasId(replicas: readonly { readonly id: string }[], id: string): boolean {
  return replicas.some(replica => replica.id === id)
}

export interface DtrContext extends ObservedDtr {
  /**
   * The settings as the playbook requests them, including the DTR version to upgrade to.
   * In contrast, this context's `dtr` field has the version that is running now.
   */
  readonly requested: DtrTopology
  readonly installer: BootstrapperContext
  readonly contactReplica: ReplicaSpec
  /** All DTR replicas in the playbook except the contact replica, through which new replicas join. */
  readonly otherReplicas: readonly ReplicaSpec[]
}

export function createDtrContext(
  requested: DtrTopology,
  facts: Facts,
  preferredReplica?: ReplicaSpec,
): DtrContext {
  const changes = computeDtrChanges(requested, facts)
  const brokenIds = new Set(changes.unhealthyToRemove.map(member => member.id))
  const contactReplica = preferredReplica ?? chooseContactReplica(requested, facts, brokenIds)
  const otherReplicas = requested.dtr.replicas.filter(replica => replica !== contactReplica)
  // DTR's installer must have the same version as the replica that it connects to.
  const runningVersion = getInstalledReplicaVersion(changes, contactReplica) ?? changes.membership.version
  const dtr = withDtrVersion(requested.dtr, runningVersion ?? requested.dtr.version)
  // While UCP's CA is being replaced, DTR does not trust every manager. So keep using the manager that DTR logs in with now.
  const { caRotation } = changes
  const manager =
    caRotation && 'loginManager' in caRotation
      ? caRotation.loginManager
      : chooseHealthyManager(requested, facts)
  const installer = { ...requested, dtr, manager }
  return { ...requested, dtr, requested, changes, facts, contactReplica, otherReplicas, installer }
}

/** Switches the planning context to the playbook's DTR version, for steps that run after the upgrade. */
export function withTargetVersion(context: DtrContext): DtrContext {
  const { dtr } = context.requested
  return { ...context, dtr, installer: { ...context.installer, dtr } }
}

export function buildReplicaUpChecksAllowingUpgrade(
  context: DtrContext,
  replica: ReplicaSpec,
): readonly Check[] {
  const { upgradePath } = context.changes
  const willUpgrade = upgradePath?.kind === 'hops' && upgradePath.versions.length > 0
  if (!willUpgrade) return buildReplicaUpChecks(context, replica)
  const minVersion = getInstalledReplicaVersion(context.changes, replica) ?? context.dtr.version
  return buildReplicaMinVersionChecks(context, replica, minVersion)
}

/** If the version of a stopped replica cannot be read, the oldest version in the cluster is assumed. */
function getInstalledReplicaVersion({ membership }: DtrChanges, { id }: ReplicaSpec): string | undefined {
  const { installed, members, leftovers, version: clusterVersion } = membership
  if (hasId(leftovers, id)) return undefined
  const containerVersion = installed.find(replica => replica.id === id && replica.version !== '')?.version
  const isStopped = members.some(member => member.id === id && member.state === 'stopped')
  return containerVersion ?? (isStopped ? clusterVersion : undefined)
}
