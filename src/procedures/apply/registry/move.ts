import type { Context } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../../playbook/topology.ts'
import { listServersInBalancers } from '../../../products/balancer/facts.ts'
import { registryMemberQuery } from '../../../products/registry/facts.ts'
import { balancerOpsFor, type MemberState } from '../../../products/registry/rollout.ts'
import { registryScriptOp } from '../../../products/registry/scripts.ts'
import {
  buildCopiedCheck,
  buildStorageCommand,
  getNewStorage,
  readStorageChange,
} from '../../../products/registry/storageChange.ts'
import { copyStorageScript, setModeScript } from '../../../products/registry/storageScripts.ts'
import type { DirectStorage } from '../../../products/storage/target.ts'
import { buildModeCheck, buildModeRestart, NO_UNDO, refusePushesStep } from './collect.ts'
import { RESTART_SECONDS } from './member.ts'

const section = 'Moving the images'
const GROUP = 'moving the images'
const LIMIT_SECONDS = 48 * 3600

/** A move of the images to `target`, which the member `host` carries out. */
export interface Move {
  readonly host: HostName
  readonly target: DirectStorage
}

/** Returns why a plan cannot bring the images to the playbook's storage, or undefined if it can. */
export function findMoveObstacle(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): string | undefined {
  const { sources, hasSwitched } = readStorageChange(spec, facts, order)
  const [target, old] = [getNewStorage(topology), sources[0]?.oldStorage ?? '']
  if (!target || old.startsWith('container '))
    return 'members can only read folders, exports, and S3 buckets with access keys'
  if (target.kind === 's3' && old.startsWith('bucket ')) return 'both storages are buckets'
  if (hasSwitched) return 'a member runs on the new storage already, and a copy could undo pushes to it'
  const unready = order.filter(({ host, oldStorage }) => {
    const member = lookUpAnswer(registryMemberQuery(spec, host), facts)
    return oldStorage !== old || !member?.serves || !member.loaded
  })
  const unlisted = listServersInBalancers(topology, facts, 'registry').filter(
    host => !spec.hosts.includes(host),
  )
  const names = [...unready.map(({ host }) => host), ...unlisted].join(', ')
  if (names === '') return undefined
  return `pushes to ${names} cannot be held. Apply the playbook with the previous 'storage' first, then change the storage alone`
}

/** Returns the move that the playbook asks for, if one is due and possible. */
export function findMove(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): Move | undefined {
  const [source] = spec.moveImages ? readStorageChange(spec, facts, order).sources : []
  const target = getNewStorage(topology)
  if (!source || !target || findMoveObstacle(topology, spec, facts, order) !== undefined) return undefined
  return { host: source.host, target }
}

/** Drops `registry.moveImages`, for a restore or recovery: only `apply` moves images. */
export function withoutMove(topology: Topology): Topology {
  if (!topology.registry?.moveImages) return topology
  const { moveImages: _, ...registry } = topology.registry
  return { ...topology, registry }
}

/**
 * Plans all that comes before the switch: copy the layers while clients push, hold pushes, copy the rest, compare.
 * If that is cut short, the members take pushes into the old storage again, and a resume holds them anew.
 */
export function planMove(
  context: Context,
  spec: RegistrySpec,
  order: readonly MemberState[],
  move: Move,
  needs: readonly StepId[],
): readonly Step[] {
  // Members keep their settings meanwhile, so the balancers must not tell them apart as they do in the switch.
  const balancersOf = (host: HostName) => balancerOpsFor(context.topology, spec, context.facts, [], host)
  const restart = (host: HostName, isReadOnly: boolean): Change => {
    const run = [registryScriptOp(setModeScript, 'set-mode', [String(isReadOnly)])]
    const change = buildModeRestart(spec, host, isReadOnly, balancersOf(host), { run, goal: [] })
    return { ...change, goal: [...change.goal, ...balancersOf(host).inService] }
  }
  const holds = order.map(({ host }) =>
    refusePushesStep(context, spec, host, [], mode => restart(host, mode)),
  )
  const lastCopy = buildLastCopyStep(spec, move)
  const rescues = order.map(({ host }, i): Step => ({
    ...stepDefaults,
    ...restart(host, false),
    // A cleanup runs steps of one name at the same time, which would restart all members at once.
    id: `registry.reopen-${i + 1}@${host}`,
    kind: 'registry.reopen',
    title: `Have ${host} take pushes into the old storage again`,
    section,
    host,
    needs: [lastCopy.id],
    cleanup: { group: GROUP, part: 'rescue' },
    takes: { p50Seconds: RESTART_SECONDS, p90Seconds: 70 },
  }))
  const firstCopy = { ...buildCopyStep(spec, move, 'layers'), needs }
  // The holds take turns by a lane, not by an order: a resume must begin with the one whose outcome is unknown.
  const held = [
    ...holds.map(step => ({ ...step, needs: [firstCopy.id], lane: GROUP })),
    { ...lastCopy, needs: holds.map(({ id }) => id) },
  ]
  return [firstCopy, ...held.map(step => ({ ...step, section, within: [GROUP] })), ...rescues]
}

/** Builds the checks that must still pass when `first` switches, however long ago the last copy was. */
export function buildMovedChecks(
  spec: RegistrySpec,
  { host, target }: Move,
  first: HostName,
): readonly Check[] {
  const others = spec.hosts.filter(member => member !== first)
  return [...others.map(member => buildModeCheck(spec, member, true)), buildCopiedCheck(target, host, false)]
}

function buildCopyStep({ uid }: RegistrySpec, { host, target }: Move, extent: 'layers' | 'all'): Step {
  const exec = buildStorageCommand(copyStorageScript, 'copy', target, [String(uid), extent])
  return {
    ...stepDefaults,
    id: `registry.move-${extent}@${host}`,
    kind: 'registry.move',
    title: 'Copy the layers to the new storage while clients push',
    section,
    host,
    needs: [],
    run: [{ exec, timeoutSeconds: LIMIT_SECONDS }],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
    undo: NO_UNDO,
  }
}

function buildLastCopyStep(spec: RegistrySpec, move: Move): Step {
  const step = buildCopyStep(spec, move, 'all')
  return {
    ...step,
    title: 'Copy the rest, and compare the two storages',
    requires: spec.hosts.map(member => buildModeCheck(spec, member, true)),
    run: [...step.run, { await: [buildCopiedCheck(move.target, move.host, false)], withinSeconds: 10 }],
    // A copy that a resume finds finished may be older than the last push.
    retries: 1,
    takes: { p50Seconds: 20, p90Seconds: 600 },
  }
}
