import type { Context, StepPlanner } from '../../../compile/product.ts'
import { usedHosts } from '../../../compile/usedHosts.ts'
import { mayHaveReplicaOnStoppedEngine, type ObservedMember } from '../../../diagnosis/dtrMembers.ts'
import { NO_UNDO } from '../../../os/steps.ts'
import { checkHolds } from '../../../plan/check.ts'
import { chainSteps, afterLast } from '../../../plan/dependencies.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Step } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import {
  dtrHelperContainerQuery,
  getReplicaRunState,
  asDtrTopology,
  wasInstallOrJoinInterrupted,
} from '../../../products/dtr/queries.ts'
import { planInterleavedUpgrade } from '../../upgrade/interleaved.ts'
import { withNodesActivated } from './activateNodes.ts'
import type { DtrChanges } from './changes.ts'
import { buildRemoveHelperStep } from './clear.ts'
import { hasId, type DtrContext, createDtrContext, withTargetVersion } from './context.ts'
import { buildInstallFirstReplicaStep } from './install.ts'
import { buildJoinReplicaStep, planUndrainInBalancers } from './join.ts'
import { planLoginRepair, listAbsentReplicaIdsNotRunning } from './login.ts'
import { planStorageSwitch } from './migrate.ts'
import { planObjectStorage } from './objectStorage.ts'
import { planPortChanges, planDtrReconfiguration } from './reconfigure.ts'
import { planUcpRegistrationAfterInstall, planRegistration } from './register.ts'
import {
  buildDestroyLeftoverReplicaStep,
  buildRemoveHealthyReplicaStep,
  buildRemoveReplicasStep,
} from './remove.ts'
import { withSkipIfReplicaComesUpByItself } from './selfRecovery.ts'
import { buildStartContainersStep, buildStartReplicaStep } from './start.ts'
import { planLoginsAwayFromOldBalancerAddress, planUcpTrustChange } from './ucpTrustChange.ts'
import { planDtrUpgrade } from './upgrade.ts'
import { buildVerifyClusterStep } from './verify.ts'

const UNSEEN_MEMBER = {
  state: 'failed',
  host: undefined,
  version: '',
  httpPort: undefined,
  httpsPort: undefined,
} as const

export const convergeDtr: StepPlanner = context => planDtrSteps(context, false)

/**
 * Plans DTR's part of a recovery, then puts the newly joined hosts back into the load balancer.
 * The hosts are put back last, because reloading NGINX enables all of them at once.
 */
export function planDtrRecoveryThenUndrainJoinedHosts(
  context: Context,
  wipesLeftoverReplicas = false,
): readonly Step[] {
  const steps = [...planDtrSteps(context, wipesLeftoverReplicas)]
  for (const { host, goal } of steps.filter(({ kind }) => kind === 'dtr.join')) {
    const isUndrainPlanned = steps.some(step => step.kind === 'dtr.putBack' && step.host === host)
    if (isUndrainPlanned) continue
    const hasJoinedAlready = goal.every(check => checkHolds(check, context.facts))
    if (hasJoinedAlready) continue
    const undrainSteps = planUndrainInBalancers(context, host, afterLast(steps))
    steps.push(...undrainSteps.map(step => ({ ...step, undo: NO_UNDO })))
  }
  return steps
}

/**
 * Plans the steps that bring DTR to the state that the playbook describes. They run one at a time.
 * 1. Start stopped replicas.
 * 2. Remove all broken replicas at once. Joining first could cause a split brain.
 * 3. Install the first replica, set its object storage, and join the other replicas.
 * 4. Remove the replicas that are no longer in the playbook. Doing so after the joins preserves redundancy.
 * 5. Upgrade, reconfigure and verify.
 * @param wipesLeftoverReplicas true to delete the data of a former replica before it joins again
 */
function planDtrSteps(
  { topology, facts: observedFacts, after }: Context,
  wipesLeftoverReplicas: boolean,
): readonly Step[] {
  const facts = planInterleavedUpgrade(topology, observedFacts)?.facts ?? observedFacts
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const { replicas } = dtrTopology.dtr
  const context = createDtrContext(dtrTopology, facts)
  const { changes, contactReplica } = context
  const { members, database, hasMixedVersions } = changes.membership
  const steps: Step[] = []
  const needs = () => afterLast(steps, after)
  const addInSequence = (more: readonly Step[]) => steps.push(...chainSteps(needs(), more))
  for (const host of usedHosts(topology).sort())
    if (lookUpAnswer(dtrHelperContainerQuery({ host }), facts)?.left)
      steps.push(buildRemoveHelperStep({ host }, needs()))
  // Start the stopped replicas whose ports will change, since a port change needs a healthy replica.
  // Do not check their health here: the check would use the new port.
  for (const replica of replicas.filter(
    ({ id }) => hasId(changes.portChanges, id) && changes.diagnosis.stoppedIds.includes(id),
  ))
    steps.push(buildStartContainersStep(replica, needs()))
  const toStart = replicas.filter(replica => mustStartOrWaitForReplica(context, replica))
  const loginsFail = database === 'no-login'
  for (const replica of toStart) {
    // Wait for the replicas to become healthy once, after the last one has started.
    // Skip the wait if DTR's logins are failing, because the health check needs a login.
    const awaitedReplicas = replica === toStart.at(-1) && !loginsFail ? toStart : []
    steps.push(buildStartReplicaStep(context, replica, needs(), awaitedReplicas))
  }
  if (loginsFail) steps.push(...planLoginRepair({ topology, facts, after: needs() }, context))
  // Some changes, such as a new port or UCP address, restart DTR's replicas. Replace any missing replicas before such a restart.
  const isShortOfReplicas = changes.unhealthyToRemove.length > 0 || members.length === 2
  const memberIds = new Set(members.map(member => member.id))
  const removeMember = (stepContext: DtrContext, member: ObservedMember): void => {
    memberIds.delete(member.id)
    steps.push(buildRemoveHealthyReplicaStep(stepContext, member, [...memberIds].sort(), needs()))
  }
  // Always plan a step that removes the dead replicas. The login repair removes them too, but that repair may be skipped.
  const deadMembers = loginsFail
    ? listAbsentReplicaIdsNotRunning(context).map(id => ({ ...UNSEEN_MEMBER, id }))
    : changes.unhealthyToRemove
  for (const { id } of deadMembers) memberIds.delete(id)
  // If the replicas run different DTR versions, an upgrade was interrupted.
  // That upgrade must finish before replicas join or leave.
  const upgradesFirst = hasMixedVersions && database === 'listed'
  // DTR must stop using UCP's old address before we drain a replica.
  // Draining reloads NGINX with the new configuration, which no longer serves that address.
  const drainsAmongJoins = upgradesFirst || changes.blockingMembers.length > 0
  const loginMove = planLoginsAwayFromOldBalancerAddress(context, isShortOfReplicas && !drainsAmongJoins)
  const drainContext = loginMove.afterJoins.length > 0 ? withoutNginx(context) : context
  if (deadMembers.length > 0)
    steps.push(buildRemoveReplicasStep(drainContext, deadMembers, [contactReplica.id], needs()))
  addInSequence(loginMove.beforeJoins)
  if (!isShortOfReplicas) addInSequence(planPortChanges(context))
  if (upgradesFirst) steps.push(...planDtrUpgrade(context, needs(), memberIds))
  const joinContext = upgradesFirst ? withTargetVersion(context) : context
  if (changes.migrationOrder === 'first')
    steps.push(...planStorageSwitch(withCurrentMembersOnly(joinContext), needs()))
  for (const leftover of changes.leftoversToDestroy)
    steps.push(buildDestroyLeftoverReplicaStep(joinContext, leftover, needs()))
  // New DTR replicas join through a running one, the "contact replica". Add a step that starts or installs that replica.
  if (contactReplica !== replicas[0] && !toStart.includes(contactReplica))
    steps.push(buildStartReplicaStep(context, contactReplica, needs()))
  else if (!toStart.includes(contactReplica) && !changes.idsCutOffFromStorage.includes(contactReplica.id))
    steps.push(buildInstallFirstReplicaStep(context, needs()))
  steps.push(...planUcpRegistrationAfterInstall(context, needs()))
  if (changes.migrationOrder === undefined) steps.push(...planObjectStorage(context, needs()))
  const isHostOccupied = ({ host }: ReplicaSpec) =>
    changes.blockingMembers.some(member => member.host === host)
  // First join the new DTR replicas whose host is free. Each remaining new replica needs a host that an old replica occupies.
  // Those old replicas are replaced one at a time, so that DTR stays redundant.
  for (const replica of [
    ...replicas.filter(replica => !isHostOccupied(replica)),
    ...replicas.filter(isHostOccupied),
  ]) {
    for (const member of changes.blockingMembers)
      if (member.host === replica.host) removeMember(joinContext, member)
    if (replica !== contactReplica && !toStart.includes(replica) && !hasId(changes.portChanges, replica.id)) {
      const isReplacement = reusesRemovedIdOrAddress(changes, replica)
      steps.push(buildJoinReplicaStep(joinContext, replica, needs(), isReplacement, wipesLeftoverReplicas))
      if (isReplacement) steps.push(...planUndrainInBalancers(drainContext, replica.host, needs()))
    }
    memberIds.add(replica.id)
  }
  addInSequence(loginMove.afterJoins)
  if (isShortOfReplicas) addInSequence(planPortChanges(context))
  for (const member of changes.healthyToRemove) removeMember(joinContext, member)
  if (!upgradesFirst) steps.push(...planDtrUpgrade(context, needs(), memberIds))
  steps.push(...planRegistration(context, needs()))
  steps.push(...planDtrReconfiguration(context, needs()))
  addInSequence(planUcpTrustChange(context))
  return [
    ...withNodesActivated(steps, topology, facts).map(step =>
      withSkipIfReplicaComesUpByItself(step, dtrTopology, facts),
    ),
    buildVerifyClusterStep(context, needs()),
  ]
}

/**
 * Removes an NGINX load balancer from the context, so that the planned steps do not reload NGINX while DTR's logins still need
 * its old configuration. NGINX needs no reload to stop sending clients to a dead replica.
 */
function withoutNginx(context: DtrContext): DtrContext {
  const { loadBalancer, ...topology } = context.topology
  return loadBalancer?.kind === 'nginx' ? { ...context, topology } : context
}

/** True if the plan must start a DTR replica, or wait for it to become healthy, before other replicas can join. */
function mustStartOrWaitForReplica(context: DtrContext, replica: ReplicaSpec): boolean {
  if (wouldStartBeInVain(context, replica)) return false
  return mayBeStopped(context, replica) || isRunningButUnhealthy(context, replica)
}

const findMemberState = ({ membership }: DtrChanges, replica: ReplicaSpec) =>
  membership.members.find(({ id }) => id === replica.id)?.state

function wouldStartBeInVain({ changes, facts }: DtrContext, replica: ReplicaSpec): boolean {
  const { members, leftovers: droppedReplicas } = changes.membership
  const toRemoveOrMove = [...changes.unhealthyToRemove, ...droppedReplicas, ...changes.portChanges]
  if (hasId(toRemoveOrMove, replica.id) || changes.idsCutOffFromStorage.includes(replica.id)) return true
  return !hasId(members, replica.id) && wasInstallOrJoinInterrupted(replica, facts)
}

function mayBeStopped({ changes, facts }: DtrContext, replica: ReplicaSpec): boolean {
  const { database: memberListing, installed } = changes.membership
  // If DTR cannot list its replicas, any host whose Docker Engine is stopped may hold one.
  const areMembersUnknown = memberListing !== 'listed' && installed.some(({ containers }) => containers > 0)
  if (areMembersUnknown && mayHaveReplicaOnStoppedEngine(facts, replica.host)) return true
  return getReplicaRunState(replica, facts) === 'stopped' || findMemberState(changes, replica) === 'stopped'
}

function isRunningButUnhealthy({ changes, facts }: DtrContext, replica: ReplicaSpec): boolean {
  const doesDtrAnswerWithErrors = ['no-login', 'broken', 'refused'].includes(changes.membership.database)
  const isUnhealthy = findMemberState(changes, replica) === 'failed' || doesDtrAnswerWithErrors
  return getReplicaRunState(replica, facts) === 'running' && isUnhealthy
}

function reusesRemovedIdOrAddress(changes: DtrChanges, { id, host, httpsPort }: ReplicaSpec): boolean {
  const { unhealthyToRemove: broken, blockingMembers: removedToFreeTheirHost } = changes
  const hadSameAddress = (old: ObservedMember) => old.host === host && old.httpsPort === httpsPort
  // The port must match too. If a replica rejoins on another port, it gets no clients until the load balancer is reconfigured.
  const hadIdAndPort = (old: ObservedMember) => old.id === id && (old.httpsPort ?? httpsPort) === httpsPort
  return [...broken, ...removedToFreeTheirHost].some(hadSameAddress) || broken.some(hadIdAndPort)
}

function withCurrentMembersOnly(context: DtrContext): DtrContext {
  const { contactReplica, changes, otherReplicas } = context
  const isCurrentMember = ({ id }: ReplicaSpec): boolean =>
    hasId(changes.membership.members, id) && !hasId(changes.unhealthyToRemove, id)
  const currentMembers = otherReplicas.filter(isCurrentMember)
  return {
    ...context,
    otherReplicas: currentMembers,
    dtr: { ...context.dtr, replicas: [contactReplica, ...currentMembers] },
  }
}
