// Restores one image repository, or one path of a volume, from a backup. Nothing is stopped or replaced.
import { emptyProduct } from '../../compile/idle.ts'
import type { Product } from '../../compile/product.ts'
import { locateVolumes } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { digest } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { factQuery, type Facts, isBeforeFirstQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { ArchiveSelection, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { runningQuery } from '../../products/registry/running.ts'
import { unpackBesideScript } from '../../products/volumes/copyScripts.ts'
import { getVolumePlaybookPath, nameVolumeData } from '../../products/volumes/declared.ts'
import { copiesFact } from '../../products/volumes/facts.ts'
import { toPlainName } from '../../products/volumes/folders.ts'
import { volumeScriptOp } from '../../products/volumes/ops.ts'
import { listVolumeQueries } from '../apply/volumes/converge.ts'
import { planRegistryBackup } from '../backup/openRegistry.ts'
import { buildCheckBlobsOps, buildFetchImagesOps, buildFetchVolumeOp } from './download.ts'
import { buildUnpackImagesOp } from './openImages.ts'
import {
  buildRequireDiskSpaceOp,
  imageRestoreDefaults,
  getDataPathInStore,
  type RestoreSource,
  SEE_OTHER_SETS,
} from './steps.ts'

export function createPartialRestore(source: RestoreSource, selection: ArchiveSelection): Product {
  const plan = (topology: Topology, facts: Facts): Step | Finding | undefined =>
    'path' in selection
      ? planPathRestore(topology, facts, source, selection.path)
      : planRepositoryRestore(topology, facts, source, selection.repository)
  return {
    ...emptyProduct,
    name: 'partial restore',
    wanted: () => true,
    listPlanningQueries(topology, facts = new Map()) {
      const { registry } = topology
      if ('path' in selection) {
        const names = [nameVolumeForRestoredPath(source, selection.path)]
        const earlierRestores = topology.docker.hosts.map(host => factQuery(copiesFact, host, names))
        return [...listVolumeQueries(topology, facts), ...earlierRestores]
      }
      if (!registry) return []
      return registry.hosts.flatMap(host => [
        registryMemberQuery(registry, host),
        runningQuery(registry, host),
      ])
    },
    planners: {
      converge({ topology, facts, after }) {
        const planned = plan(topology, facts)
        return planned && 'run' in planned ? chainSteps(after, [planned]) : []
      },
    },
    findings(topology, facts) {
      const planned = plan(topology, facts)
      return planned && 'code' in planned ? [planned] : []
    },
  }
}

/**
 * Defaults for the steps that restore one repository or one path.
 * These steps always run, because we cannot know what is missing without reading the archive. Repeating them is harmless.
 */
const partialDefaults = { ...imageRestoreDefaults, needs: [], goal: [], withinSeconds: 0 } as const

function buildExtractFromBackupArchiveOp(
  { store }: RestoreSource,
  archiveInStore: { readonly fetch: string; readonly sha256: string },
  pathOrRepository: ArchiveSelection,
  fileOnHost: string,
): Op {
  const timeoutSeconds = ARCHIVE_TIMEOUT_SECONDS
  return { ...archiveInStore, pick: pathOrRepository, to: fileOnHost, mode: '0600', store, timeoutSeconds }
}

function planRepositoryRestore(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
  repository: string,
): Step | Finding {
  const { set: backupName, images, registry: backedUp } = source.set
  const registry = planRegistryBackup(topology, facts)
  const storageFolder = getStorageFolder(topology.storage)
  const refuse = (why: string, help: string): Finding =>
    createFinding('RB0575', ['registry'], `repository ${repository} cannot be restored: ${why}`, help)
  if (!backedUp || images?.kind !== 'copy')
    return refuse(`backup ${backupName} has no copy of the images`, SEE_OTHER_SETS)
  if (!registry || storageFolder === undefined)
    return refuse(
      'the playbook has no registry whose images are backed up as files',
      "use the backup's playbook",
    )
  const { host, acceptsPushes, spec } = registry
  const hasAnswered = !isBeforeFirstQuery(facts) && lookUpAnswer(acceptsPushes, facts) !== undefined
  if (hasAnswered && !checkHolds(acceptsPushes, facts))
    return refuse('no registry host serves and accepts pushes', 'run `runbook status FILE` for the next step')
  // Do not use the folder of a full restore, because unpacking from that folder would mark the whole storage as restored.
  const folder = `${source.spool}/repository-${backupName}`
  const archive = { fetch: `${backupName}/images.tar`, sha256: source.sha256.images ?? '' }
  const file = `${folder}/images.tar`
  const storageArgs = ['', storageFolder, String(spec.uid)]
  return {
    ...partialDefaults,
    id: `restore.repository@${host}`,
    kind: 'restore.repository',
    title: `Add the missing tags of ${repository} from backup ${backupName}`,
    notes: ['overwrites no tag, but restores tags that were deleted since the backup'],
    host,
    requires: [acceptsPushes],
    run: [
      buildRequireDiskSpaceOp(folder),
      ...(source.imagesSnapshot
        ? buildFetchImagesOps(source, [...storageArgs, '', file, repository], file)
        : [
            buildExtractFromBackupArchiveOp(source, archive, { repository }, file),
            ...buildCheckBlobsOps(source, storageArgs),
          ]),
      buildUnpackImagesOp([folder, storageFolder, String(spec.uid), repository]),
    ],
  }
}

function nameVolumeForRestoredPath({ set: backupSet, only }: RestoreSource, path: string): string {
  return `${toPlainName(only?.volumes[0] ?? '')}.restored-${digest([backupSet.set, path]).slice(0, 6)}`
}

function planPathRestore(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
  path: string,
): Step | Finding | undefined {
  const { set: backupSet, data = [], only } = source
  const located = locateVolumes(topology, facts).find(({ volume }) => only?.volumes.includes(volume.name))
  if (!located) return undefined
  const { volume } = located
  const refusal = `${path} of volume ${volume.name} cannot be restored`
  const refuse = (why: string, help: string): Finding =>
    createFinding('RB1446', getVolumePlaybookPath(volume), `${refusal}: ${why}`, help)
  const part = data.find(({ name }) => name === nameVolumeData(volume))
  if (!part) return refuse(`backup ${backupSet.set} does not have it`, SEE_OTHER_SETS)
  if (part.how === 'dump')
    return refuse('the backup has a dump of it, and no files', 'leave out --path to load the whole dump')
  const host = only?.to ?? ('host' in located ? located.host : part.host)
  if (!topology.docker.hosts.includes(host))
    return refuse(`${host} is not a node in the playbook`, 'name a node with --to')
  const newVolume = nameVolumeForRestoredPath(source, path)
  // Refuse to overwrite an earlier restore of this path, since somebody may have worked on those files.
  if (lookUpAnswer(factQuery(copiesFact, host, [newVolume]), facts)?.[0]?.isFilled)
    return refuse(
      `an earlier restore has put it into volume ${newVolume} on ${host}, which would be replaced`,
      `take the files from that volume, or run \`docker volume rm ${newVolume}\` on ${host} and restore again`,
    )
  const archive = { fetch: getDataPathInStore(source, part), sha256: part.sha256 }
  const file = `${source.spool}/${newVolume}.tar`
  return {
    ...partialDefaults,
    id: `restore.path@${host}:${volume.name}`,
    kind: 'restore.path',
    title: `Restore ${path} of volume ${volume.name} into the new volume ${newVolume} on ${host}`,
    host,
    run: [
      part.snapshot
        ? buildFetchVolumeOp(source, part, newVolume, file, path)
        : buildExtractFromBackupArchiveOp(source, archive, { path }, file),
      volumeScriptOp(host, unpackBesideScript, 'beside', [newVolume, file, path], {
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      }),
    ],
  }
}
