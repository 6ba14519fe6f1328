import { usedHosts } from '../../usedHosts.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Check, Step } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import type { Play } from '../../product.ts'
import type { BootstrapperContext } from '../commands.ts'
import { withDtrVersion } from '../upgradePath.ts'
import { isEngineStopped, type ObservedMember } from '../members.ts'
import { type DtrChanges, computeDtrChanges } from '../changes.ts'
import {
  askHelper,
  askInterruptedRun,
  chooseDonorReplica,
  chooseHealthyManager,
  buildReplicaUpChecks,
  buildReplicaMinVersionChecks,
  getReplicaRunState,
  type DtrTopology,
  asDtrTopology,
} from '../questions.ts'
import { buildInstallFirstReplicaStep } from './install.ts'
import { buildJoinReplicaStep } from './join.ts'
import { buildMoveLoginsStep } from './login.ts'
import { planObjectStorage } from './objectStorage.ts'
import { buildMigrateStorageStep } from './migrate.ts'
import { planPortChanges, planReconfiguration } from './reconfigure.ts'
import { planUcpTrustChange } from './authority.ts'
import { buildRemoveHelperStep } from './clear.ts'
import { allowReplicaToRecoverByItself } from '../selfRecovery.ts'
import { buildStartReplicaStep } from './start.ts'
import { buildDestroyStrayStep, buildRemoveReplicaStep } from './remove.ts'
import { planInterleavedUpgrade } from '../../upgrades/climb.ts'
import { planDtrUpgrade } from './upgrade.ts'
import { buildVerifyClusterStep } from './verify.ts'

/**
 * Plans the steps that bring the registry to the playbook's state, one installer run at a time:
 * 1. Start stopped replicas.
 * 2. Remove broken members. Joining first could cause a split brain.
 * 3. Install the first replica, set its object storage, and join the others.
 * 4. Remove members that left the playbook. Doing so after the joins preserves redundancy.
 * 5. Upgrade, reconfigure and verify.
 */
export const convergeDtr: Play = given => {
  const facts = planInterleavedUpgrade(given.topology, given.facts)?.facts ?? given.facts
  const context = { ...given, facts }
  const dtrTopology = asDtrTopology(context.topology)
  if (!dtrTopology) return []
  const made = createDtrContext(dtrTopology, context.facts)
  const { changes, donor } = made
  const steps: Step[] = []
  const add = (more: readonly Step[]): void => {
    steps.push(...more)
  }
  const needs = () => {
    const last = steps.at(-1)
    return last ? [last.id] : context.after
  }
  const isGoing = (id: string): boolean => changes.unhealthyToRemove.some(member => member.id === id)
  const comesBack = (id: string): boolean => dtrTopology.dtr.replicas.some(replica => replica.id === id)
  // Joining a replica requires all members to be healthy.
  // For a running but unhealthy member, the start step just waits for health.
  const isMember = (id: string, state: ObservedMember['state']): boolean =>
    changes.membership.members.some(member => member.id === id && member.state === state)
  const stopped = dtrTopology.dtr.replicas.filter(replica => {
    const state = getReplicaRunState(replica, context.facts)
    const { database, strays } = changes.membership
    // Do not start replicas that will be removed or are not database members.
    if (isGoing(replica.id) || strays.some(stray => stray.id === replica.id)) return false
    if (changes.moved.some(moved => moved.id === replica.id)) return false
    // A start cannot fix an unreachable object store.
    if (changes.idsWithoutStorage.includes(replica.id)) return false
    // Leftovers of an interrupted install or join are recreated instead of started.
    const ours = lookUpAnswer(askInterruptedRun(replica), context.facts)?.ours
    if (ours && !changes.membership.members.some(member => member.id === replica.id)) return false
    // Without a member list, any host with a stopped Docker Engine may hold a member.
    const isThere =
      database !== 'listed' && changes.membership.installed.some(({ containers }) => containers > 0)
    const isOff = isThere && isEngineStopped(dtrTopology.topology, context.facts, replica.host)
    if (state === 'stopped' || isMember(replica.id, 'stopped') || isOff) return true
    return state === 'running' && (isMember(replica.id, 'failed') || !['listed', 'silent'].includes(database))
  })
  for (const host of usedHosts(dtrTopology.topology).sort())
    if (lookUpAnswer(askHelper({ host }), context.facts)?.left)
      add([buildRemoveHelperStep(made, { host }, needs())])
  // Health checks need a login, so skip them while logins fail.
  const loginsFail = changes.membership.database === 'no-login'
  stopped.forEach((replica, i) => {
    add([
      buildStartReplicaStep(made, replica, needs(), i === stopped.length - 1 && !loginsFail ? stopped : []),
    ])
  })
  if (loginsFail) add([buildMoveLoginsStep(made, needs())])
  for (const makeStep of planPortChanges(made)) add([makeStep(needs())])
  const staying = new Set(changes.membership.members.map(member => member.id))
  const removal = (current: DtrContext, candidate: ObservedMember): Step => {
    staying.delete(candidate.id)
    return buildRemoveReplicaStep(current, candidate, [...staying].sort(), needs(), comesBack(candidate.id))
  }
  for (const member of changes.unhealthyToRemove) add([removal(made, member)])
  // Mixed versions mean an interrupted upgrade, which must finish before members join or leave.
  const { hasMixedVersions, database } = changes.membership
  const endsFirst = hasMixedVersions && database === 'listed'
  if (endsFirst) add(planDtrUpgrade(made, needs(), staying))
  const now = endsFirst ? withTargetVersion(made) : made
  if (changes.migrationOrder === 'first') add([buildMigrateStorageStep(withCurrentMembersOnly(now))(needs())])
  for (const stray of changes.strays) add([buildDestroyStrayStep(now, stray, needs())])
  // New replicas join through the `donor` replica.
  // Unless that is the first replica, it already exists and only needs starting.
  if (donor !== dtrTopology.dtr.replicas[0] && !stopped.includes(donor))
    add([buildStartReplicaStep(made, donor, needs())])
  else if (!stopped.includes(donor) && !changes.idsWithoutStorage.includes(donor.id))
    add([buildInstallFirstReplicaStep(made, needs())])
  if (changes.migrationOrder === undefined) add(planObjectStorage(made, needs()))
  const isTaken = ({ host }: ReplicaSpec): boolean =>
    changes.blockingMembers.some(member => member.host === host)
  // If a replica with the same host and port is removed first, that drains it in the load balancer.
  // The join must enable it again.
  const isReplacing = ({ host, httpsPort }: ReplicaSpec): boolean =>
    [...changes.unhealthyToRemove, ...changes.blockingMembers].some(
      member => member.host === host && member.httpsPort === httpsPort,
    )
  // Replace one replica at a time; removing all at once could leave a single member.
  const free = dtrTopology.dtr.replicas.filter(replica => !isTaken(replica))
  for (const replica of [...free, ...dtrTopology.dtr.replicas.filter(isTaken)]) {
    for (const member of changes.blockingMembers)
      if (member.host === replica.host) add([removal(now, member)])
    const isMoved = changes.moved.some(moved => moved.id === replica.id)
    if (replica !== donor && !stopped.includes(replica) && !isMoved)
      add([buildJoinReplicaStep(now, replica, needs(), isGoing(replica.id) || isReplacing(replica))])
    staying.add(replica.id)
  }
  for (const member of changes.healthyToRemove) add([removal(now, member)])
  if (!endsFirst) add(planDtrUpgrade(made, needs(), staying))
  for (const makeStep of [...planReconfiguration(made), ...planUcpTrustChange(made)]) add([makeStep(needs())])
  return [
    ...steps.map(step => allowReplicaToRecoverByItself(step, dtrTopology, context.facts)),
    buildVerifyClusterStep(made, needs()),
  ]
}

/** Inputs shared by all builders of DTR steps. */
export interface DtrContext extends DtrTopology {
  /** The playbook's target settings. In contrast, `dtr` has the version that currently runs. */
  readonly wanted: DtrTopology
  readonly changes: DtrChanges
  readonly facts: Facts
  readonly installer: BootstrapperContext
  readonly donor: ReplicaSpec
  /** All playbook replicas except the one through which new replicas join. */
  readonly otherReplicas: readonly ReplicaSpec[]
}

/**
 * Builds the context for planning DTR's steps.
 * New replicas join through the replica `through`, by default a healthy one.
 */
export function createDtrContext(
  wanted: DtrTopology,
  facts: Facts,
  preferredReplica?: ReplicaSpec,
): DtrContext {
  const changes = computeDtrChanges(wanted, facts)
  const brokenIds = new Set(changes.unhealthyToRemove.map(member => member.id))
  const donor = preferredReplica ?? chooseDonorReplica(wanted, facts, brokenIds)
  const others = wanted.dtr.replicas.filter(replica => replica !== donor)
  // The installer's version must match the replica that it connects to.
  const runningVersion = getRunningReplicaVersion(changes, donor) ?? changes.membership.version
  const dtr = withDtrVersion(wanted.dtr, runningVersion ?? wanted.dtr.version)
  // While UCP changes its CA, keep using the manager that DTR trusts.
  const { caRotation } = changes
  const manager = caRotation && 'asks' in caRotation ? caRotation.asks : chooseHealthyManager(wanted, facts)
  const run = { ...wanted, dtr, manager }
  return { ...wanted, dtr, wanted, changes, facts, donor, otherReplicas: others, installer: run }
}

/** Returns the context with DTR at the playbook's version, for steps that follow the upgrade. */
export function withTargetVersion(context: DtrContext): DtrContext {
  const { dtr } = context.wanted
  return { ...context, dtr, installer: { ...context.installer, dtr } }
}

/** Returns the context restricted to replicas that are already members. */
function withCurrentMembersOnly(context: DtrContext): DtrContext {
  const { donor, changes, otherReplicas } = context
  const isCurrentMember = (candidate: ReplicaSpec): boolean =>
    changes.membership.members.some(({ id }) => id === candidate.id) &&
    !changes.unhealthyToRemove.some(({ id }) => id === candidate.id)
  const currentMembers = otherReplicas.filter(isCurrentMember)
  return {
    ...context,
    otherReplicas: currentMembers,
    dtr: { ...context.dtr, replicas: [donor, ...currentMembers] },
  }
}

/** Returns the checks that a replica is up. If an upgrade follows in the same plan, newer versions pass the checks too. */
export function buildReplicaGoalChecks(context: DtrContext, replica: ReplicaSpec): readonly Check[] {
  const { upgradePath } = context.changes
  if (upgradePath?.kind !== 'hops' || upgradePath.versions.length === 0)
    return buildReplicaUpChecks(context, replica)
  return buildReplicaMinVersionChecks(
    context,
    replica,
    getRunningReplicaVersion(context.changes, replica) ?? context.dtr.version,
  )
}

/** Returns a member's version, or the oldest version in the cluster if the member is stopped and unreadable. */
function getRunningReplicaVersion({ membership }: DtrChanges, { id }: ReplicaSpec): string | undefined {
  const { installed, members, strays, version } = membership
  if (strays.some(stray => stray.id === id)) return undefined
  const ownVersion = installed.find(replica => replica.id === id && replica.version !== '')?.version
  return (
    ownVersion ??
    (members.some(member => member.id === id && member.state === 'stopped') ? version : undefined)
  )
}
