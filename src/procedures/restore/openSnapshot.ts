import { scriptOp } from '../../os/scriptCall.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, FactRef, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { storedImagesQuery } from '../../products/backupSets/facts.ts'
import { MARK_IMAGES_PENDING, UNMARK_IMAGES_PENDING } from '../../products/backupSets/scripts.ts'
import { listSampleQueries, listSampleQueriesOfAllHosts } from '../../products/inventory/facts.ts'
import { bucketImagesQuery } from '../../products/storage/facts.ts'
import {
  buildRestoreSnapshotStep,
  buildSnapshotPendingCheck,
  findSnapshotRestore,
  imageRestoreDefaults,
  restoreFolderOf,
  type RestoreSource,
} from './steps.ts'

/** A snapshot replaces the whole storage of the open registry. So it is restored only where that storage is seen to be empty. */

type SnapshotTarget =
  /** 'begun': an earlier restore of this snapshot broke off, so the images in the storage are its own. */
  | { readonly is: 'filled' | 'begun' }
  /** The storage may be empty. The checks tell when the plan runs: by the storage itself, or by a member that serves by then. */
  | { readonly is: 'storage' | 'member'; readonly isEmpty: Check; readonly isFilled: Check }

function queryStorage(topology: Topology): FactRef | undefined {
  return storedImagesQuery(topology) ?? bucketImagesQuery(topology)
}

function buildPendingCheck({ registry }: Topology, source: RestoreSource): Check {
  return buildSnapshotPendingCheck(registry?.hosts[0] ?? '', source)
}

export function listSnapshotTargetQueries(topology: Topology, source: RestoreSource): readonly FactRef[] {
  if (!topology.registry || source.set.images?.kind !== 'snapshot') return []
  return [
    ...[queryStorage(topology) ?? []].flat(),
    ...listSampleQueriesOfAllHosts(topology),
    buildPendingCheck(topology, source),
  ]
}

/** Looks into the storage itself, or else asks a member that serves. */
export function inspectSnapshotTarget(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): SnapshotTarget {
  if (checkHolds(buildPendingCheck(topology, source), facts)) return { is: 'begun' }
  const storage = queryStorage(topology)
  const stored = storage && lookUpAnswer(storage, facts)
  if (storage && stored === null)
    return { is: 'storage', isEmpty: { ...storage, is: null }, isFilled: { ...storage, is: 'some' } }
  if (stored !== undefined) return { is: 'filled' }
  const [sample] = [...listSampleQueries(topology, facts), ...listSampleQueriesOfAllHosts(topology)]
  if (!sample || lookUpAnswer(sample, facts)?.isWhole === false) return { is: 'filled' }
  return {
    is: 'member',
    isEmpty: { ...sample, is: { tags: [], isWhole: true } },
    isFilled: { ...sample, is: { isWhole: false } },
  }
}

/**
 * Builds the steps that restore a snapshot. The first looks again, because new hosts see the storage only once the plan has
 * mounted it, and notes that the snapshot is due. The second runs only if that note exists.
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
  const isPending = buildPendingCheck(topology, source)
  const { host } = isPending
  const folder = restoreFolderOf(source)
  const claim: readonly Step[] =
    'isEmpty' in target
      ? [
          {
            ...imageRestoreDefaults,
            id: `restore.claim@${host}`,
            kind: 'restore.claim',
            title: `Check on ${host} that the storage has no images, which the snapshot would replace`,
            host,
            needs,
            requires: [target.isEmpty],
            onlyFor: [target.isFilled],
            run: [scriptOp(MARK_IMAGES_PENDING, 'runbook-restore-wanted', [folder], 60)],
            goal: [isPending],
            withinSeconds: 10,
            takes: { p50Seconds: 1, p90Seconds: 10 },
          },
        ]
      : []
  const restore = buildRestoreSnapshotStep(source, snapshot, claim[0] ? [claim[0].id] : needs)
  const unmark = { ...scriptOp(UNMARK_IMAGES_PENDING, 'runbook-restore-unwanted', [folder], 60), on: host }
  return [
    ...claim,
    { ...restore, run: [...restore.run, unmark], goal: [{ ...isPending, is: null }], withinSeconds: 10 },
  ]
}
