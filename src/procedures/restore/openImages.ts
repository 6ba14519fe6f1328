import { mayRestore } from '../../diagnosis/backupOwner.ts'
import { isAccepted } from '../../compile/accept.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Context, type StepPlanner, type Product, withPlanner } from '../../compile/product.ts'
import {
  describeSignOfRegistryWipe,
  findRecordedImageLoss,
  listImageLossQueries,
} from '../../diagnosis/imageLoss.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef, Op, Step, StepId, Check } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { storedImagesFact, storedImagesQuery } from '../../products/backupSets/facts.ts'
import { RESTORE_OPEN_IMAGES } from '../../products/backupSets/openScripts.ts'
import { nameStorage, isOfSwarm } from '../../products/backupSets/backupSet.ts'
import { listRegistryAccesses } from '../../products/inventory/facts.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { findOutdatedNfsExport, planNfsMount } from '../../products/registry/mount.ts'
import { folderScript, registryScriptOp, unmountScript } from '../../products/registry/scripts.ts'
import { imagesLeftInNfsExportQuery } from '../../products/storage/facts.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { buildSnapshotSteps, inspectSnapshotTarget, listEmptyStorageQueries } from './openSnapshot.ts'
import { checkSnapshotCommand, reportSkippedSnapshot } from './snapshotFindings.ts'
import { buildFetchImagesOps } from './download.ts'
import {
  type RestoreSource,
  restoreFolderOf,
  buildRequireDiskSpaceOp,
  imageRestoreDefaults,
} from './steps.ts'
import {
  areOldMembersDown,
  withoutStorageGuard,
  isAboutDeadMembers,
} from '../../products/registry/newMembers.ts'
import { findReachable, indexDirectDependents } from '../customSteps/place.ts'

export function listImageRestoreQueries(topology: Topology, source: RestoreSource): readonly FactRef[] {
  const imagesQuery = storedImagesQuery(topology, source.set.set)
  const hasRestorableImages = (source.set.images?.kind ?? 'elsewhere') !== 'elsewhere'
  return [
    ...(imagesQuery && hasRestorableImages ? [imagesQuery] : []),
    ...listEmptyStorageQueries(topology, source),
    ...listFormerStorageIsEmptyChecks(topology, source),
    ...listImageLossQueries(topology, new Map()),
  ]
}

/**
 * Timeout for test-mounting the NFS export that was backed up. It is short, because a dead server delays every query by this
 * much. If we wrongly give up on a slow server, `runbook status` reports that later (RB0560).
 */
const MOUNT_SECONDS = 3

/**
 * Lists the checks that the old NFS export has no images left.
 * Such images may be newer than the backup, so restoring into a different storage would lose them.
 */
export function listFormerStorageIsEmptyChecks(
  topology: Topology,
  { set: { registry } }: RestoreSource,
): readonly Check[] {
  const isImageLossAccepted = isAccepted(topology, 'RB1057')
  const hasMovedSinceBackup = registry && registry.storage !== nameStorage(topology.storage)
  if (!hasMovedSinceBackup || isImageLossAccepted) return []
  const query = imagesLeftInNfsExportQuery(topology, registry.storage, MOUNT_SECONDS)
  return query ? [{ ...query, is: { hasImages: false } }] : []
}

/** Reports anything that keeps a backup's images from being restored into the open-source registry. */
export function checkRegistryRestore(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): readonly Finding[] {
  const { images, cluster, set: backupName, registry } = source.set
  const isRegistryOnly = !isOfSwarm(source.set)
  if (source.set.addresses) return []
  if (isRegistryOnly && (!topology.registry || getClusterSpec(topology))) {
    const message = `backup ${backupName} contains only an open-source registry, but the playbook declares ${topology.registry ? 'a swarm too' : 'none'}`
    const help = "restore with the playbook from the backup's papers.tar"
    return [createFinding('RB0531', ['registry'], message, help)]
  }
  if (!registry || !topology.registry) return []
  const imagesQuery = storedImagesQuery(topology, backupName)
  if (isRegistryOnly && !mayRestore(topology, source.set)) {
    const message = `backup ${backupName} belongs to the cluster ${cluster}, but the playbook is for ${topology.name}`
    return [createFinding('RB0531', ['name'], message, 'use the playbook of the cluster that was backed up')]
  }
  if (images?.kind === 'copy' && imagesQuery === undefined) {
    const message = `the images of backup ${backupName} are files, and the playbook keeps images in ${topology.storage.kind}`
    const help = 'restore onto a folder or an NFS export, then move the images with `runbook migrate`'
    return [createFinding('RB0531', ['storage'], message, help)]
  }
  const snapshotTarget =
    images?.kind === 'snapshot' ? inspectSnapshotTarget(topology, facts, source).is : undefined
  // Never restore a snapshot over existing images. If a registry host serves those images, the snapshot is just skipped.
  // If none does, the restore is refused.
  if (isRegistryOnly && snapshotTarget === 'filled' && listRegistryAccesses(topology, facts).length === 0) {
    const message = `the storage already contains images (seen from ${topology.registry.hosts[0] ?? ''})`
    const help =
      'if no images are missing, just run `runbook apply FILE`. If clients pushed these images after a loss, `runbook explain RB0536` shows how to keep both the old and the new images'
    return [createFinding('RB0536', ['storage'], message, help)]
  }
  if (snapshotTarget === 'filled') return [reportSkippedSnapshot(topology, backupName, 'registry')]
  return [...checkSnapshotCommand(topology, source.set), ...checkFormerStorage(topology, facts, source)]
}

export function checkFormerStorage(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): readonly Finding[] {
  const { set: backupName, registry } = source.set
  if (!registry || registry.storage === nameStorage(topology.storage)) return []
  const message = `backup ${backupName} was made of ${registry.storage}, but the playbook names ${nameStorage(topology.storage)}`
  const hasSurvived = listFormerStorageIsEmptyChecks(topology, source).some(check =>
    checkHolds({ ...check, is: { hasImages: true } }, facts),
  )
  const help = `${hasSurvived ? `${registry.storage} still exists, and` : `if ${registry.storage} still exists, it`} may have newer images: name it in the playbook instead of restoring`
  return [createFinding(hasSurvived ? 'RB1057' : 'RB0552', ['storage'], message, help)]
}

/**
 * Lets new registry hosts start on the restored images once all old hosts are down.
 * The load balancers still list the dead hosts, so the usual check that all hosts share one storage would fail.
 */
export function withoutGuardOfDeadMembers(product: Product, { set }: RestoreSource): Product {
  if (set.images?.kind !== 'copy') return product
  return {
    ...withPlanner(product, context => {
      const { topology, facts } = context
      const unguarded = areOldMembersDown(topology, facts) ? withoutStorageGuard(topology) : topology
      return product.planners.converge({ ...context, topology: unguarded })
    }),
    findings: (topology, facts) =>
      product.findings(topology, facts).filter(finding => !isAboutDeadMembers(finding, topology, facts)),
  }
}

/**
 * Restores the images before any registry host starts. Some storages can be inspected only through a running registry.
 * To restore a snapshot into such a storage, the hosts start first.
 */
export function withImageRestoreStep(source: RestoreSource, planSteps: StepPlanner): StepPlanner {
  return context => {
    const steps = planSteps(context)
    const { images } = source.set
    const needsMember =
      images?.kind === 'snapshot' &&
      inspectSnapshotTarget(context.topology, context.facts, source).is === 'member'
    const isRegistryStart = ({ kind }: Step): boolean => kind === 'registry.member' && !needsMember
    const startIds = steps.filter(isRegistryStart).map(({ id }) => id)
    const laterIds = new Set([...startIds, ...findReachable(startIds, indexDirectDependents(steps))])
    const earlierSteps = steps.filter(({ id }) => !laterIds.has(id))
    const needs = earlierSteps.length > 0 ? earlierSteps.map(({ id }) => id) : context.after
    const restoreSteps =
      images?.kind === 'snapshot'
        ? buildSnapshotSteps(context.topology, context.facts, source, needs)
        : [buildImageRestoreStep(context, source, needs) ?? []].flat()
    // Check again at run time that the old NFS export has no images. New hosts could not read it during planning.
    // Do so before the new export is mounted, because going back after that would take a storage migration.
    const isGone = listFormerStorageIsEmptyChecks(context.topology, source)
    const guard = (step: Step): Step => ({ ...step, requires: [...step.requires, ...isGone] })
    const preparations = earlierSteps.map(step => (step.kind === 'registry.mount' ? guard(step) : step))
    const last = restoreSteps.at(-1)
    if (!last) return steps
    const afterRestore = (step: Step): Step => ({ ...step, needs: [...step.needs, last.id] })
    const laterSteps = steps.filter(({ id }) => laterIds.has(id))
    return [...preparations, ...restoreSteps.map(guard), ...laterSteps.map(afterRestore)]
  }
}

export const buildUnpackImagesOp = (args: readonly string[]): Op =>
  scriptOp(RESTORE_OPEN_IMAGES, 'runbook-restore-open-images', args, ARCHIVE_TIMEOUT_SECONDS)

function buildImageRestoreStep(
  { topology, facts }: Context,
  source: RestoreSource,
  needs: readonly StepId[],
): Step | undefined {
  const { images } = source.set
  const { registry } = topology
  const imageFolder = getStorageFolder(topology.storage)
  const imagesQuery = storedImagesQuery(topology, source.set.set)
  if (images?.kind !== 'copy' || imageFolder === undefined || !imagesQuery || !registry) return undefined
  const stored = lookUpAnswer(imagesQuery, facts)
  const isLossKnown =
    (findRecordedImageLoss(topology, facts) ?? describeSignOfRegistryWipe(topology, facts)) !== undefined
  // Decide whether to add the backup's images to a storage that is not empty. That is unnecessary if the registry has survived
  // the loss of the swarm. It is also unnecessary if an earlier restore of this backup is still intact.
  const isTopUp =
    stored === 'some' ? isLossKnown || !isOfSwarm(source.set) : stored === 'restored' && isLossKnown
  if (stored === 'some' && !isTopUp) return undefined
  const { host } = imagesQuery
  // If all registry hosts are new, none has mounted the shared storage yet, so runbook cannot tell whether it still has images.
  const mayHaveSurvived =
    topology.storage.kind !== 'local' &&
    registry.hosts.every(member => lookUpAnswer(registryMemberQuery(registry, member), facts) === null)
  const progressQuery = mayHaveSurvived
    ? factQuery(storedImagesFact, host, { at: imageFolder, set: source.set.set, keepsImages: true })
    : imagesQuery
  const folder = restoreFolderOf(source)
  const uid = String(registry.uid)
  const { source: wantedExport = '', change: mount } = planNfsMount(topology, host) ?? {}
  const outdatedExport = findOutdatedNfsExport(topology, facts, host)
  // If the right export is mounted with the wrong options, do not remount it here.
  // The step that configures the registry host does that, and it takes the host out of the load balancer first.
  const lacksOnlyOptions = outdatedExport === wantedExport
  const remount = outdatedExport === undefined || lacksOnlyOptions ? undefined : mount
  const isMounted = (mount?.goal ?? []).map(check =>
    lacksOnlyOptions ? { ...check, is: { now: { source: wantedExport } } } : check,
  )
  return {
    ...imageRestoreDefaults,
    needs,
    id: `restore.images@${host}`,
    kind: 'restore.images',
    title: isTopUp
      ? `Add the missing tags from backup ${source.set.set}`
      : `Put the images of backup ${source.set.set} into the ${mayHaveSurvived ? 'storage, unless it still has images' : 'empty storage'}`,
    ...(isTopUp && {
      notes: ['overwrites no tag, but restores tags that were deleted since the backup'],
    }),
    host,
    // Require that the playbook's NFS export is mounted, or the images would land on the local disk or in a former export.
    requires: remount ? [] : isMounted,
    run: [
      buildRequireDiskSpaceOp(folder, source.imagesMb),
      ...(remount
        ? [registryScriptOp(unmountScript, 'unmount', [], { timeoutSeconds: 150 }), ...remount.run]
        : []),
      scriptOp(folderScript, 'runbook-registry-folder', [imageFolder, uid], 60),
      ...buildFetchImagesOps(source, ['', imageFolder, uid, `.runbook-restore-${source.set.set}.begun`]),
      buildUnpackImagesOp([folder, imageFolder, uid]),
    ],
    // An earlier restore leaves a marker file that normally makes this step count as done.
    // Ignore the marker if tags were lost since.
    goal:
      stored === 'restored' && isTopUp
        ? []
        : [...isMounted, { ...(isTopUp ? imagesQuery : progressQuery), is: 'restored' }],
    withinSeconds: 10,
  }
}
