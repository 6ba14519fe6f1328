import { isAccepted } from '../../../compile/accept.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { checkHolds } from '../../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { Check } from '../../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../../playbook/topology.ts'
import { planNfsMount, toNfsUrl } from '../../../products/registry/mount.ts'
import { getDesiredStorageLocation, type MemberState } from '../../../products/registry/rollout.ts'
import {
  buildNewStorageHasAllImagesCheck,
  comparisonQuery,
  getNewStorage,
  readStorageChange,
  type StorageChange,
} from '../../../products/registry/storageChange.ts'
import { describeComparison } from '../../../products/storage/copy.ts'
import { buildHostSeesMarkerFilesCheck } from '../../../products/storage/facts.ts'
import { checkStorageMove } from '../storage/move.ts'
import { findPendingStorageMove, explainWhyRegistryCannotMoveImages, type Move } from './move.ts'
import { findLostStorage, reportLostStorage, hasLostOldStorage } from '../../../diagnosis/lostStorage.ts'
import { findNewestImageLossNote } from '../../../diagnosis/imageLoss.ts'

/**
 * Builds the checks that the new storage has all images, which must pass before the first registry host switches to it.
 * Returns no checks if the playbook accepts losing the images.
 */
export function buildImagesAreCopiedChecks(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): readonly Check[] {
  const { sources, hasSwitched } = readStoragesToCompare(topology, spec, facts, order)
  const target = getNewStorage(topology)
  const isImageLossAccepted = isAccepted(topology, 'RB1057')
  if (!target || isImageLossAccepted) return []
  return sources.map(({ host }) => buildNewStorageHasAllImagesCheck(target, host, hasSwitched))
}

/**
 * Returns the old storages that must be compared with the new storage, so that no images are left behind.
 * A lost storage is not compared, even if a host missed the switch and still uses it.
 * If that storage comes back, `runbook status` reports its images (RB0560).
 */
function readStoragesToCompare(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): StorageChange {
  const { sources, hasSwitched } = readStorageChange(spec, facts, order)
  if (!hasSwitched) return { sources, hasSwitched }
  const { formerStorage } = findNewestImageLossNote(topology, facts) ?? {}
  const hasMissedSwitch = ({ host, state, oldStorage = '' }: MemberState): boolean =>
    toNfsUrl(oldStorage) === formerStorage ||
    (state === 'out' && hasLostOldStorage(topology, spec, facts, host))
  return { sources: sources.filter(source => !hasMissedSwitch(source)), hasSwitched }
}

export function checkNoImagesAreLeftBehind(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): readonly Finding[] {
  const lostStorage = findLostStorage(topology, facts)
  if (lostStorage) return [reportLostStorage(topology, lostStorage)]
  const move = findPendingStorageMove(topology, spec, facts, order)
  if (move) return checkMove(move, facts)
  const { sources, hasSwitched } = readStoragesToCompare(topology, spec, facts, order)
  const target = getNewStorage(topology)
  return sources.flatMap(({ host, oldStorage = '' }) => {
    const answer = target && lookUpAnswer(comparisonQuery(target, host), facts)
    const isOldEmpty = answer?.unreadable === undefined && answer?.files === 0
    // An empty old storage does not prove that everything was copied, because it may just be unmounted.
    // So also require this host's marker file in the new storage.
    const isCopied =
      target !== undefined &&
      checkHolds(buildNewStorageHasAllImagesCheck(target, host, hasSwitched), facts) &&
      (!isOldEmpty || checkHolds(buildHostSeesMarkerFilesCheck(topology, target, host, [host]), facts))
    if (isCopied) return []
    const newStorage = planNfsMount(topology, host)?.source ?? getDesiredStorageLocation(topology, spec)
    const observed = isOldEmpty ? 'the old storage has no files to compare' : describeComparison(answer)
    const message = `${host} serves images from ${oldStorage}, and the playbook names ${newStorage}: ${observed}`
    const obstacle = explainWhyRegistryCannotMoveImages(topology, spec, facts, order)
    const advice =
      obstacle === undefined
        ? "write 'moveImages: true' under 'registry', and apply copies the images"
        : `'registry.moveImages' cannot copy the images: ${obstacle}. You can also copy all files yourself while no client pushes`
    const help = `${advice}. Or put the previous 'storage' setting back. To switch without the images, accept RB1057 ('runbook explain accept' shows how)`
    return [createFinding('RB1057', ['storage'], message, help, host)]
  })
}

function checkMove({ host, target }: Move, facts: Facts): readonly Finding[] {
  const comparison = lookUpAnswer(comparisonQuery(target, host), facts)
  const refusals = checkStorageMove('RB1057', host, target, comparison)
  if (refusals.length > 0) return refusals
  const extraTagCount = comparison?.unreadable === undefined ? (comparison?.extra ?? 0) : 0
  const messages = [
    'the images are moved: pushes are refused from the final copy until the switch; no completed push is lost',
  ]
  if (extraTagCount > 0)
    messages.push(
      `the new storage has tags that are not in the old storage (${extraTagCount}): clients will see them after the switch`,
    )
  return messages.map(message => createFinding('RB1058', ['storage'], message))
}
