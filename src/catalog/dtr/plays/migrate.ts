import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, Command, Op, Step, StepId, Value } from '../../../plan/step.ts'
import type { StorageSpec } from '../../../playbook/topology.ts'
import { formatJsonValue } from '../../os/text.ts'
import { parseNfsUrl } from '../../storage/target.ts'
import { buildNfsMigrationFlags, buildReconfigureCommand } from '../commands.ts'
import { compareAllFilesCommand, queryStorageCopyComparison, canVerifyCopy } from '../copyComparison.ts'
import { curlLoginConfig } from '../facts.ts'
import { askImageIntegrity } from '../images.ts'
import { buildMountOptionsCheck } from '../mount.ts'
import { askSettings } from '../questions.ts'
import { apiScript, switchStorageScript } from '../scripts.ts'
import type { StorageSettings } from '../settings.ts'
import type { DtrContext } from './converge.ts'
import { buildStorageLocationSettings, storageSectionJson } from './objectStorage.ts'
import {
  buildWaitForHealthyReplicasOp,
  buildOpsBeforeReconfigure,
  reconfigureStepDefaults,
  buildRollingReconfigureOps,
} from './reconfigure.ts'

/** Timeout for comparing all files. A large registry has a million files. */
const COMPARE_TIMEOUT_SECONDS = 4 * 3600

/** Builds the step that switches the storage back end, keeps the tags, verifies images and allows pushes again. */
export function buildMigrateStorageStep(context: DtrContext): (needs: readonly StepId[]) => Step {
  const { donor, topology, facts, ucp } = context
  const { storage: target } = topology
  const settings = lookUpAnswer(askSettings(context, donor), facts)
  const query = queryStorageCopyComparison(target, donor)
  const copied = query && canVerifyCopy(settings?.storage, lookUpAnswer(query, facts)) ? query : undefined
  const compareAll = copied && compareAllFilesCommand(target, donor)
  const isReadOnly = settings?.readOnly === true
  const images = buildImagesStillIntactCheck(context)
  const admin = curlLoginConfig(ucp.adminUsername, ucp.adminPassword)
  const port = String(donor.httpsPort)
  const write = (text: string, args: readonly Value[], stdin: Value): Op => ({
    exec: { argv: ['sh', '-c', text, ...args], stdin },
    timeoutSeconds: 180,
  })
  const section = storageSectionJson(target)
  const change = section
    ? [
        ...buildOpsBeforeReconfigure(context),
        write(switchStorageScript, ['runbook-dtr-keep', port], { join: [admin, ...section, '\n'] }),
        buildWaitForHealthyReplicasOp(context),
      ]
    : storageSwitchCommands(context, target, settings?.storage).flatMap(command =>
        buildRollingReconfigureOps(context, command),
      )
  const allowPushes = write(
    apiScript,
    ['runbook-dtr-api', 'POST', port, '/api/v0/meta/settings', '200 202'],
    {
      join: [admin, 'data = "{\\"readOnlyRegistry\\":false}"\n'],
    },
  )
  return needs => ({
    ...reconfigureStepDefaults(context, needs),
    id: `dtr.migrate@${donor.host}`,
    kind: 'dtr.migrate',
    title: `Move the registry to ${target.kind} storage and keep its tags (${copied ? 'first checks that every file is there' : 'the playbook says that the files were copied'})`,
    requires: [
      ...reconfigureStepDefaults(context, needs).requires,
      ...(copied ? [{ ...copied, is: { missing: 0 } }] : []),
    ],
    run: [
      ...(compareAll
        ? [{ exec: compareAll, timeoutSeconds: COMPARE_TIMEOUT_SECONDS, failsOn: '^missing=[1-9]' }]
        : []),
      ...change,
      { await: [images], withinSeconds: 300 },
      ...(isReadOnly ? [allowPushes] : []),
    ],
    goal: [
      {
        ...askSettings(context, donor),
        is: { storage: buildStorageLocationSettings(target), ...(isReadOnly ? { readOnly: false } : {}) },
      },
      images,
    ],
    risk: 'irreversible',
  })
}

/** Returns a check that the sampled images that were complete at planning time are still complete. */
function buildImagesStillIntactCheck(context: DtrContext): Check {
  const query = askImageIntegrity(context, context.donor)
  const sampledImages = lookUpAnswer(query, context.facts)?.images ?? {}
  const completeImages = Object.entries(sampledImages).filter(([, isWhole]) => isWhole === true)
  return { ...query, is: { images: Object.fromEntries(completeImages) } }
}

/** Builds one step per replica to change NFS mount options, because DTR applies them per replica. */
export function planRemounts(context: DtrContext): readonly ((needs: readonly StepId[]) => Step)[] {
  const { storage } = context.topology
  if (storage.kind !== 'nfs') return []
  return context.dtr.replicas.flatMap(replica => {
    const mounted = buildMountOptionsCheck(storage, replica)
    if (mounted === undefined) return []
    const images = buildImagesStillIntactCheck(context)
    return (needs: readonly StepId[]) => ({
      ...reconfigureStepDefaults(context, needs),
      id: `dtr.reconfigure@${replica.host}:mount`,
      title: `Make replica ${replica.id} on ${replica.host} mount the export with ${storage.options ?? ''}`,
      run: [
        ...buildRollingReconfigureOps(
          context,
          buildReconfigureCommand(context.installer, replica, buildNfsMigrationFlags(storage)),
        ),
        { await: [images], withinSeconds: 300 },
      ],
      goal: [mounted, images],
    })
  })
}

/** Builds the commands that switch to a path or export. An old NFS server is detached first, or it may stay mounted. */
function storageSwitchCommands(
  { donor, otherReplicas, installer }: DtrContext,
  target: StorageSpec,
  currentStorage?: StorageSettings,
): readonly Command[] {
  if (target.kind === 'path')
    return [
      buildReconfigureCommand(installer, donor, ['--dtr-storage-volume', target.path, '--storage-migrated']),
    ]
  if (target.kind !== 'nfs') return []
  const replicas = target.options === undefined ? [donor] : [donor, ...otherReplicas]
  const changesServer =
    currentStorage?.kind === 'nfs' &&
    parseNfsUrl(formatJsonValue(currentStorage['url']))?.server !== parseNfsUrl(target.url)?.server
  return [
    ...(changesServer
      ? [buildReconfigureCommand(installer, donor, ['--nfs-storage-url', '', '--storage-migrated'])]
      : []),
    ...replicas.map(replica => buildReconfigureCommand(installer, replica, buildNfsMigrationFlags(target))),
  ]
}
