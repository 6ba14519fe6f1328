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
  replicaUpChecks,
  replicaMinVersionChecks,
  replicaRunState,
  type DtrTopology,
  asDtrTopology,
} from '../questions.ts'
import { installFirstReplicaStep } from './install.ts'
import { joinReplicaStep } from './join.ts'
import { moveLoginsStep } from './login.ts'
import { planObjectStorage } from './objectStorage.ts'
import { migrateStorageStep } from './migrate.ts'
import { planPortChanges, planReconfiguration } from './reconfigure.ts'
import { planUcpTrustChange } from './authority.ts'
import { removeHelperStep } from './clear.ts'
import { allowSelfRecovery } from '../selfRecovery.ts'
import { startReplicaStep } from './start.ts'
import { destroyStrayStep, removeReplicaStep } from './remove.ts'
import { planInterleavedUpgrade } from '../../upgrades/climb.ts'
import { planDtrUpgrade } from './upgrade.ts'
import { verifyClusterStep } from './verify.ts'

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
  const wanted = asDtrTopology(context.topology)
  if (!wanted) return []
  const made = createDtrContext(wanted, context.facts)
  const { intent, donor } = made
  const steps: Step[] = []
  const add = (more: readonly Step[]): void => {
    steps.push(...more)
  }
  const needs = () => {
    const last = steps.at(-1)
    return last ? [last.id] : context.after
  }
  const isGoing = (id: string): boolean => intent.broken.some(member => member.id === id)
  const comesBack = (id: string): boolean => wanted.dtr.replicas.some(replica => replica.id === id)
  // A join needs every member healthy. Starting a running but unhealthy member only waits for its health.
  const isMember = (id: string, state: ObservedMember['state']): boolean =>
    intent.census.members.some(member => member.id === id && member.state === state)
  const stopped = wanted.dtr.replicas.filter(replica => {
    const state = replicaRunState(replica, context.facts)
    const { database, strays } = intent.census
    // Do not start replicas that will be removed or are not database members.
    if (isGoing(replica.id) || strays.some(stray => stray.id === replica.id)) return false
    if (intent.moved.some(moved => moved.id === replica.id)) return false
    // A start cannot fix an unreachable object store.
    if (intent.idsWithoutStorage.includes(replica.id)) return false
    // Leftovers of an interrupted install or join are recreated instead of started.
    const ours = lookUpAnswer(askInterruptedRun(replica), context.facts)?.ours
    if (ours && !intent.census.members.some(member => member.id === replica.id)) return false
    // Without a member list, any host with a stopped Docker Engine may hold a member.
    const isThere = database !== 'told' && intent.census.carried.some(({ containers }) => containers > 0)
    const isOff = isThere && isEngineStopped(wanted.topology, context.facts, replica.host)
    if (state === 'stopped' || isMember(replica.id, 'stopped') || isOff) return true
    return state === 'running' && (isMember(replica.id, 'failed') || !['told', 'silent'].includes(database))
  })
  for (const host of usedHosts(wanted.topology).sort())
    if (lookUpAnswer(askHelper({ host }), context.facts)?.left)
      add([removeHelperStep(made, { host }, needs())])
  // Health checks need a login, so skip them while logins fail.
  const loginsFail = intent.census.database === 'no-login'
  stopped.forEach((replica, i) => {
    add([startReplicaStep(made, replica, needs(), i === stopped.length - 1 && !loginsFail ? stopped : [])])
  })
  if (loginsFail) add([moveLoginsStep(made, needs())])
  for (const makeStep of planPortChanges(made)) add([makeStep(needs())])
  const staying = new Set(intent.census.members.map(member => member.id))
  const removal = (current: DtrContext, candidate: ObservedMember): Step => {
    staying.delete(candidate.id)
    return removeReplicaStep(current, candidate, [...staying].sort(), needs(), comesBack(candidate.id))
  }
  for (const member of intent.broken) add([removal(made, member)])
  // Mixed versions mean an interrupted upgrade, which must finish before members join or leave.
  const { mixed, database } = intent.census
  const endsFirst = mixed && database === 'told'
  if (endsFirst) add(planDtrUpgrade(made, needs(), staying))
  const now = endsFirst ? withTargetVersion(made) : made
  if (intent.migrationOrder === 'first') add([migrateStorageStep(withCurrentMembersOnly(now))(needs())])
  for (const stray of intent.strays) add([destroyStrayStep(now, stray, needs())])
  // A donor other than the first replica is an existing member, so it is started and never installed.
  if (donor !== wanted.dtr.replicas[0] && !stopped.includes(donor))
    add([startReplicaStep(made, donor, needs())])
  else if (!stopped.includes(donor) && !intent.idsWithoutStorage.includes(donor.id))
    add([installFirstReplicaStep(made, needs())])
  if (intent.migrationOrder === undefined) add(planObjectStorage(made, needs()))
  const isTaken = ({ host }: ReplicaSpec): boolean =>
    intent.blockingMembers.some(member => member.host === host)
  // The removal drains this host and port in the load balancer, so the join must enable them again.
  const isReplacing = ({ host, httpsPort }: ReplicaSpec): boolean =>
    [...intent.broken, ...intent.blockingMembers].some(
      member => member.host === host && member.httpsPort === httpsPort,
    )
  // Replace one replica at a time; removing all at once could leave a single member.
  const free = wanted.dtr.replicas.filter(replica => !isTaken(replica))
  for (const replica of [...free, ...wanted.dtr.replicas.filter(isTaken)]) {
    for (const member of intent.blockingMembers) if (member.host === replica.host) add([removal(now, member)])
    const isMoved = intent.moved.some(moved => moved.id === replica.id)
    if (replica !== donor && !stopped.includes(replica) && !isMoved)
      add([joinReplicaStep(now, replica, needs(), isGoing(replica.id) || isReplacing(replica))])
    staying.add(replica.id)
  }
  for (const member of intent.leavers) add([removal(now, member)])
  if (!endsFirst) add(planDtrUpgrade(made, needs(), staying))
  for (const makeStep of [...planReconfiguration(made), ...planUcpTrustChange(made)]) add([makeStep(needs())])
  return [
    ...steps.map(step => allowSelfRecovery(step, wanted, context.facts)),
    verifyClusterStep(made, needs()),
  ]
}

/** Inputs shared by all builders of DTR steps. */
export interface DtrContext extends DtrTopology {
  /** The playbook's target settings. In contrast, `dtr` has the version that currently runs. */
  readonly wanted: DtrTopology
  readonly intent: DtrChanges
  readonly facts: Facts
  readonly run: BootstrapperContext
  readonly donor: ReplicaSpec
  /** All playbook replicas except the donor. */
  readonly others: readonly ReplicaSpec[]
}

/** Builds the planning context. `through` is the replica that others join through; by default a healthy one. */
export function createDtrContext(wanted: DtrTopology, facts: Facts, through?: ReplicaSpec): DtrContext {
  const changes = computeDtrChanges(wanted, facts)
  const brokenIds = new Set(changes.broken.map(member => member.id))
  const donor = through ?? chooseDonorReplica(wanted, facts, brokenIds)
  const others = wanted.dtr.replicas.filter(replica => replica !== donor)
  // The installer's version must match the replica that it connects to.
  const running = runningVersionOf(changes, donor) ?? changes.census.version
  const dtr = withDtrVersion(wanted.dtr, running ?? wanted.dtr.version)
  // While UCP changes its CA, keep using the manager that DTR trusts.
  const { renewal } = changes
  const manager = renewal && 'asks' in renewal ? renewal.asks : chooseHealthyManager(wanted, facts)
  const run = { ...wanted, dtr, manager }
  return { ...wanted, dtr, wanted, intent: changes, facts, donor, others, run }
}

/** Returns the context with DTR at the playbook's version, for steps that follow the upgrade. */
export function withTargetVersion(context: DtrContext): DtrContext {
  const { dtr } = context.wanted
  return { ...context, dtr, run: { ...context.run, dtr } }
}

/** Returns the context restricted to replicas that are already members. */
function withCurrentMembersOnly(context: DtrContext): DtrContext {
  const { donor, intent, others } = context
  const isCurrentMember = (candidate: ReplicaSpec): boolean =>
    intent.census.members.some(({ id }) => id === candidate.id) &&
    !intent.broken.some(({ id }) => id === candidate.id)
  const currentMembers = others.filter(isCurrentMember)
  return { ...context, others: currentMembers, dtr: { ...context.dtr, replicas: [donor, ...currentMembers] } }
}

/** Returns the checks that a replica is up. If an upgrade follows, later versions pass too. */
export function replicaGoal(context: DtrContext, replica: ReplicaSpec): readonly Check[] {
  const { way } = context.intent
  if (way?.kind !== 'hops' || way.versions.length === 0) return replicaUpChecks(context, replica)
  return replicaMinVersionChecks(
    context,
    replica,
    runningVersionOf(context.intent, replica) ?? context.dtr.version,
  )
}

/** Returns a member's version, or the oldest version in the cluster if the member is stopped and unreadable. */
function runningVersionOf({ census }: DtrChanges, { id }: ReplicaSpec): string | undefined {
  const { carried, members, strays, version } = census
  if (strays.some(stray => stray.id === id)) return undefined
  const ownVersion = carried.find(replica => replica.id === id && replica.version !== '')?.version
  return (
    ownVersion ??
    (members.some(member => member.id === id && member.state === 'stopped') ? version : undefined)
  )
}
