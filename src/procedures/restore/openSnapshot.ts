import { scriptOp } from '../../os/scriptCall.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, FactRef, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { storedImagesQuery } from '../../products/backupSets/facts.ts'
import { MARK_IMAGES_PENDING, UNMARK_IMAGES_PENDING } from '../../products/backupSets/scripts.ts'
import { listImageSampleQueries, listImageSampleQueriesOfAllHosts } from '../../products/inventory/facts.ts'
import { bucketImagesQuery } from '../../products/storage/facts.ts'
import {
  buildRestoreSnapshotStep,
  buildSnapshotPendingCheck,
  findSnapshotRestore,
  imageRestoreDefaults,
  restoreFolderOf,
  type RestoreSource,
} from './steps.ts'

/**
 * The state of the storage onto which an image snapshot would be restored.
 * A snapshot replaces the registry's whole storage, so it is restored only if the storage is known to be empty.
 */

type SnapshotTarget =
  /** 'begun': an earlier restore of this snapshot was interrupted, so the images in the storage come from the snapshot. */
  | { readonly is: 'filled' | 'begun' }
  /**
   * We will find out at run time whether the storage is empty.
   * The checks read the storage directly ('storage'), or ask a running registry host ('member').
   */
  | { readonly is: 'storage' | 'member'; readonly isEmpty: Check; readonly isFilled: Check }

function findImagesInStorageQuery(topology: Topology): FactRef | undefined {
  return storedImagesQuery(topology) ?? bucketImagesQuery(topology)
}

function buildUnfinishedRestoreCheck({ registry }: Topology, source: RestoreSource): Check {
  return buildSnapshotPendingCheck(registry?.hosts[0] ?? '', source)
}

export function listEmptyStorageQueries(topology: Topology, source: RestoreSource): readonly FactRef[] {
  if (!topology.registry || source.set.images?.kind !== 'snapshot') return []
  const askStorage = findImagesInStorageQuery(topology)
  const askMembersForTags = listImageSampleQueriesOfAllHosts(topology)
  const queries = [...askMembersForTags, buildUnfinishedRestoreCheck(topology, source)]
  return askStorage ? [askStorage, ...queries] : queries
}

/**
 * Finds out whether the registry's storage has images, by reading it directly if possible, or else by asking a running registry.
 */
export function inspectSnapshotTarget(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): SnapshotTarget {
  if (checkHolds(buildUnfinishedRestoreCheck(topology, source), facts)) return { is: 'begun' }
  const storage = findImagesInStorageQuery(topology)
  const stored = storage && lookUpAnswer(storage, facts)
  if (storage && stored === null)
    return { is: 'storage', isEmpty: { ...storage, is: null }, isFilled: { ...storage, is: 'some' } }
  if (stored !== undefined) return { is: 'filled' }
  const [sample] = [...listImageSampleQueries(topology, facts), ...listImageSampleQueriesOfAllHosts(topology)]
  if (!sample || lookUpAnswer(sample, facts)?.isWhole === false) return { is: 'filled' }
  return {
    is: 'member',
    isEmpty: { ...sample, is: { tags: [], isWhole: true } },
    isFilled: { ...sample, is: { isWhole: false } },
  }
}

/**
 * Builds the two steps that restore an image snapshot. The first step checks that the storage is empty, since new hosts could not
 * see it during planning. The second step restores the snapshot only if the first has confirmed this with a marker file.
 */
export function buildSnapshotSteps(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
  needs: readonly StepId[],
): readonly Step[] {
  const target = inspectSnapshotTarget(topology, facts, source)
  const snapshot = findSnapshotRestore(topology)
  if (target.is === 'filled' || !snapshot) return []
  const isPending = buildUnfinishedRestoreCheck(topology, source)
  const { host } = isPending
  const folder = restoreFolderOf(source)
  const unmark = { ...scriptOp(UNMARK_IMAGES_PENDING, 'runbook-restore-unwanted', [folder], 60), on: host }
  const step = buildRestoreSnapshotStep(source, snapshot, needs)
  const goal = [{ ...isPending, is: null }]
  const restore: Step = { ...step, run: [...step.run, unmark], goal, withinSeconds: 10 }
  if (!('isEmpty' in target)) return [restore]
  const claim: Step = {
    ...imageRestoreDefaults,
    id: `restore.claim@${host}`,
    kind: 'restore.claim',
    title: `Check on ${host} that the restore will overwrite no images`,
    host,
    needs,
    requires: [target.isEmpty],
    onlyFor: [target.isFilled],
    run: [scriptOp(MARK_IMAGES_PENDING, 'runbook-restore-wanted', [folder], 60)],
    goal: [isPending],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 10 },
  }
  return [claim, { ...restore, needs: [claim.id] }]
}
