import { stepDefaults, NO_UNDO } from '../../../os/steps.ts'
import { formatJsonValue } from '../../../os/text.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, Command, Step, StepId, Op, Value } from '../../../plan/step.ts'
import type { ReplicaSpec, StorageSpec, UcpSpec } from '../../../playbook/topology.ts'
import { curlLoginConfig } from '../../../products/curlLogin.ts'
import { buildNfsMigrationFlags, buildReconfigureCommand } from '../../../products/dtr/commands.ts'
import {
  compareAllFilesCommand,
  queryStorageCopyComparison,
  canCompareOldAndNewStorage,
} from '../../../products/dtr/copyComparison.ts'
import { imageIntegrityQuery } from '../../../products/dtr/images.ts'
import { buildMountOptionsCheck } from '../../../products/dtr/mount.ts'
import {
  buildAwaitPushRefusalCommand,
  getDtrStorageToCopyImagesFrom,
  queryMovedImages,
} from '../../../products/dtr/move.ts'
import { dtrSettingsQuery } from '../../../products/dtr/queries.ts'
import { switchStorageScript } from '../../../products/dtr/scripts.ts'
import type { StorageSettings } from '../../../products/dtr/settings.ts'
import { buildStorageLocationSettings, describeStorage } from '../../../products/dtr/storageLocation.ts'
import { parseNfsUrl } from '../../../products/storage/target.ts'
import { planStorageMove } from '../storage/move.ts'
import { canMigrateStorage } from './changes.ts'
import type { DtrContext } from './context.ts'
import { storageSectionJson } from './objectStorage.ts'
import { DTR_SECTION } from './preconditions.ts'
import { buildReadOnlyModeStep, buildSetReadOnlyCommand } from './readOnly.ts'
import {
  buildWaitForHealthyReplicasOp,
  buildOpsBeforeReconfigure,
  reconfigureStepDefaults,
  buildRollingReconfigureOps,
} from './reconfigure.ts'

/** Timeout for comparing every file of DTR's old and new storage. A large registry has a million files. */
const COMPARE_TIMEOUT_SECONDS = 4 * 3600

/** Plans the switch to the new storage, and before it the move of the images if the playbook asks for one. */
export function planStorageSwitch(context: DtrContext, needs: readonly StepId[]): readonly Step[] {
  const { contactReplica, changes, facts, dtr } = context
  const target = changes.movesImagesTo
  if (!target) return [buildMigrateStorageStep(context, needs)]
  const query = queryMovedImages(context, contactReplica, target)
  const copied = { ...query, is: { missing: 0, moved: 0 } }
  const close: Step = {
    ...buildReadOnlyModeStep(context, contactReplica, true, []),
    title: 'Make DTR refuse pushes',
    section: DTR_SECTION,
    risk: 'interrupts',
    takes: { p50Seconds: 2, p90Seconds: 30 },
  }
  const reopen = {
    ...buildReadOnlyModeStep(context, contactReplica, false, []),
    title: "Allow pushes to DTR's old storage again",
    takes: close.takes,
  }
  const wasReadOnly = lookUpAnswer(dtrSettingsQuery(context, contactReplica), facts)?.readOnly === true
  const awaitRefusals = dtr.replicas.map(replica => buildAwaitPushRefusalStep(context, replica, close.id))
  const steps = planStorageMove(
    {
      host: contactReplica.host,
      source: getDtrStorageToCopyImagesFrom(query.args),
      target,
      nothingMissingCheck: copied,
      pausePushSteps: [close, ...awaitRefusals],
      pushesPausedChecks: close.goal,
      resumePushSteps: wasReadOnly ? [] : [reopen],
    },
    needs,
  )
  const work = steps.filter(({ cleanup }) => !cleanup).map(({ id }) => id)
  return [...steps, buildMigrateStorageStep(context, work.slice(-1), [...close.goal, copied])]
}

function buildAwaitPushRefusalStep(context: DtrContext, replica: ReplicaSpec, closeId: StepId): Step {
  return {
    ...stepDefaults,
    id: `dtr.refusing@${replica.host}`,
    kind: 'dtr.refusing',
    title: 'Wait until the replica refuses a push',
    section: DTR_SECTION,
    host: replica.host,
    needs: [closeId],
    run: [{ exec: buildAwaitPushRefusalCommand(context, replica), timeoutSeconds: 240 }],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 3, p90Seconds: 60 },
    undo: NO_UNDO,
  }
}

/**
 * Switches DTR to the new storage without losing tags, verifies sample images, and allows pushes again.
 * @param moved set if this plan has copied the images: checks that the copy is still complete, since it may be old by now
 */
function buildMigrateStorageStep(
  context: DtrContext,
  needs: readonly StepId[],
  moved?: readonly Check[],
): Step {
  const { contactReplica, topology, facts, ucp } = context
  const { storage: target } = topology
  const settings = lookUpAnswer(dtrSettingsQuery(context, contactReplica), facts)
  const query = moved ? undefined : queryStorageCopyComparison(target, contactReplica)
  const copyQuery =
    query && canCompareOldAndNewStorage(settings?.storage, lookUpAnswer(query, facts)) ? query : undefined
  const compareAll = copyQuery && compareAllFilesCommand(target, contactReplica)
  const isReadOnly = moved !== undefined || settings?.readOnly === true
  const imagesIntact = moved ? buildIntactAfterMoveCheck(context) : buildNoNewDamageCheck(context)
  const objectStoreOp = buildObjectStoreSwitchOp(context)
  const switchOps = objectStoreOp
    ? [...buildOpsBeforeReconfigure(context), objectStoreOp, buildWaitForHealthyReplicasOp(context)]
    : storageSwitchCommands(context, target, settings?.storage).flatMap(command =>
        buildRollingReconfigureOps(context, command),
      )
  const { leaves, ...defaults } = reconfigureStepDefaults(context, needs)
  const copyNote =
    (moved ?? copyQuery)
      ? 'first checks that every file is there'
      : 'the playbook says that the files were copied'
  return {
    ...defaults,
    // Tell the planner that `dtr reconfigure` resets the UCP address that DTR uses for logins.
    // A switch to an object store goes through DTR's API, and has no such side effect.
    ...(leaves && !objectStoreOp && { leaves }),
    id: `dtr.migrate@${contactReplica.host}`,
    kind: 'dtr.migrate',
    title: `Move the registry to ${describeStorage(buildStorageLocationSettings(target))}`,
    notes: [`keeps the tags; ${copyNote}`],
    requires: [...defaults.requires, ...(moved ?? (copyQuery ? [{ ...copyQuery, is: { missing: 0 } }] : []))],
    run: [
      ...(compareAll
        ? [{ exec: compareAll, timeoutSeconds: COMPARE_TIMEOUT_SECONDS, failsOn: '^missing=[1-9]' }]
        : []),
      ...switchOps,
      { await: [imagesIntact], withinSeconds: 300 },
      ...(isReadOnly
        ? [{ exec: buildSetReadOnlyCommand(ucp, contactReplica, false), timeoutSeconds: 180 }]
        : []),
    ],
    goal: [
      {
        ...dtrSettingsQuery(context, contactReplica),
        is: { storage: buildStorageLocationSettings(target), ...(isReadOnly ? { readOnly: false } : {}) },
      },
      imagesIntact,
    ],
    risk: 'irreversible',
  }
}

/** Returns undefined unless the playbook's storage is an object store. */
export function buildObjectStoreSwitchOp({ topology, ucp, contactReplica }: DtrContext): Op | undefined {
  const settings = storageSectionJson(topology.storage)
  return settings && buildSetStorageOp(ucp, contactReplica, settings)
}

/** Replaces the `storage` section of DTR's settings through DTR's API, in a way that preserves the image tags. */
export function buildSetStorageOp(ucp: UcpSpec, replica: ReplicaSpec, settings: readonly Value[]): Op {
  const argv = ['sh', '-c', switchStorageScript, 'runbook-dtr-keep', String(replica.httpsPort)]
  const stdin = { join: [curlLoginConfig(ucp.adminUsername, ucp.adminPassword), ...settings, '\n'] }
  return { exec: { argv, stdin }, timeoutSeconds: 180 }
}

/** Returns a check that the sample images which had all their layers at planning time still have them. */
function buildNoNewDamageCheck(context: DtrContext): Check {
  const query = imageIntegrityQuery(context, context.contactReplica)
  const sample = lookUpAnswer(query, context.facts)
  const completeImages = Object.entries(sample?.images ?? {}).filter(([, isComplete]) => isComplete === true)
  return { ...query, is: { images: Object.fromEntries(completeImages) } }
}

/**
 * Builds the check that a sample of the images still has all its layers after the move to a new storage.
 * Clients may push for hours during the copy, so the sample can contain other images than it did at planning time.
 */
function buildIntactAfterMoveCheck(context: DtrContext): Check {
  const query = imageIntegrityQuery(context, context.contactReplica)
  const sample = lookUpAnswer(query, context.facts)
  // The query for the sample images may time out on a busy DTR. Treat that as "all intact", so that a timeout does not change the
  // plan. The images are still checked after the move.
  const hadBrokenImagesAlready = sample !== undefined && !sample?.whole
  if (hadBrokenImagesAlready) return buildNoNewDamageCheck(context)
  const allSampledImagesIntact = { whole: true }
  return { ...query, is: allSampledImagesIntact }
}

/**
 * Builds one step per DTR replica to change the NFS mount options, because DTR cannot change them for all replicas at once.
 * Builds none for a version in which the change would erase every tag.
 */
export function planRemounts(context: DtrContext): readonly Step[] {
  const { storage } = context.topology
  if (storage.kind !== 'nfs' || !canMigrateStorage(context.dtr.version, storage)) return []
  return context.dtr.replicas.flatMap(replica => {
    const mountCheck = buildMountOptionsCheck(storage, replica)
    if (mountCheck === undefined) return []
    const imagesIntact = buildNoNewDamageCheck(context)
    const command = buildReconfigureCommand(context.installer, replica, buildNfsMigrationFlags(storage))
    return {
      ...reconfigureStepDefaults(context, []),
      id: `dtr.reconfigure@${replica.host}:mount`,
      title: `Make replica ${replica.id} on ${replica.host} mount the export with ${storage.options ?? ''}`,
      run: [...buildRollingReconfigureOps(context, command), { await: [imagesIntact], withinSeconds: 300 }],
      goal: [mountCheck, imagesIntact],
    }
  })
}

/**
 * Builds the commands that move DTR's storage to a path or an NFS export.
 * When DTR moves from one NFS server to another, the first command detaches it from the old server.
 */
export function storageSwitchCommands(
  { contactReplica, otherReplicas, installer }: DtrContext,
  target: StorageSpec,
  currentStorage?: StorageSettings,
): readonly Command[] {
  const switchTo = (...flags: readonly string[]): Command =>
    buildReconfigureCommand(installer, contactReplica, [...flags, '--storage-migrated'])
  if (target.kind === 'path') return [switchTo('--dtr-storage-volume', target.path)]
  if (target.kind !== 'nfs') return []
  const replicas = target.options === undefined ? [contactReplica] : [contactReplica, ...otherReplicas]
  const changesServer =
    currentStorage?.kind === 'nfs' &&
    parseNfsUrl(formatJsonValue(currentStorage['url']))?.server !== parseNfsUrl(target.url)?.server
  return [
    ...(changesServer ? [switchTo('--nfs-storage-url', '')] : []),
    ...replicas.map(replica => buildReconfigureCommand(installer, replica, buildNfsMigrationFlags(target))),
  ]
}
