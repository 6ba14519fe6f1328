import type { Check, HostName, Op, Step, StepId, StoreAddress } from '../../../plan/step.ts'
import { isVersionAtLeast } from '../../../plan/version.ts'
import type { ReplicaSpec, Topology, UcpSpec } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { engineRunningCheck } from '../../docker/engine.ts'
import {
  buildCertificateFlags,
  buildBootstrapperCommand,
  buildNfsMigrationFlags,
  buildReconfigureCommand,
  BOOTSTRAPPER_TIMEOUT_SECONDS,
} from '../../dtr/commands.ts'
import { buildMountOptionsCheck } from '../../dtr/mount.ts'
import { publicStorageSettings } from '../../dtr/plays/objectStorage.ts'
import { askSettings, chooseHealthyManager, asDtrTopology } from '../../dtr/questions.ts'
import { guardedRunScript } from '../../dtr/scripts.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Context } from '../../product.ts'
import { buildUcpManagerChecks } from '../../ucp/cluster.ts'
import { askBootstrapper, pickExtraFlags, buildInstallerRunArgs } from '../../ucp/commands.ts'
import { buildArchiveUploadedCheck, BACKUP_RECORDS_DIR } from '../facts.ts'
import {
  MARK_IMAGES_RESTORED,
  CLEAR,
  FEED_ARCHIVE,
  RESTORE_IMAGES,
  RESTORE_SWARM,
  ROOM,
  REMOVE_RESTORED_NODES,
  UNLOCK_KEY,
  MARK_IMAGES_PENDING,
} from '../scripts.ts'
import { type BackupSet, archiveFileName, type PartName } from '../set.ts'
import { ARCHIVE_TIMEOUT_SECONDS, buildBackupRecord } from './verify.ts'

/** A verified backup set in its store. */
export interface RestoreSource {
  readonly set: BackupSet
  readonly store: StoreAddress
  /** The recorded digest of each part. */
  readonly sha256: { readonly [part in PartName]?: string }
  /** Size of the image archive, if the set has one. */
  readonly imagesMb?: number
  /** Passphrase of the UCP archive. */
  readonly passphrase?: { readonly secret: string }
  /** Folder on the hosts in which archives are staged. */
  readonly spool: string
}

/** Returns the folder on the hosts in which a set is staged for the restore. */
export function restoreFolderOf({ spool, set }: RestoreSource): string {
  return `${spool}/restore-${set.set}`
}

/** Returns the operation that downloads one archive of the set to a host. */
export function buildFetchArchiveOp(source: RestoreSource, part: PartName): Op {
  const file = archiveFileName(part)
  return {
    fetch: `${source.set.set}/${file}`,
    to: `${restoreFolderOf(source)}/${file}`,
    mode: '0600',
    sha256: source.sha256[part] ?? '',
    store: source.store,
    timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
    ...(part === 'ucp' && source.passphrase !== undefined && { passphrase: source.passphrase }),
  }
}

/**
 * Restores the swarm on the host it was backed up from, which becomes the only manager.
 * @param outlived surviving workers, which stay in the restored swarm
 */
export function buildRestoreSwarmStep(
  topology: Topology,
  source: RestoreSource,
  needs: readonly StepId[],
  outlived: readonly HostName[],
): Step {
  const { host, address, clusterId } = source.set.swarm
  const folder = restoreFolderOf(source)
  return {
    ...stepDefaults,
    id: `restore.swarm@${host}`,
    kind: 'restore.swarm',
    title: `Restore the swarm from set ${source.set.set} on ${host}, its only manager for now`,
    section: 'Restore',
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      ...(topology.ucp ? [{ fact: 'ucp.node', host, is: null }] : []),
    ],
    run: [
      buildFetchArchiveOp(source, 'papers'),
      { exec: { argv: ['sh', '-c', UNLOCK_KEY, 'runbook-restore-key', folder] }, timeoutSeconds: 60 },
      buildFetchArchiveOp(source, 'swarm'),
      {
        exec: { argv: ['sh', '-c', RESTORE_SWARM, 'runbook-restore-swarm', folder, address] },
        timeoutSeconds: 900,
      },
      // Record the backup set on the manager, so that `apply` does not install an empty DTR before DTR is restored.
      {
        write: `${BACKUP_RECORDS_DIR}/${source.set.set}.json`,
        content: `${JSON.stringify(buildBackupRecord(source.set, true))}\n`,
        mode: '0600',
      },
      ...(topology.ucp
        ? []
        : [
            {
              exec: { argv: ['sh', '-c', REMOVE_RESTORED_NODES, 'runbook-restore-nodes', ...outlived] },
              timeoutSeconds: 900,
            },
          ]),
    ],
    goal: [
      {
        fact: 'docker.swarm',
        host,
        is: { state: 'active', manager: true, quorum: true, ...(clusterId !== '' && { clusterId }) },
      },
    ],
    withinSeconds: 120,
    risk: 'irreversible',
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

/**
 * Restores UCP. The archive is decrypted in transit, so the passphrase never reaches the host.
 * @param outlived surviving workers, which stay in the restored swarm
 */
export function buildRestoreUcpStep(
  topology: Topology,
  ucp: UcpSpec,
  source: RestoreSource,
  needs: readonly StepId[],
  outlived: readonly HostName[],
): Step {
  const { host } = source.set.swarm
  const folder = restoreFolderOf(source)
  return {
    ...stepDefaults,
    id: `restore.ucp@${host}`,
    kind: 'restore.ucp',
    title: `Restore UCP ${ucp.version} from set ${source.set.set} on ${host}`,
    section: 'Restore',
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      { fact: 'docker.swarm', host, is: { state: 'active', manager: true, quorum: true } },
      { ...askBootstrapper(host), is: null },
    ],
    run: [
      { exec: { argv: ['sh', '-c', CLEAR, 'runbook-restore-clear', ...outlived] }, timeoutSeconds: 900 },
      buildFetchArchiveOp(source, 'ucp'),
      {
        exec: {
          argv: [
            ...['sh', '-c', FEED_ARCHIVE, 'runbook-restore-ucp', `${folder}/${archiveFileName('ucp')}`],
            ...buildInstallerRunArgs(['-i', '--log-driver', 'none']),
            ...[ucp.image, 'restore', ...pickExtraFlags(ucp, ['--force-minimums'])],
          ],
        },
        timeoutSeconds: 3600,
        failsOn: FATAL_LINE,
      },
    ],
    goal: buildUcpManagerChecks(ucp, host, host),
    withinSeconds: 900,
    risk: 'irreversible',
    takes: { p50Seconds: 180, p90Seconds: 900 },
  }
}

/** Turns DTR's install step into a step that restores DTR's metadata, with the same preconditions and success checks. */
export function buildRestoreDtrStep(
  { topology, facts }: Context,
  source: RestoreSource,
  install: Step,
): Step {
  const dtrTopology = asDtrTopology(topology)
  const replica = dtrTopology?.dtr.replicas.find(spec => spec.host === install.host)
  if (!dtrTopology || !replica) return install
  const run = { ...dtrTopology, manager: chooseHealthyManager(dtrTopology, facts) }
  const command = buildBootstrapperCommand(
    run,
    'restore',
    [
      '--ucp-node',
      { fact: { fact: 'os.machine', host: replica.host }, pick: 'hostname' },
      '--replica-id',
      replica.id,
      '--dtr-external-url',
      dtrTopology.dtr.externalUrl,
      '--replica-http-port',
      String(replica.httpPort),
      '--replica-https-port',
      String(replica.httpsPort),
      ...buildRestoreStorageFlags(topology),
      ...buildCertificateFlags(dtrTopology.dtr),
      ...pickExtraFlags(dtrTopology.dtr, ['--replica-rethinkdb-cache-mb', '--debug']),
    ],
    // It is undocumented whether the archive's certificate is used, so pass the playbook's certificate explicitly.
    dtrTopology.dtr.certificates?.key,
    ['-i', '--log-driver', 'none'],
  )
  const file = `${restoreFolderOf(source)}/${archiveFileName('dtr')}`
  const isInstallCommand = (op: Op): boolean => 'exec' in op && op.exec.argv.includes('install')
  const at = install.run.findIndex(isInstallCommand)
  const exec: Op = {
    exec: {
      ...command,
      argv: [
        ...['sh', '-c', guardedRunScript, 'runbook-dtr-restore', replica.id],
        ...['sh', '-c', FEED_ARCHIVE, 'runbook-restore-dtr', file],
        ...command.argv,
      ],
    },
    timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
    failsOn: FATAL_LINE,
  }
  const markPending: Op = {
    exec: { argv: ['sh', '-c', MARK_IMAGES_PENDING, 'runbook-restore-wanted', restoreFolderOf(source)] },
    timeoutSeconds: 60,
  }
  return {
    ...install,
    id: `restore.dtr@${replica.host}`,
    kind: 'restore.dtr',
    title: `Restore the registry's metadata from set ${source.set.set} as replica ${replica.id} on ${replica.host}`,
    run: [
      ...install.run.slice(0, at),
      buildFetchArchiveOp(source, 'dtr'),
      ...(source.set.images?.kind === 'snapshot' ? [markPending] : []),
      exec,
      ...install.run.slice(at + 1),
    ],
    risk: 'irreversible',
    takes: { p50Seconds: 180, p90Seconds: 1800 },
  }
}

/** Returns a check that DTR's metadata is restored on this host but its image snapshot is not restored yet. */
export function buildSnapshotPendingCheck(host: HostName, source: RestoreSource): Check {
  return buildArchiveUploadedCheck(host, restoreFolderOf(source), 'images.wanted')
}

/** Restores the set's images. This follows the metadata restore, which creates the replica's volume. */
export function buildRestoreImageSteps(
  topology: Topology,
  source: RestoreSource,
  replica: ReplicaSpec,
  needs: readonly StepId[],
): readonly Step[] {
  const { images } = source.set
  const folder = restoreFolderOf(source)
  const done: Check = {
    fact: 'backup.part',
    host: replica.host,
    args: { folder, file: 'images.restored' },
    is: { kept: true },
  }
  const common = {
    ...stepDefaults,
    section: 'Restore',
    needs,
    requires: [],
    withinSeconds: 10,
    takes: { p50Seconds: 600, p90Seconds: 7200 },
  } as const
  if (images?.kind === 'copy') {
    const place = topology.storage.kind === 'path' ? topology.storage.path : ''
    return [
      {
        ...common,
        id: `restore.images@${replica.host}`,
        kind: 'restore.images',
        title: `Restore missing images from set ${source.set.set} to where ${replica.host} keeps them`,
        host: replica.host,
        goal: [done],
        run: [
          {
            exec: {
              argv: ['sh', '-c', ROOM, 'runbook-restore-room', folder, String(source.imagesMb ?? 0)],
            },
            timeoutSeconds: 60,
          },
          buildFetchArchiveOp(source, 'images'),
          {
            exec: { argv: ['sh', '-c', RESTORE_IMAGES, 'runbook-restore-images', folder, replica.id, place] },
            timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
          },
        ],
      },
    ]
  }
  if (images?.kind !== 'snapshot') return []
  const { host, restore } = images
  return [
    {
      ...common,
      id: `restore.snapshot@${host}`,
      kind: 'restore.snapshot',
      title: `Restore the images from snapshot ${source.set.set}`,
      host,
      goal: [done],
      run: [
        {
          exec: { argv: restore.map(word => word.replaceAll('{set}', source.set.set)) },
          timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
        },
        {
          exec: {
            argv: ['sh', '-c', MARK_IMAGES_RESTORED, 'runbook-restore-mark', folder, replica.id],
          },
          on: replica.host,
          timeoutSeconds: 60,
        },
      ],
      risk: 'irreversible',
      inDoubt: 'ask',
    },
  ]
}

/**
 * Returns the one storage flag that `dtr restore` requires from 2.6 on. Object stores keep the archive's settings.
 * `restore` takes no NFS mount options, so such an export is attached afterwards by `reconfigure`.
 */
function buildRestoreStorageFlags({ storage, dtr }: Topology): readonly string[] {
  if (storage.kind === 'path') return ['--dtr-storage-volume', storage.path]
  if (storage.kind === 'nfs' && storage.options === undefined) return ['--nfs-storage-url', storage.url]
  return dtr && isVersionAtLeast(dtr.version, '2.6.0') ? ['--dtr-use-default-storage'] : []
}

/** Attaches the restored DTR to an NFS export with mount options, which only `reconfigure` accepts. */
export function buildAttachNfsExportSteps({ topology, facts }: Context, restored: Step): readonly Step[] {
  const dtrTopology = asDtrTopology(topology)
  const replica = dtrTopology?.dtr.replicas.find(spec => spec.host === restored.host)
  const { storage } = topology
  if (!dtrTopology || !replica || storage.kind !== 'nfs' || storage.options === undefined) return []
  const run = { ...dtrTopology, manager: chooseHealthyManager(dtrTopology, facts) }
  const { host } = replica
  const mounted = buildMountOptionsCheck(storage, replica)
  return [
    {
      ...restored,
      id: `restore.export@${host}`,
      kind: 'restore.export',
      title: `Make the restored registry keep its images in ${storage.url}, mounted with ${storage.options}`,
      needs: [restored.id],
      run: [
        {
          exec: buildReconfigureCommand(run, replica, buildNfsMigrationFlags(storage)),
          timeoutSeconds: 2 * BOOTSTRAPPER_TIMEOUT_SECONDS,
          failsOn: FATAL_LINE,
        },
      ],
      goal: [
        ...restored.goal,
        { ...askSettings(dtrTopology, replica), is: { storage: publicStorageSettings(storage) } },
        ...(mounted === undefined ? [] : [mounted]),
      ],
      takes: { p50Seconds: 90, p90Seconds: 900 },
    },
  ]
}
