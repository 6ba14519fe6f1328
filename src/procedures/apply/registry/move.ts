import type { Context } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../../playbook/topology.ts'
import { listServersInBalancers } from '../../../products/balancer/facts.ts'
import { registryMemberQuery } from '../../../products/registry/facts.ts'
import { planBalancerOpsForMemberRestart, type MemberState } from '../../../products/registry/rollout.ts'
import { registryScriptOp } from '../../../products/registry/scripts.ts'
import {
  buildNewStorageHasAllImagesCheck,
  getCopySource,
  getNewStorage,
  readStorageChange,
} from '../../../products/registry/storageChange.ts'
import { setModeScript } from '../../../products/registry/storageScripts.ts'
import { explainWhyStorageCannotBeCopied } from '../../../products/storage/copy.ts'
import type { DirectStorage } from '../../../products/storage/target.ts'
import { MOVE_GROUP, planStorageMove } from '../storage/move.ts'
import { buildReadOnlyModeCheck, buildModeRestart, refusePushesStep } from './collect.ts'
import { RESTART_SECONDS } from './member.ts'

/** Says which registry host copies the images to a new storage (`target`). */
export interface Move {
  readonly host: HostName
  readonly target: DirectStorage
}

export function explainWhyRegistryCannotMoveImages(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): string | undefined {
  const { sources, hasSwitched } = readStorageChange(spec, facts, order)
  const old = sources[0]?.oldStorage ?? ''
  const folderOrBucket = old.startsWith('bucket ') ? 'bucket' : 'folder'
  const oldKind = old.startsWith('container ') ? 'other' : folderOrBucket
  const obstacle = explainWhyStorageCannotBeCopied(oldKind, getNewStorage(topology))
  if (obstacle !== undefined) return obstacle
  if (hasSwitched)
    return 'a registry host already uses the new storage, so a copy could overwrite newer pushes'
  const unready = order.filter(({ host, oldStorage }) => {
    const member = lookUpAnswer(registryMemberQuery(spec, host), facts)
    return oldStorage !== old || !member?.serves || !member.loaded
  })
  const unlisted = listServersInBalancers(topology, facts, 'registry').filter(
    host => !spec.hosts.includes(host),
  )
  const names = [...unready.map(({ host }) => host), ...unlisted].join(', ')
  if (names === '') return undefined
  return `pushes to ${names} cannot be paused. Apply the playbook with the previous 'storage' first, then change the storage alone`
}

/**
 * Returns which host must copy the images to which new storage.
 * Returns undefined unless the playbook sets `moveImages`, the storage has changed, and the copy is possible.
 */
export function findPendingStorageMove(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): Move | undefined {
  const [source] = spec.moveImages ? readStorageChange(spec, facts, order).sources : []
  const target = getNewStorage(topology)
  if (!source || !target || explainWhyRegistryCannotMoveImages(topology, spec, facts, order) !== undefined)
    return undefined
  return { host: source.host, target }
}

/**
 * Plans the steps that copy the images before the registry switches to a new storage.
 * To pause pushes for the final copy, each host restarts in read-only mode.
 */
export function planImageMove(
  context: Context,
  spec: RegistrySpec,
  order: readonly MemberState[],
  move: Move,
  needs: readonly StepId[],
): readonly Step[] {
  // These restarts leave every host on the old storage. So the load balancers need not keep old and new hosts apart yet.
  const balancersOf = (host: HostName) =>
    planBalancerOpsForMemberRestart(context.topology, spec, context.facts, [], host)
  const restart = (host: HostName, isReadOnly: boolean): Change => {
    const run = [registryScriptOp(setModeScript, 'set-mode', [String(isReadOnly)])]
    const change = buildModeRestart(spec, host, isReadOnly, balancersOf(host), { run, goal: [] })
    return { ...change, goal: [...change.goal, ...balancersOf(host).inService] }
  }
  return planStorageMove(
    {
      ...move,
      source: getCopySource(spec),
      nothingMissingCheck: buildNewStorageHasAllImagesCheck(move.target, move.host, false),
      // Run these steps one at a time, but in no fixed order. A resumed run must be free to begin with the interrupted step.
      pausePushSteps: order.map(({ host }) => ({
        ...refusePushesStep(context, spec, host, isReadOnly => restart(host, isReadOnly)),
        lane: MOVE_GROUP,
      })),
      pushesPausedChecks: spec.hosts.map(member => buildReadOnlyModeCheck(spec, member, true)),
      resumePushSteps: order.map(({ host }, i) => ({
        ...stepDefaults,
        ...restart(host, false),
        // These steps run as cleanup after a failure, and cleanup steps with the same name run in parallel.
        // Number the names, so that the hosts do not all restart at once.
        id: `registry.reopen-${i + 1}@${host}`,
        kind: 'registry.reopen',
        title: `Allow pushes to the old storage again on ${host}`,
        host,
        takes: { p50Seconds: RESTART_SECONDS, p90Seconds: 70 },
      })),
    },
    needs,
  )
}

/**
 * Builds the checks that the old storage is still read-only and that the new storage has all images.
 * They run just before the first host switches to the new storage, because the copy may have finished long before.
 */
export function buildCopyIsStillCurrentChecks(
  spec: RegistrySpec,
  { host: copyingHost, target: newStorage }: Move,
  firstHostOnNewStorage: HostName,
): readonly Check[] {
  const hostsOnOldStorage = spec.hosts.filter(host => host !== firstHostOnNewStorage)
  const oldStorageGetsNoPushes = hostsOnOldStorage.map(host => buildReadOnlyModeCheck(spec, host, true))
  const mayNewStorageHaveNewerTags = false
  return [
    ...oldStorageGetsNoPushes,
    buildNewStorageHasAllImagesCheck(newStorage, copyingHost, mayNewStorageHaveNewerTags),
  ]
}
