import { type Finding, createFinding } from '../../findings/finding.ts'
import {
  buildOpToClearPendingHandler,
  buildOpToMarkHandlersPending,
  markerAbsentCheck,
  type MarkerName,
  markerPresentCheck,
  WRITE_MARKERS_SCRIPT,
  CLEAR_MARKERS_SCRIPT,
} from '../../plan/markers.ts'
import { PASSIVE_STEP_KINDS } from '../../plan/actionKinds.ts'
import type { Check, Command, HostName, Op, Step } from '../../plan/step.ts'
import type { CommandLine, DrainSpec, StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  drainHostOps,
  enableHostOps,
  hostDrainedChecks,
  isPoolMember,
  listPoolsOfHost,
} from '../../products/balancer/drain.ts'
import { haproxyFact } from '../../products/balancer/haproxy.ts'
import { type StepEntry, findGroupOwningRescueOrAlways } from '../../steps/entries.ts'
import { StepError, UndecidedError } from '../../steps/errors.ts'
import { serverStateCheck, buildSetServerStateOp, balancerFact } from '../../steps/kinds/haproxyDrain.ts'
import type { HostContext } from '../../steps/kinds/stepKind.ts'
import { buildCommand } from '../../steps/language/commandLine.ts'
import type { ValueReader } from '../../steps/language/reader.ts'
import { buildSlugs } from '../../steps/language/slug.ts'
import type { ExpandedEntry } from './expansion.ts'

/** Timeout of the user's own commands that take a host out of a load balancer and put it back. */
const USER_COMMAND_SECONDS = 120

const HAPROXY_FACTS = [balancerFact.name, haproxyFact.name]
/**
 * The helper scripts that create and delete the files which mark a host as drained. We recognize the scripts by their text and
 * not by their name, because a user's command could have the same name.
 */
const MARKER_SCRIPTS: readonly unknown[] = [WRITE_MARKERS_SCRIPT, CLEAR_MARKERS_SCRIPT]

export function listUserDrainCommands({ goal, run }: Step): readonly Command[] {
  const checks = [...goal, ...run.flatMap(op => ('await' in op ? op.await : []))]
  const runbookDrainsHaproxyItself = checks.some(({ fact }) => HAPROXY_FACTS.includes(fact))
  const runbookRewritesNginxConfig = run.some(op => 'write' in op)
  if (runbookDrainsHaproxyItself || runbookRewritesNginxConfig) return []
  const isRunbookBookkeeping = ({ argv: [, , script] }: Command) => MARKER_SCRIPTS.includes(script)
  return run.flatMap(op => ('exec' in op && !isRunbookBookkeeping(op.exec) ? [op.exec] : []))
}

interface DrainTarget {
  readonly host: HostName
  readonly slug: string
  /** The step group's `drain` setting. `true` means draining from the load balancer that this playbook manages. */
  readonly drain: DrainSpec | true
  readonly drainSeconds: number | undefined
  readonly topology: Topology
  readonly read: ValueReader
  readonly path: ExpandedEntry['path']
  readonly section: string
  readonly changingSteps: readonly Step[]
}

/** Commands that drain a host and bring it back, and the check that it is drained. */
interface DrainCommands {
  readonly out: readonly Op[]
  readonly back: readonly Op[]
  readonly isOut: readonly Check[]
  /** A marker file that records that the host is drained, for load balancers that cannot be queried. */
  readonly mark?: MarkerName
}

/** Takes each host out of its load balancer before a group with `drain` changes it, and puts the host back afterwards. */
export function addDrainSteps(
  expanded: readonly ExpandedEntry[],
  topology: Topology,
  createReader: (group: StepSpec, host: HostName) => ValueReader,
  reportError: (error: StepError) => void,
): readonly ExpandedEntry[] {
  try {
    return wrapGroupsInDrains(expanded, topology, createReader)
  } catch (error) {
    if (error instanceof StepError) reportError(error)
    else if (!(error instanceof UndecidedError)) throw error
    return expanded
  }
}

function buildGroupSlug(group: StepSpec, outerGroups: readonly StepSpec[]): string {
  const fileIncludesAsNamespaces = outerGroups.filter(({ uses }) => uses !== undefined)
  return [...fileIncludesAsNamespaces, group].map(({ name }) => buildSlugs([name]).get(name) ?? '').join('.')
}

function wrapGroupsInDrains(
  expanded: readonly ExpandedEntry[],
  topology: Topology,
  createReader: (group: StepSpec, host: HostName) => ValueReader,
): readonly ExpandedEntry[] {
  const groups = new Set(
    expanded.flatMap(item => item.groups.filter(({ drain = false }) => hasExactlyOneDrainMethod(drain))),
  )
  return [...groups].reduce((steps, group) => {
    const { drain, drainSeconds } = group
    const inside = steps.filter(item => item.groups.includes(group))
    const [first] = inside
    const last = inside.at(-1)
    if (drain === undefined || drain === false || first === undefined || last === undefined) return steps
    const depth = first.groups.indexOf(group)
    const path = [...first.path.slice(0, 2 * (depth + 1)), 'drain']
    const slug = buildGroupSlug(group, first.groups.slice(0, depth))
    const targets = group.hosts.flatMap((host): DrainTarget | [] => {
      const changingSteps = listStepsThatChangeHost(inside, host)
      const [firstChange] = changingSteps
      if (!firstChange || (drain === true && !isPoolMember(topology, host))) return []
      const read = createReader(group, host)
      return {
        host,
        slug,
        drain,
        drainSeconds,
        topology,
        read,
        path,
        section: firstChange.section,
        changingSteps,
      }
    })
    const entry = (direction: 'out' | 'back', all: readonly Step[]): ExpandedEntry => ({
      spec: {
        name: `${group.name} ${direction}`,
        hosts: group.hosts,
        drain,
        ...(group.before !== undefined && { before: group.before }),
        ...(group.after !== undefined && { after: group.after }),
        actions: [],
      },
      path: [...path, direction],
      groups: first.groups.slice(0, depth + 1),
      name: `${group.name} ${direction}`,
      items: [],
      slug: `${slug}-${direction}`,
      steps: all,
    })
    const out = entry('out', targets.map(buildDrainStep))
    const back = entry('back', targets.map(buildUndrainStep))
    return steps.flatMap(item => [...(item === first ? [out] : []), item, ...(item === last ? [back] : [])])
  }, expanded)
}

function hasExactlyOneDrainMethod(drain: DrainSpec | boolean): boolean {
  if (typeof drain === 'boolean') return drain
  const { haproxy, out: drainCommand, back: undrainCommand } = drain
  return haproxy === undefined
    ? drainCommand !== undefined && undrainCommand !== undefined
    : drainCommand === undefined && undrainCommand === undefined
}

export function validateDrain({ spec, path, groups }: StepEntry, topology: Topology): readonly Finding[] {
  const { drain, name } = spec
  const isHaproxy =
    typeof drain === 'object' ? drain.haproxy : drain && topology.loadBalancer?.kind === 'haproxy'
  if (spec.drainSeconds !== undefined && !isHaproxy) {
    const message = "'drainSeconds' requires a 'drain' that uses HAProxy"
    return [createFinding('RB0903', [...path, 'drainSeconds'], message, "begin the group with a 'waitFor'")]
  }
  if (drain === undefined) return warnIfGroupLacksDrain({ spec, path, groups }, topology)
  if (drain === false) return []
  const reject = (message: string, help: string) => [
    createFinding('RB0903', [...path, 'drain'], message, help),
  ]
  if (drain === true && !spec.hosts.some(host => isPoolMember(topology, host)))
    return reject(
      `none of the hosts of '${name}' is behind a 'loadBalancer' of this playbook`,
      'for another load balancer, write { on: [HOST], haproxy: BACKEND }',
    )
  if (!hasExactlyOneDrainMethod(drain))
    return reject(
      "'drain' needs either 'haproxy', or both 'out' and 'back'",
      'haproxy: the backend that contains the hosts; out and back: commands that run on the load balancer',
    )
  if ([...groups, spec].some(({ continueAfterRescue }) => continueAfterRescue))
    return reject(
      "'drain' cannot be combined with 'continueAfterRescue': a host could get clients before its rescue has run",
      "put the group with 'rescue' inside the one with 'drain'",
    )
  if ([...groups, spec].every(({ forEach }) => forEach === undefined)) return []
  return reject(
    "'drain' cannot be combined with 'forEach': each host would be drained once for each item",
    "put the loop into a group inside the one with 'drain'",
  )
}

/** Reports a rolling group (`atOnce`) without `drain` whose hosts keep receiving traffic while they change. */
function warnIfGroupLacksDrain({ spec, path, groups }: StepEntry, topology: Topology): readonly Finding[] {
  const { name, atOnce: batchSize, hosts, steps = [] } = spec
  if (batchSize === undefined || groups.some(({ drain }) => drain !== undefined)) return []
  const changesNothing = steps.every(
    ({ actions }) =>
      actions.length > 0 && actions.every(({ kind }) => PASSIVE_STEP_KINDS.includes(`step.${kind}`)),
  )
  const balancedHosts = hosts.filter(host => isPoolMember(topology, host))
  if (changesNothing || balancedHosts.length === 0) return []
  const verb = balancedHosts.length === 1 ? 'stays' : 'stay'
  const message = `${balancedHosts.join(', ')} ${verb} in the load balancer while '${name}' changes something there`
  const help = "write 'drain: true', or 'drain: false' if that is intended"
  return [createFinding('RB0922', path, message, help)]
}

function listStepsThatChangeHost(entries: readonly ExpandedEntry[], host: HostName): readonly Step[] {
  return entries
    .filter(entry => findGroupOwningRescueOrAlways(entry)?.part !== 'rescue')
    .flatMap(({ steps }) => steps)
    .filter(step => step.host === host && !PASSIVE_STEP_KINDS.includes(step.kind))
}

function nameUndrainMarker({ topology, slug, host }: DrainTarget): MarkerName {
  return `${topology.name}/${slug}-back@${host}`
}

function buildDrainStep(target: DrainTarget): Step {
  const { host, changingSteps } = target
  const undrainMarker = nameUndrainMarker(target)
  const { out, isOut, mark } = buildDrainCommands(target)
  return {
    ...buildCommonFields(target, 'out', `Take ${host} out of ${describeBalancer(target)}`),
    goal: isOut,
    run: [
      buildOpToMarkHandlersPending('out', [undrainMarker]),
      ...out,
      ...(mark === undefined ? [] : [buildOpToMarkHandlersPending('out', [mark])]),
    ],
    leaves: [markerPresentCheck(host, undrainMarker)],
    // Drain the host only if the group has something to change. If we cannot know that in advance, always drain.
    ...(changingSteps.every(({ goal, loop }) => goal.length > 0 && !loop) && {
      onlyFor: changingSteps.flatMap(({ goal }) => goal),
    }),
    undo: { goal: [], run: [], withinSeconds: 0 },
  }
}

function buildUndrainStep(target: DrainTarget): Step {
  const { host } = target
  const undrainMarker = nameUndrainMarker(target)
  const { back, mark } = buildDrainCommands(target)
  const change = {
    goal: [markerAbsentCheck(host, undrainMarker)],
    run: [
      ...back,
      ...(mark === undefined ? [] : [buildOpToClearPendingHandler(host, mark)]),
      buildOpToClearPendingHandler(host, undrainMarker),
    ],
    withinSeconds: 10,
  }
  return {
    ...buildCommonFields(target, 'back', `Put ${host} back into ${describeBalancer(target)}`),
    ...change,
    undo: change,
  }
}

function describeBalancer({ drain, topology }: DrainTarget): string {
  if (drain === true) {
    const { loadBalancer: managed } = topology
    return `the load balancer on ${managed?.kind === 'external' ? managed.host : (managed?.hosts ?? []).join(', ')}`
  }
  const balancerHosts = drain.on.filter(host => topology.hosts[host] !== undefined).join(', ')
  return drain.haproxy === undefined
    ? `the load balancer on ${balancerHosts}`
    : `${drain.haproxy} on ${balancerHosts}`
}

function buildCommonFields(
  { host, slug, section }: DrainTarget,
  direction: 'out' | 'back',
  title: string,
): Omit<Step, 'goal' | 'run'> {
  return {
    id: `steps.drain@${host}:${slug}-${direction}`,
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

function buildDrainCommands(target: DrainTarget): DrainCommands {
  const { host, slug, drain, drainSeconds, topology, read, path } = target
  const mark = `${topology.name}/${slug}-out@${host}`
  const trackedByMarker = { isOut: [markerPresentCheck(host, mark)], mark }
  if (drain === true) {
    const ops = { out: drainHostOps(topology, host), back: enableHostOps(topology, host) }
    const isOut = hostDrainedChecks(topology, host)
    if (isOut.length === 0) return { ...ops, ...trackedByMarker }
    const members = listPoolsOfHost(topology, host).map(({ name }) => ({
      backend: name,
      server: host,
      address: host,
    }))
    const waits = isOut.flatMap(({ host: balancer }) =>
      members.map(member => buildSetServerStateOp(balancer, 'drain', member, drainSeconds)),
    )
    return { ...ops, out: [...ops.out, ...waits], isOut }
  }
  const { on, haproxy, out, back } = drain
  if (haproxy !== undefined) {
    const member = { backend: haproxy, server: host, address: findOwnAddress(topology, host) ?? host }
    return {
      out: on.map(balancer => buildSetServerStateOp(balancer, 'drain', member, drainSeconds)),
      back: [
        ...on.map(balancer => buildSetServerStateOp(balancer, 'ready', member)),
        { await: on.map(balancer => serverStateCheck(balancer, member, { up: true })), withinSeconds: 300 },
      ],
      isOut: on.map(balancer => serverStateCheck(balancer, member, { out: true })),
    }
  }
  const context: HostContext = { playbookName: topology.name, host, slug, read }
  const runOnBalancers = (line: CommandLine | undefined, key: string): readonly Op[] => {
    const exec: Command = buildCommand(line ?? {}, {}, context, [...path, key])
    return on.map(balancer => ({ exec, on: balancer, timeoutSeconds: USER_COMMAND_SECONDS }))
  }
  return { out: runOnBalancers(out, 'out'), back: runOnBalancers(back, 'back'), ...trackedByMarker }
}

/** Returns a host's address if it is unique in the host's network. A shared address cannot identify the host in a load balancer. */
function findOwnAddress({ hosts }: Topology, name: HostName): string | undefined {
  const { address, jump } = hosts[name] ?? {}
  const owners = Object.values(hosts).filter(host => host.address === address && host.jump === jump)
  return owners.length === 1 ? address : undefined
}
