import { forget, note, nothingOwed, type Owed, somethingOwed } from '../../plan/owed.ts'
import type { Check, Command, HostName, Op, Step } from '../../plan/step.ts'
import type { CommandLine, DrainSpec, StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { drain as takeOut, enable, isDrained, isMember } from '../loadBalancer/bracket.ts'
import type { Site } from './action.ts'
import type { Finding } from '../../plan/finding.ts'
import { type Member, sendsTo, turn } from './balancer.ts'
import { commandOf } from './command.ts'
import type { Entry } from './entries.ts'
import type { MadeSteps } from './make.ts'
import { find } from './pages.ts'
import { Mistake, Undecided } from './mistake.ts'
import { slugsOf } from './slug.ts'
import type { Reader } from './words.ts'

/** Steps that change nothing: a host need not leave its balancer for them. */
const still = ['step.waitFor', 'step.pause']

/** What a drain has to know of one host. */
interface Place {
  readonly host: HostName
  readonly slug: string
  /** true: the playbook's own. */
  readonly drain: DrainSpec | true
  readonly topology: Topology
  readonly read: Reader
  readonly path: MadeSteps['path']
  /** The heading of the group. */
  readonly section: string
}

/** What takes a host out and puts it back, and how it shows that it is out. */
interface Turns {
  readonly out: readonly Op[]
  readonly back: readonly Op[]
  readonly isOut: readonly Check[]
  /** The note that says so, where only that does. */
  readonly mark?: Owed
}

/**
 * The same steps, and for groups with `drain` one before and one after them on each host that something is done to. Where a command of
 * theirs is wrong, or cannot be known without the machine, there are none.
 */
export function drained(
  made: readonly MadeSteps[],
  topology: Topology,
  readerOn: (group: StepSpec, host: HostName) => Reader,
  tell: (error: Mistake) => void,
): readonly MadeSteps[] {
  try {
    return withDrains(made, topology, readerOn)
  } catch (error) {
    if (error instanceof Mistake) tell(error)
    else if (!(error instanceof Undecided)) throw error
    return made
  }
}

/** What stands for a group in ids and notes. */
function slugOf(group: StepSpec, above: readonly StepSpec[]): string {
  return [...above.filter(({ uses }) => uses !== undefined), group]
    .map(({ name }) => slugsOf([name]).get(name) ?? '')
    .join('.')
}

/** @throws Mistake with the whole path, Undecided */
function withDrains(
  made: readonly MadeSteps[],
  topology: Topology,
  readerOn: (group: StepSpec, host: HostName) => Reader,
): readonly MadeSteps[] {
  const groups = new Set(made.flatMap(one => one.groups.filter(({ drain = false }) => isOneWay(drain))))
  return [...groups].reduce((steps, group) => {
    const { drain } = group
    const inside = steps.filter(one => one.groups.includes(group))
    const [first] = inside
    const last = inside.at(-1)
    if (drain === undefined || drain === false || first === undefined || last === undefined) return steps
    const depth = first.groups.indexOf(group)
    const path = [...first.path.slice(0, 2 * (depth + 1)), 'drain']
    const slug = slugOf(group, first.groups.slice(0, depth))
    const moving = new Map(group.hosts.map(host => [host, stepsOn(inside, host)]))
    const places = group.hosts
      .filter(host => (moving.get(host) ?? []).length > 0 && (drain !== true || isMember(topology, host)))
      .map((host): Place => {
        const section = moving.get(host)?.[0]?.section ?? group.name
        return { host, slug, drain, topology, read: readerOn(group, host), path, section }
      })
    const entry = (way: 'out' | 'back', all: readonly Step[]): MadeSteps => ({
      spec: {
        name: `${group.name} ${way}`,
        hosts: group.hosts,
        drain,
        ...(group.before !== undefined && { before: group.before }),
        ...(group.after !== undefined && { after: group.after }),
        actions: [],
      },
      path: [...path, way],
      groups: first.groups.slice(0, depth + 1),
      name: `${group.name} ${way}`,
      items: [],
      slug: `${slug}-${way}`,
      steps: all,
    })
    const out = entry(
      'out',
      places.map(place => outStep(place, moving.get(place.host) ?? [])),
    )
    const back = entry('back', places.map(backStep))
    return steps.flatMap(one => [...(one === first ? [out] : []), one, ...(one === last ? [back] : [])])
  }, made)
}

function isOneWay(drain: DrainSpec | boolean): boolean {
  if (typeof drain === 'boolean') return drain
  const { haproxy, out, back } = drain
  return haproxy === undefined
    ? out !== undefined && back !== undefined
    : out === undefined && back === undefined
}

/** What is wrong with `drain` as written. */
export function drainFindings({ spec, path, groups }: Entry, topology: Topology): readonly Finding[] {
  const { drain, name } = spec
  if (drain === undefined) return undrained({ spec, path, groups }, topology)
  if (drain === false) return []
  const here = [...path, 'drain']
  if (drain === true && !spec.hosts.some(host => isMember(topology, host))) {
    const message = `none of the hosts of '${name}' stands behind a 'loadBalancer' of this playbook`
    return [find('RB0903', here, message, 'for another balancer write { on: [HOST], haproxy: BACKEND }')]
  }
  if (!isOneWay(drain))
    return [
      find(
        'RB0903',
        here,
        "'drain' has either 'haproxy', or 'out' and 'back'",
        'haproxy: the backend that has the hosts; out and back: commands that run on the balancer',
      ),
    ]
  const hasLoop = [...groups, spec].some(({ forEach }) => forEach !== undefined)
  return hasLoop
    ? [
        find(
          'RB0903',
          here,
          "'drain' and 'forEach' do not go together: each host would leave the balancer for each item",
          "put the loop into a group inside the one with 'drain'",
        ),
      ]
    : []
}

/** Hosts that take turns so that the others serve, while clients are still sent to the one that does not. */
function undrained({ spec, path, groups }: Entry, topology: Topology): readonly Finding[] {
  const { name, atOnce, hosts, steps = [] } = spec
  if (atOnce === undefined || groups.some(({ drain }) => drain !== undefined)) return []
  const isStill = steps.every(
    ({ actions }) => actions.length > 0 && actions.every(({ kind }) => still.includes(`step.${kind}`)),
  )
  const members = hosts.filter(host => isMember(topology, host))
  if (isStill || members.length === 0) return []
  const verb = members.length === 1 ? 'stays' : 'stay'
  const message = `${members.join(', ')} ${verb} in the load balancer while '${name}' changes something there`
  return [find('RB0922', path, message, "write 'drain: true', or 'drain: false' if that is intended")]
}

function stepsOn(inside: readonly MadeSteps[], host: HostName): readonly Step[] {
  return inside.flatMap(({ steps }) => steps).filter(step => step.host === host && !still.includes(step.kind))
}

/** What is noted on a host while it is out: that it is to come back. */
export function backName(playbook: string, slug: string, host: HostName): Owed {
  return `${playbook}/${slug}-back@${host}`
}

function outStep(place: Place, moving: readonly Step[]): Step {
  const { host, topology, slug } = place
  const owed = backName(topology.name, slug, host)
  const { out, isOut, mark } = turnsOf(place)
  return {
    ...stepOf(place, 'out', `Take ${host} out of ${balancerOf(place)}`),
    goal: isOut,
    run: [note('out', [owed]), ...out, ...(mark === undefined ? [] : [note('out', [mark])])],
    leaves: [somethingOwed(host, owed)],
    // What nothing tells to be done runs each time.
    ...(moving.every(({ goal }) => goal.length > 0) && { onlyFor: moving.flatMap(({ goal }) => goal) }),
    undo: { goal: [], run: [], withinSeconds: 0 },
  }
}

function backStep(place: Place): Step {
  const { host, topology, slug } = place
  const owed = backName(topology.name, slug, host)
  const { back, mark } = turnsOf(place)
  const change = {
    goal: [nothingOwed(host, owed)],
    run: [...back, ...(mark === undefined ? [] : [forget(host, mark)]), forget(host, owed)],
    withinSeconds: 10,
  }
  return { ...stepOf(place, 'back', `Put ${host} back into ${balancerOf(place)}`), ...change, undo: change }
}

function balancerOf({ drain, topology }: Place): string {
  if (drain === true) {
    const { loadBalancer: own } = topology
    return `the balancer on ${own?.kind === 'external' ? own.host : (own?.hosts ?? []).join(', ')}`
  }
  const on = drain.on.filter(host => topology.hosts[host] !== undefined).join(', ')
  return drain.haproxy === undefined ? `the balancer on ${on}` : `${drain.haproxy} on ${on}`
}

function stepOf(
  { host, slug, section }: Place,
  way: 'out' | 'back',
  title: string,
): Omit<Step, 'goal' | 'run' | 'withinSeconds'> & Pick<Step, 'withinSeconds'> {
  return {
    id: `steps.drain@${host}:${slug}-${way}`,
    kind: 'steps.drain',
    title,
    section,
    host,
    needs: [],
    requires: [],
    during: [],
    risk: 'none',
    touches: {},
    inDoubt: 'repeat',
    takes: { p50Seconds: 3, p90Seconds: 30 },
    withinSeconds: 10,
  }
}

function turnsOf(place: Place): Turns {
  const { host, slug, drain, topology, read, path } = place
  const mark = `${topology.name}/${slug}-out@${host}`
  if (drain === true) {
    const [out, back, isOut] = [takeOut(topology, host), enable(topology, host), isDrained(topology, host)]
    return isOut.length > 0 ? { out, back, isOut } : { out, back, isOut: [somethingOwed(host, mark)], mark }
  }
  const { on, haproxy, out, back } = drain
  if (haproxy !== undefined) {
    const member: Member = { backend: haproxy, server: host, address: topology.hosts[host]?.address ?? host }
    return {
      out: on.map(one => turn(one, 'drain', member)),
      back: [
        ...on.map(one => turn(one, 'ready', member)),
        { await: on.map(one => sendsTo(one, member, { up: true })), withinSeconds: 300 },
      ],
      isOut: on.map(one => sendsTo(one, member, { out: true })),
    }
  }
  const site: Site = { host, slug, read }
  const by = (line: CommandLine | undefined, key: string): readonly Op[] => {
    const exec: Command = commandOf(line ?? {}, {}, site, [...path, key])
    return on.map(one => ({ exec, on: one, timeoutSeconds: 120 }))
  }
  return { out: by(out, 'out'), back: by(back, 'back'), isOut: [somethingOwed(host, mark)], mark }
}
