import { usedHosts } from '../../usedHosts.ts'
import { answerTo, type Facts } from '../../../plan/fact.ts'
import type { Check, Step } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import type { Play } from '../../product.ts'
import type { Run } from '../commands.ts'
import { atVersion } from '../hops.ts'
import { engineIsOff, type SeenMember } from '../members.ts'
import { type Changes, changesOf } from '../changes.ts'
import {
  askHelper,
  askMark,
  donorOf,
  managerOf,
  replicaIsUp,
  replicaRuns,
  stateOf,
  type Wanted,
  wantedOf,
} from '../questions.ts'
import { first } from './first.ts'
import { join } from './join.ts'
import { moveLogins } from './login.ts'
import { objectStorage } from './objectStorage.ts'
import { migrate } from './migrate.ts'
import { ports, reconfigure } from './reconfigure.ts'
import { authority } from './authority.ts'
import { clear } from './clear.ts'
import { returning } from '../returning.ts'
import { start } from './start.ts'
import { destroy, remove } from './remove.ts'
import { climbOf } from '../../upgrades/climb.ts'
import { upgrade } from './upgrade.ts'
import { whole } from './verify.ts'

/**
 * Plans the steps that bring the registry to the playbook's state, one installer run at a time:
 * 1. Start stopped replicas.
 * 2. Remove broken members. Joining first could cause a split brain.
 * 3. Install the first replica, set its object storage, and join the others.
 * 4. Remove members that left the playbook. Doing so after the joins preserves redundancy.
 * 5. Upgrade, reconfigure and verify.
 */
export const converge: Play = given => {
  const facts = climbOf(given.topology, given.facts)?.facts ?? given.facts
  const context = { ...given, facts }
  const wanted = wantedOf(context.topology)
  if (!wanted) return []
  const made = makings(wanted, context.facts)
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
  const isMember = (id: string, state: SeenMember['state']): boolean =>
    intent.census.members.some(member => member.id === id && member.state === state)
  const stopped = wanted.dtr.replicas.filter(replica => {
    const state = stateOf(replica, context.facts)
    const { database, strays } = intent.census
    // Do not start replicas that will be removed or are not database members.
    if (isGoing(replica.id) || strays.some(stray => stray.id === replica.id)) return false
    if (intent.moved.some(moved => moved.id === replica.id)) return false
    // A start cannot fix an unreachable object store.
    if (intent.idsWithoutStorage.includes(replica.id)) return false
    // Leftovers of an interrupted install or join are recreated instead of started.
    const ours = answerTo(askMark(replica), context.facts)?.ours
    if (ours && !intent.census.members.some(member => member.id === replica.id)) return false
    // Without a member list, any host with a stopped Docker Engine may hold a member.
    const isThere = database !== 'told' && intent.census.carried.some(({ containers }) => containers > 0)
    const isOff = isThere && engineIsOff(wanted.topology, context.facts, replica.host)
    if (state === 'stopped' || isMember(replica.id, 'stopped') || isOff) return true
    return state === 'running' && (isMember(replica.id, 'failed') || !['told', 'silent'].includes(database))
  })
  for (const host of usedHosts(wanted.topology).sort())
    if (answerTo(askHelper({ host }), context.facts)?.left) add([clear(made, { host }, needs())])
  // Health checks need a login, so skip them while logins fail.
  const loginsFail = intent.census.database === 'no-login'
  stopped.forEach((replica, i) => {
    add([start(made, replica, needs(), i === stopped.length - 1 && !loginsFail ? stopped : [])])
  })
  if (loginsFail) add([moveLogins(made, needs())])
  for (const makeStep of ports(made)) add([makeStep(needs())])
  const staying = new Set(intent.census.members.map(member => member.id))
  const removal = (current: Making, candidate: SeenMember): Step => {
    staying.delete(candidate.id)
    return remove(current, candidate, [...staying].sort(), needs(), comesBack(candidate.id))
  }
  for (const member of intent.broken) add([removal(made, member)])
  // Mixed versions mean an interrupted upgrade, which must finish before members join or leave.
  const { mixed, database } = intent.census
  const endsFirst = mixed && database === 'told'
  if (endsFirst) add(upgrade(made, needs(), staying))
  const now = endsFirst ? upgraded(made) : made
  if (intent.migrationOrder === 'first') add([migrate(asJoined(now))(needs())])
  for (const stray of intent.strays) add([destroy(now, stray, needs())])
  // A donor other than the first replica is an existing member, so it is started and never installed.
  if (donor !== wanted.dtr.replicas[0] && !stopped.includes(donor)) add([start(made, donor, needs())])
  else if (!stopped.includes(donor) && !intent.idsWithoutStorage.includes(donor.id))
    add([first(made, needs())])
  if (intent.migrationOrder === undefined) add(objectStorage(made, needs()))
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
      add([join(now, replica, needs(), isGoing(replica.id) || isReplacing(replica))])
    staying.add(replica.id)
  }
  for (const member of intent.leavers) add([removal(now, member)])
  if (!endsFirst) add(upgrade(made, needs(), staying))
  for (const makeStep of [...reconfigure(made), ...authority(made)]) add([makeStep(needs())])
  return [...steps.map(step => returning(step, wanted, context.facts)), whole(made, needs())]
}

/** Inputs shared by all builders of DTR steps. */
export interface Making extends Wanted {
  /** The playbook's target settings. In contrast, `dtr` has the version that currently runs. */
  readonly wanted: Wanted
  readonly intent: Changes
  readonly facts: Facts
  readonly run: Run
  readonly donor: ReplicaSpec
  /** All playbook replicas except the donor. */
  readonly others: readonly ReplicaSpec[]
}

/** Builds the planning context. `through` is the replica that others join through; by default a healthy one. */
export function makings(wanted: Wanted, facts: Facts, through?: ReplicaSpec): Making {
  const changes = changesOf(wanted, facts)
  const brokenIds = new Set(changes.broken.map(member => member.id))
  const donor = through ?? donorOf(wanted, facts, brokenIds)
  const others = wanted.dtr.replicas.filter(replica => replica !== donor)
  // The installer's version must match the replica that it connects to.
  const running = versionOf(changes, donor) ?? changes.census.version
  const dtr = atVersion(wanted.dtr, running ?? wanted.dtr.version)
  // While UCP changes its CA, keep using the manager that DTR trusts.
  const { renewal } = changes
  const manager = renewal && 'asks' in renewal ? renewal.asks : managerOf(wanted, facts)
  const run = { ...wanted, dtr, manager }
  return { ...wanted, dtr, wanted, intent: changes, facts, donor, others, run }
}

/** Returns the context with DTR at the playbook's version, for steps that follow the upgrade. */
export function upgraded(context: Making): Making {
  const { dtr } = context.wanted
  return { ...context, dtr, run: { ...context.run, dtr } }
}

/** Returns the context restricted to replicas that are already members. */
function asJoined(context: Making): Making {
  const { donor, intent, others } = context
  const isCurrentMember = (candidate: ReplicaSpec): boolean =>
    intent.census.members.some(({ id }) => id === candidate.id) &&
    !intent.broken.some(({ id }) => id === candidate.id)
  const currentMembers = others.filter(isCurrentMember)
  return { ...context, others: currentMembers, dtr: { ...context.dtr, replicas: [donor, ...currentMembers] } }
}

/** Returns the checks that a replica is up. If an upgrade follows, later versions pass too. */
export function replicaGoal(context: Making, replica: ReplicaSpec): readonly Check[] {
  const { way } = context.intent
  if (way?.kind !== 'hops' || way.versions.length === 0) return replicaIsUp(context, replica)
  return replicaRuns(context, replica, versionOf(context.intent, replica) ?? context.dtr.version)
}

/** Returns a member's version, or the oldest version in the cluster if the member is stopped and unreadable. */
function versionOf({ census }: Changes, { id }: ReplicaSpec): string | undefined {
  const { carried, members, strays, version } = census
  if (strays.some(stray => stray.id === id)) return undefined
  const ownVersion = carried.find(replica => replica.id === id && replica.version !== '')?.version
  return (
    ownVersion ??
    (members.some(member => member.id === id && member.state === 'stopped') ? version : undefined)
  )
}
