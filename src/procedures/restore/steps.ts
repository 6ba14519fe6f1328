import type { Context } from '../../compile/product.ts'
import { scriptCommand, scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Check, HostName, Op, Step, StepId, StoreAddress, Value } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { buildArchiveUploadedCheck, BACKUP_RECORDS_DIR } from '../../products/backupSets/facts.ts'
import {
  REMOVE_STALE_UCP,
  FEED_ARCHIVE,
  RESTORE_SWARM,
  REQUIRE_DISK_SPACE,
  RESTORE_PLAIN_SWARM,
  RESTORING_MARKER,
  FINISHING_MARKER,
  EXTRACT_UNLOCK_KEY,
  MARK_IMAGES_PENDING,
} from '../../products/backupSets/scripts.ts'
import {
  type BackupSet,
  archiveFileName,
  getBackupName,
  type PartName,
  type StoredDataPart,
  substituteBackupName,
} from '../../products/backupSets/backupSet.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../products/balancer/drain.ts'
import { FATAL_LINE } from '../../products/docker/api.ts'
import { engineRunningCheck } from '../../products/docker/engine.ts'
import { buildNodeKeyRef } from '../../products/docker/nodeKey.ts'
import {
  buildCertificateFlags,
  buildBootstrapperCommand,
  buildNfsMigrationFlags,
  buildReconfigureCommand,
  BOOTSTRAPPER_TIMEOUT_SECONDS,
} from '../../products/dtr/commands.ts'
import { buildMountOptionsCheck } from '../../products/dtr/mount.ts'
import { dtrSettingsQuery, chooseHealthyManager, asDtrTopology } from '../../products/dtr/queries.ts'
import { guardedRunScript } from '../../products/dtr/scripts.ts'
import { publicStorageSettings } from '../../products/dtr/storageLocation.ts'
import { buildUcpManagerChecks } from '../../products/ucp/cluster.ts'
import { bootstrapperQuery, pickExtraFlags, buildInstallerRunArgs } from '../../products/ucp/commands.ts'
import { ucpConfigQuery } from '../../products/ucp/facts.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import type { Snapshot } from '../../products/backupSets/snapshot.ts'
import { buildBackupRecord } from '../backup/verify.ts'
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { chooseAdvertiseAddress } from '../apply/swarm/join.ts'

/** Limits a restore to the named data, which is restored even if it is not lost. */
export interface RestoreScope {
  readonly volumes: readonly string[]
  /** The host that gets the volumes. */
  readonly to?: HostName
  /** A file or folder of a single volume. It is restored into a new volume. */
  readonly path?: string
  readonly service?: string
  readonly repository?: string
}

export interface RestoreSource {
  readonly set: BackupSet
  /** Time at which the backup set was stored (RFC 3339, UTC). */
  readonly keptAt?: string
  readonly store: StoreAddress
  /** The checksum that was recorded for each archive of the backup. */
  readonly sha256: { readonly [part in PartName]?: string }
  readonly data?: readonly StoredDataPart[]
  readonly only?: RestoreScope
  /** A newer backup whose swarm state cannot be restored, because the manager on which it was made is gone. */
  readonly newerSwarmLeftOut?: BackupSet
  /** The name of an older backup whose swarm state can still be restored. It is suggested to the user as an alternative. */
  readonly earlierSwarmSet?: string
  /** True if the user named the backup to restore, and false if runbook chose it. */
  readonly isNamed?: boolean
  /** True if `runbook repair` runs this restore. Pending playbook edits are then not applied to healthy cluster members. */
  readonly isStage?: boolean
  readonly imagesMb?: number
  readonly imagesSnapshot?: Snapshot
  /** The restic repository, taken from the playbook, because a backup does not store the location of its repository. */
  readonly restic?: ResticSpec
  readonly passphrase?: { readonly secret: string }
  /** Folder on the hosts that holds the backup's archives during the restore. */
  readonly spool: string
}

/** Marks a step's note that says where replaced data is kept. The restore's summary repeats every note with this phrase. */
export const SET_ASIDE = 'is set aside as'

/** Prefix of a step's note about unused old data that stays on a host. The restore's summary repeats such notes. */
export const LEFT_BEHIND = 'is left behind:'

export const SEE_OTHER_SETS = '`runbook backup list FILE` shows which backups have it'

export function getDataPathInStore(
  { set: backupSet }: RestoreSource,
  { laterSet, file }: StoredDataPart,
): string {
  return `${laterSet ?? backupSet.set}/${file}`
}

export function hasSnapshots({ imagesSnapshot, data = [] }: RestoreSource): boolean {
  return imagesSnapshot !== undefined || data.some(({ snapshot }) => snapshot)
}

export function restoreFolderOf({ spool, set: backupSet }: RestoreSource): string {
  return `${spool}/restore-${backupSet.set}`
}

function nameBackupToTakeSwarmFrom({ set: manifest }: RestoreSource): string {
  const { laterSet: newerBackupChosenForSwarm } = manifest.swarm
  return newerBackupChosenForSwarm ?? getBackupName(manifest)
}

const PART_WITH_UNLOCK_KEY = 'papers'

export function buildFetchArchiveOp(source: RestoreSource, part: PartName): Op {
  const file = archiveFileName(part)
  const belongsToSwarm = part === 'swarm' || part === PART_WITH_UNLOCK_KEY
  const backupName = belongsToSwarm ? nameBackupToTakeSwarmFrom(source) : getBackupName(source.set)
  return {
    fetch: `${backupName}/${file}`,
    to: `${restoreFolderOf(source)}/${file}`,
    mode: '0600',
    sha256: source.sha256[part] ?? '',
    store: source.store,
    timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
    ...(part === 'ucp' && source.passphrase !== undefined && { passphrase: source.passphrase }),
  }
}

/** Returns the manager on which to restore a lost swarm: the backed-up manager if still listed, else the first manager. */
export function pickFirstManager(topology: Topology, { swarm }: BackupSet): HostName {
  const managers = listClusterManagers(topology)
  return managers.includes(swarm.host) ? swarm.host : (managers[0] ?? swarm.host)
}

/** Returns the host on which to restore DTR: the backed-up replica's host if still listed, else the first replica's host. */
export function pickFirstReplicaHost({ dtr }: Topology, backupSet: BackupSet): HostName {
  return (dtr?.replicas.find(({ id }) => id === backupSet.dtr?.replicaId) ?? dtr?.replicas[0])?.host ?? ''
}

/**
 * Saves on the host which backup is being restored, so that `runbook apply` will not install an empty DTR if the restore fails.
 * @param missing the swarm objects (such as secrets) that a newly created swarm lacks, as a JSON list
 */
export function buildRecordRestoreOp(
  backupSet: BackupSet,
  lostReleases: readonly object[] = [],
  missing?: Value,
): Op {
  const record = { ...buildBackupRecord(backupSet, true), ...(lostReleases.length > 0 && { lostReleases }) }
  return {
    write: `${BACKUP_RECORDS_DIR}/${backupSet.set}.json`,
    content: missing
      ? { join: [`${JSON.stringify(record).slice(0, -1)},"missing":`, missing, '}\n'] }
      : `${JSON.stringify(record)}\n`,
    mode: '0600',
  }
}

/** Builds the step that restores the swarm on the host where it was backed up. That host becomes the only manager. */
export function buildRestoreSwarmStep(
  topology: Topology,
  { lostReleases, ...source }: RestoreSource & { readonly lostReleases: readonly object[] },
  needs: readonly StepId[],
  survivingWorkers: readonly HostName[],
): Step {
  const { host, advertised } = source.set.swarm
  const folder = restoreFolderOf(source)
  const args = [folder, advertised ?? chooseAdvertiseAddress(topology, host) ?? '']
  const restore = topology.ucp
    ? scriptCommand(RESTORE_SWARM, 'runbook-restore-swarm', args)
    : scriptCommand(RESTORE_PLAIN_SWARM, 'runbook-restore-plain-swarm', [...args, ...survivingWorkers])
  return {
    ...stepDefaults,
    id: `restore.swarm@${host}`,
    kind: 'restore.swarm',
    title: `Restore the swarm from backup ${nameBackupToTakeSwarmFrom(source)} on ${host}, its only manager for now`,
    section: 'Restore',
    host,
    needs,
    requires: [
      engineRunningCheck(topology.docker, host),
      ...(topology.ucp ? [{ fact: 'ucp.node', host, is: null }] : []),
    ],
    run: [
      buildFetchArchiveOp(source, PART_WITH_UNLOCK_KEY),
      scriptOp(EXTRACT_UNLOCK_KEY, 'runbook-restore-key', [folder], 60),
      buildFetchArchiveOp(source, 'swarm'),
      buildRecordRestoreOp(source.set, lostReleases),
      // This command must come last. Once it has run, the step counts as done, so a resumed run would skip any later commands.
      {
        exec: { ...restore, stdin: buildNodeKeyRef(host, { folder }) },
        timeoutSeconds: topology.ucp ? 900 : 1800,
      },
    ],
    goal: buildSwarmRestoredChecks(topology, source),
    withinSeconds: 120,
    risk: 'irreversible',
    ...(survivingWorkers.length > 0 && {
      interrupts: [
        `the tasks on ${survivingWorkers.join(', ')} that are not in the backup, or belong to another release`,
      ],
    }),
    takes: { p50Seconds: 60, p90Seconds: 300 },
  }
}

export function buildSwarmRestoredChecks(topology: Topology, source: RestoreSource): readonly Check[] {
  const { host, clusterId } = source.set.swarm
  const folder = restoreFolderOf(source)
  const working = { state: 'active', manager: true, quorum: true, ...(clusterId !== '' && { clusterId }) }
  const hasLeaderCheck = { fact: 'docker.swarm', host, is: working }
  // Even with a leader, the restore must still take a Raft snapshot and remove dead nodes. With UCP, the next step does both.
  const doesUcpRestoreFinishSwarm = topology.ucp !== undefined
  if (doesUcpRestoreFinishSwarm) return [hasLeaderCheck]
  const markers = [RESTORING_MARKER, FINISHING_MARKER].map(marker => `${folder}/${marker}`)
  const markersGoneChecks = markers.map(path => ({ fact: 'os.file', host, args: { path }, is: null }))
  return [hasLeaderCheck, ...markersGoneChecks]
}

/** Builds the step that restores UCP. runbook decrypts the archive while sending it, so the passphrase never reaches the host. */
export function buildRestoreUcpStep(
  topology: Topology,
  ucp: UcpSpec,
  source: RestoreSource,
  { id: swarmStepId, host }: Step,
  survivingWorkers: readonly HostName[],
  sans: readonly string[] = [],
): Step {
  const folder = restoreFolderOf(source)
  return {
    ...stepDefaults,
    id: `restore.ucp@${host}`,
    kind: 'restore.ucp',
    title: `Restore UCP ${ucp.version} from backup ${source.set.set} on ${host}`,
    section: 'Restore',
    host,
    needs: [swarmStepId],
    requires: [
      engineRunningCheck(topology.docker, host),
      { fact: 'docker.swarm', host, is: { state: 'active', manager: true, quorum: true } },
      { ...bootstrapperQuery(host), is: null },
    ],
    run: [
      {
        exec: {
          ...scriptCommand(REMOVE_STALE_UCP, 'runbook-restore-clear', survivingWorkers),
          deletes: 'the leftovers of the lost UCP on that host',
        },
        timeoutSeconds: 900,
      },
      buildFetchArchiveOp(source, 'ucp'),
      {
        exec: {
          argv: [
            ...['sh', '-c', FEED_ARCHIVE, 'runbook-restore-ucp', `${folder}/${archiveFileName('ucp')}`],
            ...buildInstallerRunArgs(['-i', '--log-driver', 'none']),
            ...[ucp.image, 'restore', ...pickExtraFlags(ucp, ['--force-minimums'])],
            ...sans.flatMap(san => ['--san', san]),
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

/** Builds the step that checks, before any host joins, that the restored UCP accepts the playbook's admin password. */
export function buildLoginStep(ucp: UcpSpec, { id, host }: Step): Step {
  const goal = [{ ...ucpConfigQuery(ucp, host, 'scheduling_configuration'), is: { login: 'ok' } }]
  return {
    ...stepDefaults,
    id: `restore.login@${host}`,
    kind: 'restore.login',
    title: "Check that the restored UCP accepts the playbook's password",
    section: 'Restore',
    host,
    needs: [id],
    run: [{ await: goal, withinSeconds: 120 }],
    goal,
    withinSeconds: 30,
    takes: { p50Seconds: 1, p90Seconds: 10 },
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
      ...['--ucp-node', { fact: { fact: 'os.machine', host: replica.host }, pick: 'hostname' }],
      ...['--replica-id', replica.id, '--dtr-external-url', dtrTopology.dtr.externalUrl],
      ...['--replica-http-port', String(replica.httpPort), '--replica-https-port', String(replica.httpsPort)],
      ...buildDtrRestoreStorageFlags(topology),
      ...buildCertificateFlags(dtrTopology.dtr),
      ...pickExtraFlags(dtrTopology.dtr, ['--replica-rethinkdb-cache-mb', '--debug']),
    ],
    // DTR's manual does not say whether a restore keeps the TLS certificate, so pass the playbook's certificate again.
    dtrTopology.dtr.certificates?.key,
    ['-i', '--log-driver', 'none'],
  )
  const file = `${restoreFolderOf(source)}/${archiveFileName('dtr')}`
  const isInstallCommand = (op: Op): boolean => 'exec' in op && op.exec.argv.includes('install')
  const installIndex = install.run.findIndex(isInstallCommand)
  const restoreOp: Op = {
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
  const markPending = scriptOp(MARK_IMAGES_PENDING, 'runbook-restore-wanted', [restoreFolderOf(source)], 60)
  return {
    ...install,
    id: `restore.dtr@${replica.host}`,
    kind: 'restore.dtr',
    title: `Restore DTR's metadata from backup ${source.set.set} on ${replica.host}`,
    run: [
      ...install.run.slice(0, installIndex),
      buildFetchArchiveOp(source, 'dtr'),
      ...(source.set.images?.kind === 'snapshot' ? [markPending] : []),
      restoreOp,
      ...install.run.slice(installIndex + 1),
    ],
    risk: 'irreversible',
    takes: { p50Seconds: 180, p90Seconds: 1800 },
  }
}

/** Builds a check that passes if a DTR restore has begun on this host and still has to restore the snapshot of the images. */
export function buildSnapshotPendingCheck(host: HostName, source: RestoreSource): Check {
  return buildArchiveUploadedCheck(host, restoreFolderOf(source), 'images.wanted')
}

export const imageRestoreDefaults = {
  ...stepDefaults,
  section: 'Restore',
  takes: { p50Seconds: 600, p90Seconds: 7200 },
} as const

export function buildRequireDiskSpaceOp(folder: string, neededMb = 0): Op {
  const args = [folder, String(neededMb)]
  return scriptOp(REQUIRE_DISK_SPACE, 'runbook-restore-room', args, ARCHIVE_TIMEOUT_SECONDS)
}

/** Returns the playbook's snapshot restore command. The backup has a copy, but anyone with write access could have changed it. */
export function findSnapshotRestore({ backup }: Topology) {
  return backup?.images?.kind === 'snapshot' ? backup.images : undefined
}

export function buildRestoreSnapshotStep(
  { set: backupSet }: RestoreSource,
  { host, restore }: { readonly host: HostName; readonly restore: readonly string[] },
  needs: readonly StepId[],
): Step {
  return {
    ...imageRestoreDefaults,
    id: `restore.snapshot@${host}`,
    kind: 'restore.snapshot',
    title: `Restore the images from snapshot ${backupSet.set}`,
    host,
    needs,
    run: [
      {
        exec: {
          argv: substituteBackupName(restore, backupSet.set),
          deletes: 'the images that were pushed after the snapshot',
        },
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      },
    ],
    goal: [],
    withinSeconds: 0,
    risk: 'irreversible',
    inDoubt: 'ask',
  }
}

/**
 * Returns the flag that tells `dtr restore` where the images are stored. The flag is required from DTR 2.6 on.
 * `dtr restore` accepts no NFS mount options. If the playbook sets some, `dtr reconfigure` attaches the NFS export afterwards.
 */
function buildDtrRestoreStorageFlags({ storage, dtr }: Topology): readonly string[] {
  if (storage.kind === 'path') return ['--dtr-storage-volume', storage.path]
  if (storage.kind === 'nfs' && storage.options === undefined) return ['--nfs-storage-url', storage.url]
  return dtr && isVersionAtLeast(dtr.version, '2.6.0') ? ['--dtr-use-default-storage'] : []
}

/**
 * Adds a step that attaches the NFS export to the restored DTR. This is needed because `dtr restore` accepts no mount options.
 * Until then, the replica gets no clients: it has no images, and pushes would end up on its local disk.
 */
export function withNfsExport({ topology, facts }: Context, restored: Step): readonly Step[] {
  const dtrTopology = asDtrTopology(topology)
  const replica = dtrTopology?.dtr.replicas.find(spec => spec.host === restored.host)
  const { storage } = topology
  if (!dtrTopology || !replica || storage.kind !== 'nfs' || storage.options === undefined) return [restored]
  const run = { ...dtrTopology, manager: chooseHealthyManager(dtrTopology, facts) }
  const { host } = replica
  const mounted = buildMountOptionsCheck(storage, replica)
  return [
    { ...restored, run: [...takeOutOfBalancers(topology, facts, host), ...restored.run] },
    {
      ...restored,
      id: `restore.export@${host}`,
      kind: 'restore.export',
      title: `Connect the restored DTR to ${storage.url}, mounted with ${storage.options}`,
      needs: [restored.id],
      run: [
        {
          exec: buildReconfigureCommand(run, replica, buildNfsMigrationFlags(storage)),
          timeoutSeconds: 2 * BOOTSTRAPPER_TIMEOUT_SECONDS,
          failsOn: FATAL_LINE,
        },
        { await: restored.goal, withinSeconds: restored.withinSeconds },
        ...putBackIntoBalancers(topology, facts, host),
      ],
      goal: [
        ...restored.goal,
        { ...dtrSettingsQuery(dtrTopology, replica), is: { storage: publicStorageSettings(storage) } },
        ...(mounted === undefined ? [] : [mounted]),
      ],
      takes: { p50Seconds: 90, p90Seconds: 900 },
    },
  ]
}
