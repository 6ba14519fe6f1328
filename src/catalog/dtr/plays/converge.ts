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
 * From the registry that is there to the one that is declared, never two bootstrappers at a time, each step through its health gate:
 * what has stopped comes back; what is broken goes, always before anything joins (split brain); the first replica all others join
 * through, its object storage while the registry is still empty, the joins; then the members that left the playbook go, so that the
 * margin never drops for a move; then versions, settings, and the whole.
 * Facts choose the means: which donor, which version's bootstrapper, which of these there is anything to do for.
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
  const isGoing = (id: string): boolean => intent.broken.some(one => one.id === id)
  const comesBack = (id: string): boolean => wanted.dtr.replicas.some(one => one.id === id)
  // Stopped members come back before anything else: a join wants every member healthy.
  // One that runs and is not well is started too, which waits for it and changes nothing else.
  const isMember = (id: string, state: SeenMember['state']): boolean =>
    intent.census.members.some(one => one.id === id && one.state === state)
  const stopped = wanted.dtr.replicas.filter(one => {
    const state = stateOf(one, context.facts)
    const { database, strays } = intent.census
    // What the database does not know is none of its members, however it looks on its host.
    if (isGoing(one.id) || strays.some(stray => stray.id === one.id)) return false
    if (intent.moved.some(moved => moved.id === one.id)) return false
    // No start helps who does not reach the store.
    if (intent.unstored.includes(one.id)) return false
    // What an interrupted run of ours left is cleared and made anew, not started.
    const ours = answerTo(askMark(one), context.facts)?.ours
    if (ours && !intent.census.members.some(seen => seen.id === one.id)) return false
    // Its whole engine is off, and is started before: a replica comes back with it. Where nobody names the members, any may be one.
    const isThere = database !== 'told' && intent.census.carried.some(({ containers }) => containers > 0)
    const isOff = isThere && engineIsOff(wanted.topology, context.facts, one.host)
    if (state === 'stopped' || isMember(one.id, 'stopped') || isOff) return true
    return state === 'running' && (isMember(one.id, 'failed') || !['told', 'silent'].includes(database))
  })
  for (const host of usedHosts(wanted.topology).sort())
    if (answerTo(askHelper({ host }), context.facts)?.left) add([clear(made, { host }, needs())])
  // No replica can be seen to be healthy without a login.
  const loginsFail = intent.census.database === 'no-login'
  stopped.forEach((replica, i) => {
    add([start(made, replica, needs(), i === stopped.length - 1 && !loginsFail ? stopped : [])])
  })
  if (loginsFail) add([moveLogins(made, needs())])
  for (const make of ports(made)) add([make(needs())])
  const staying = new Set(intent.census.members.map(one => one.id))
  const removal = (now: Making, one: SeenMember): Step => {
    staying.delete(one.id)
    return remove(now, one, [...staying].sort(), needs(), comesBack(one.id))
  }
  for (const one of intent.broken) add([removal(made, one)])
  // Members of two versions: an upgrade broke off. It wants every member well, and nobody comes or goes before it has ended.
  const { mixed, database } = intent.census
  const endsFirst = mixed && database === 'told'
  if (endsFirst) add(upgrade(made, needs(), staying))
  const now = endsFirst ? upgraded(made) : made
  if (intent.migrates === 'first') add([migrate(asJoined(now))(needs())])
  for (const one of intent.strays) add([destroy(now, one, needs())])
  // Another donor than the first replica is one that facts know to be a member: whatever becomes of it, it is not installed.
  if (donor !== wanted.dtr.replicas[0] && !stopped.includes(donor)) add([start(made, donor, needs())])
  else if (!stopped.includes(donor) && !intent.unstored.includes(donor.id)) add([first(made, needs())])
  if (intent.migrates === undefined) add(objectStorage(made, needs()))
  const isTaken = ({ host }: ReplicaSpec): boolean => intent.inTheWay.some(one => one.host === host)
  // The removal has drained that host and port in the balancer, and the join is to put them back.
  const isReplacing = ({ host, httpsPort }: ReplicaSpec): boolean =>
    [...intent.broken, ...intent.inTheWay].some(one => one.host === host && one.httpsPort === httpsPort)
  // One place is cleared and taken again before the next: all at once could leave a single member.
  const free = wanted.dtr.replicas.filter(one => !isTaken(one))
  for (const replica of [...free, ...wanted.dtr.replicas.filter(isTaken)]) {
    for (const one of intent.inTheWay) if (one.host === replica.host) add([removal(now, one)])
    const isMoved = intent.moved.some(moved => moved.id === replica.id)
    if (replica !== donor && !stopped.includes(replica) && !isMoved)
      add([join(now, replica, needs(), isGoing(replica.id) || isReplacing(replica))])
    staying.add(replica.id)
  }
  for (const one of intent.leavers) add([removal(now, one)])
  if (!endsFirst) add(upgrade(made, needs(), staying))
  for (const make of [...reconfigure(made), ...authority(made)]) add([make(needs())])
  return [...steps.map(step => returning(step, wanted, context.facts)), whole(made, needs())]
}

/** What every step of this procedure is made from. */
export interface Making extends Wanted {
  /** The playbook's own wish; `dtr` is of the version that runs until an upgrade has changed it. */
  readonly wanted: Wanted
  readonly intent: Changes
  readonly facts: Facts
  readonly run: Run
  readonly donor: ReplicaSpec
  /** Every other replica of the playbook. */
  readonly others: readonly ReplicaSpec[]
}

/** @param through the replica that others join through; absent: one that facts know to be healthy */
export function makings(wanted: Wanted, facts: Facts, through?: ReplicaSpec): Making {
  const intent = changesOf(wanted, facts)
  const goes = new Set(intent.broken.map(one => one.id))
  const donor = through ?? donorOf(wanted, facts, goes)
  const others = wanted.dtr.replicas.filter(one => one !== donor)
  // A bootstrapper has the version of its cluster; where that has two, of the member that it enters through.
  const running = versionOf(intent, donor) ?? intent.census.version
  const dtr = atVersion(wanted.dtr, running ?? wanted.dtr.version)
  // While UCP has certificates of two authorities the registry goes on asking the one that it trusts.
  const { renewal } = intent
  const manager = renewal && 'asks' in renewal ? renewal.asks : managerOf(wanted, facts)
  const run = { ...wanted, dtr, manager }
  return { ...wanted, dtr, wanted, intent, facts, donor, others, run }
}

/** The same once the registry is of the playbook's version. */
export function upgraded(making: Making): Making {
  const { dtr } = making.wanted
  return { ...making, dtr, run: { ...making.run, dtr } }
}

/** The same while only those replicas are there that have joined by now. */
function asJoined(making: Making): Making {
  const { donor, intent, others } = making
  const isHere = (one: ReplicaSpec): boolean =>
    intent.census.members.some(({ id }) => id === one.id) && !intent.broken.some(({ id }) => id === one.id)
  const here = others.filter(isHere)
  return { ...making, others: here, dtr: { ...making.dtr, replicas: [donor, ...here] } }
}

/** The replica is up. Where an upgrade is to come its version is only the least it has: what a step promises must last. */
export function replicaGoal(making: Making, replica: ReplicaSpec): readonly Check[] {
  const { way } = making.intent
  if (way?.kind !== 'hops' || way.versions.length === 0) return replicaIsUp(making, replica)
  return replicaRuns(making, replica, versionOf(making.intent, replica) ?? making.dtr.version)
}

/** What the containers of a member say; where it could not be asked, the oldest of the others. Undefined for one that is none, whatever its host carries. */
function versionOf({ census }: Changes, { id }: ReplicaSpec): string | undefined {
  const { carried, members, strays, version } = census
  if (strays.some(one => one.id === id)) return undefined
  const own = carried.find(one => one.id === id && one.version !== '')?.version
  return own ?? (members.some(one => one.id === id && one.state === 'stopped') ? version : undefined)
}
