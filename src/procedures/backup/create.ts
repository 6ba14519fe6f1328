import { createSwarmUnlockWrapperForOps } from '../../diagnosis/unlockKey.ts'
import { scriptCommand, scriptOp } from '../../os/scriptCall.ts'
import { execOp, stepDefaults } from '../../os/steps.ts'
import { factQuery } from '../../plan/fact.ts'
import { listAnsweringHosts } from '../../plan/factChanges.ts'
import type { Command, HostName, Op, Step, StepId, Value } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { UcpSpec, ReplicaSpec } from '../../playbook/topology.ts'
import { buildArchiveUploadedCheck, BACKUP_RECORDS_DIR } from '../../products/backupSets/facts.ts'
import {
  ARCHIVE_REGISTRY_IMAGES,
  ARCHIVE_REGISTRY_CONFIG,
  NFS_CACHE_SECONDS,
} from '../../products/backupSets/openScripts.ts'
import {
  ARCHIVE_DTR_IMAGES,
  MARK_UPLOADED,
  ADD_NO_PASSPHRASE_FLAG,
  ARCHIVE_UCP_CONFIG,
  SAVE_STDOUT,
  ARCHIVE_SWARM,
  ARCHIVE_SWARM_CONFIG,
  BACK_UP_UCP_BY_API,
} from '../../products/backupSets/scripts.ts'
import {
  archiveFileName,
  getBackupName,
  listSavedObjects,
  namePartFile,
  type PartName,
  substituteBackupName,
  isOfSwarm,
} from '../../products/backupSets/backupSet.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../products/balancer/drain.ts'
import { FATAL_LINE } from '../../products/docker/api.ts'
import { buildHasQuorumCheck } from '../../products/docker/swarmChecks.ts'
import { nodesSettledFact } from '../../products/docker/swarmFacts.ts'
import { buildBootstrapperCommand } from '../../products/dtr/commands.ts'
import { chooseHealthyManager, buildReplicaMinVersionChecks } from '../../products/dtr/queries.ts'
import { pullImageScript } from '../../products/dtr/scripts.ts'
import { withDtrVersion } from '../../products/dtr/upgradePath.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { buildSaveObjectsOp } from '../../products/swarmObjects/saved.ts'
import { buildNodeByNameCheck } from '../../products/swarm/checks.ts'
import {
  buildUcpDatabasesDownCheck,
  buildUcpHealthyCheck,
  buildAdminSchedulingCheck,
} from '../../products/ucp/cluster.ts'
import {
  bootstrapperQuery,
  buildLoginBody,
  buildInstallerRunArgs,
  buildSwarmIdRef,
} from '../../products/ucp/commands.ts'
import { ucpSpecAtVersion } from '../../products/ucp/upgradePath.ts'
import { planEngineStop, listServicesOnManager } from './stackServices.ts'
import { listExpectedOutagesDuringRestart } from '../upgrade/engine.ts'
import { listPassingHealthChecks } from '../upgrade/voters.ts'
import { buildInventoryStep } from './inventory.ts'
import type { RegistryBackup } from './openRegistry.ts'
import { chainStages } from './order.ts'
import type { BackupContext } from './plan.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import { buildResticCommand, nameSnapshot } from '../../products/restic/commands.ts'
import { buildVerifyBackupStep } from './verify.ts'

export interface CreateBackupArgs {
  /**
   * The name of an earlier backup whose run was killed. The files that it left in the hosts' temporary backup folder are deleted.
   */
  readonly killedBackupName?: string | undefined
  readonly playbook: Value
}

/** Returns the backup steps in the order that Docker's manual prescribes: swarm, UCP, DTR metadata, images. */
export function buildBackupSteps(
  backup: BackupContext,
  args: CreateBackupArgs,
  after: readonly StepId[],
): readonly Step[] {
  const { ucp, dtrSource, openRegistry, swarmHost, spec } = backup
  // Back up the application data before the swarm, so that the swarm's archive records which nodes held that data.
  const steps = [buildBackUpConfigStep(backup, args), ...(backup.data ?? []).flatMap(data => data.steps)]
  if (swarmHost !== undefined) steps.push(buildBackUpSwarmStep(backup, swarmHost))
  if (ucp) steps.push(buildBackUpUcpStep(backup, ucp))
  if (backup.registryAccess) steps.push(buildInventoryStep(backup, backup.registryAccess))
  if (dtrSource) steps.push(buildBackUpDtrMetadataStep(backup, dtrSource))
  if (dtrSource && spec.images?.kind === 'copy')
    steps.push(buildBackUpDtrImagesStep(backup, dtrSource.replica))
  if (openRegistry?.images.kind === 'copy') steps.push(buildBackUpRegistryImagesStep(backup, openRegistry))
  if ((dtrSource ?? openRegistry) && spec.images?.kind === 'snapshot')
    steps.push(buildTakeSnapshotStep(backup, spec.images.host, spec.images.command))
  const waits = swarmHost === undefined ? [] : planEngineStop(backup.topology, backup.facts, swarmHost).waits
  return chainStages(after, [...steps, buildVerifyBackupStep(backup), ...waits])
}

function buildUploadOp(backup: BackupContext, file: string, timeoutSeconds: number): Op {
  const [pathOnHost, pathInStore] = [`${backup.folder}/${file}`, `${getBackupName(backup.set)}/${file}`]
  return { keep: pathOnHost, as: pathInStore, store: backup.spec.store, timeoutSeconds }
}

/**
 * Uploads an archive, then writes a marker file on the host.
 * If the upload is interrupted, the marker is missing and the upload is repeated.
 */
function buildUploadArchiveOps(backup: BackupContext, part: PartName): readonly Op[] {
  const { set: manifest, folder } = backup
  const file = namePartFile(manifest, part)
  const markUploaded = scriptOp(MARK_UPLOADED, 'runbook-backup-kept', [folder, file], ARCHIVE_TIMEOUT_SECONDS)
  return [buildUploadOp(backup, file, ARCHIVE_TIMEOUT_SECONDS), markUploaded]
}

function buildStepForBackupPart(
  backup: BackupContext,
  part: PartName,
  host: HostName,
  fields: Pick<Step, 'kind' | 'title' | 'run' | 'takes'> & Partial<Step>,
): Step {
  return {
    ...stepDefaults,
    section: 'Backup',
    host,
    needs: [],
    goal: [buildArchiveUploadedCheck(host, backup.folder, namePartFile(backup.set, part))],
    withinSeconds: 10,
    ...fields,
    id: `backup.${part}@${host}`,
  }
}

function describeConfigBackup(
  backup: BackupContext,
): Pick<Step, 'title' | 'requires'> & { readonly script: readonly Value[] } {
  const { manager, ucp, folder, dtrSource, openRegistry } = backup
  if (!isOfSwarm(backup.set))
    return {
      title: `Save the playbook${openRegistry ? ', the certificate and the users' : ''}`,
      requires: openRegistry ? [openRegistry.acceptsPushes] : [],
      script: ['sh', '-c', ARCHIVE_REGISTRY_CONFIG, 'runbook-backup-open-papers', folder],
    }
  return {
    title: ucp
      ? 'Save the playbook, the certificate authorities, the licence and the unlock key'
      : 'Save the playbook, the certificate authority and the unlock key',
    // DTR's backup fails unless UCP lets admins schedule containers. Check that setting first, before the backup stops any manager.
    requires: [
      ucp ? buildUcpHealthyCheck(ucp, manager) : buildHasQuorumCheck(manager),
      ...(dtrSource ? [buildAdminSchedulingCheck(dtrSource.ucp, manager)] : []),
    ],
    script: ucp
      ? ['sh', '-c', ARCHIVE_UCP_CONFIG, 'runbook-backup-papers', folder, String(ucp.controllerPort)]
      : ['sh', '-c', ARCHIVE_SWARM_CONFIG, 'runbook-backup-papers', folder],
  }
}

function buildBackUpConfigStep(
  backup: BackupContext,
  { playbook, killedBackupName }: CreateBackupArgs,
): Step {
  const { manager, managers, folder, set: backupSet, spec } = backup
  const { script, ...head } = describeConfigBackup(backup)
  const objects = listSavedObjects(backupSet)
  const killedFolder = `${spec.spool}/${killedBackupName}`
  const discard = scriptOp('rm -rf "$1"', 'runbook-backup-discard', [killedFolder], 3600)
  const hostsToClean = killedBackupName ? [...listAnsweringHosts(backup.facts)].sort() : []
  return buildStepForBackupPart(backup, 'papers', manager, {
    kind: 'backup.papers',
    ...head,
    run: [
      ...hostsToClean.map(on => ({ ...discard, on })),
      { write: `${folder}/set.json`, content: `${JSON.stringify(backupSet, null, 2)}\n`, mode: '0600' },
      buildUploadOp(backup, 'set.json', 600),
      // Record the start of the backup on each manager. The backup's age is later measured from this file.
      ...managers.map((on): Op => ({
        write: `${BACKUP_RECORDS_DIR}/${backupSet.set}.begun`,
        content: `${backupSet.set}\n`,
        mode: '0600',
        on,
      })),
      { write: `${folder}/papers/playbook.yml`, content: playbook, mode: '0600' },
      ...(objects.length > 0 ? [buildSaveObjectsOp(`${folder}/papers`, objects)] : []),
      { exec: { argv: script }, timeoutSeconds: 120 },
      ...buildUploadArchiveOps(backup, 'papers'),
    ],
    takes: { p50Seconds: 5, p90Seconds: 30 },
  })
}

function buildBackUpSwarmStep(backup: BackupContext, host: HostName): Step {
  const { topology, facts, manager, managers, folder, ucp } = backup
  const hasOtherManagers = managers.length > 1
  const isManager = buildHasQuorumCheck(host)
  // Require that this manager is not the leader, since stopping the leader causes an election. Skip that requirement if the
  // playbook chose the manager, because it could remain the leader for months and block every backup.
  const asFollower = backup.spec.swarmHost === undefined && { leader: false }
  const withUnlock = createSwarmUnlockWrapperForOps(topology, facts, host)
  const recovered = [isManager, ...listPassingHealthChecks(topology, facts, host)]
  // Stopping the only manager disconnects the workers, so wait for them to reconnect.
  // A worker that does not come back is soon listed as down, which also ends the wait.
  const awaitWorkers: Op = {
    await: [{ ...factQuery(nodesSettledFact, host), is: true }],
    withinSeconds: 300,
  }
  const services = listServicesOnManager(facts, host)
    .map(({ name }) => name)
    .join(', ')
  return buildStepForBackupPart(backup, 'swarm', host, {
    kind: 'backup.swarm',
    title: `Stop Docker and archive the swarm's state on ${host}`,
    ...(services !== '' && {
      interrupts: [`${services} on ${host}`],
      notes: ['set `backup.stopEngine: false` to keep Docker running'],
    }),
    requires: [
      isManager,
      ...(hasOtherManagers
        ? [buildNodeByNameCheck(manager, host, { role: 'manager', reachability: 'reachable', ...asFollower })]
        : []),
      ...managers
        .filter(other => other !== host)
        .map(other =>
          ucp
            ? buildUcpHealthyCheck(ucp, other)
            : buildNodeByNameCheck(manager, other, { reachability: 'reachable' }),
        ),
    ],
    during: listExpectedOutagesDuringRestart(topology, host, true),
    run: [
      ...takeOutOfBalancers(topology, facts, host, ['ucp']),
      ...withUnlock([scriptOp(ARCHIVE_SWARM, 'runbook-backup-swarm', [folder], 1800)]),
      { await: recovered, withinSeconds: 900 },
      ...putBackIntoBalancers(topology, facts, host, ['ucp']),
      ...planEngineStop(topology, facts, host).revivals,
      ...buildUploadArchiveOps(backup, 'swarm'),
      ...(hasOtherManagers ? [] : [awaitWorkers]),
    ],
    goal: [buildArchiveUploadedCheck(host, folder, archiveFileName('swarm')), ...recovered],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 60, p90Seconds: 300 },
  })
}

/** Backs up UCP through its API from 3.2 on. Older versions use the installer, which stops UCP on this manager. */
function buildBackUpUcpStep(backup: BackupContext, ucp: UcpSpec): Step {
  const { topology, facts, manager: host, folder, spec, set: backupSet } = backup
  const version = backupSet.versions.ucp === '' ? ucp.version : backupSet.versions.ucp
  const common = {
    kind: 'backup.ucp',
    title: `Back up UCP ${version} on ${host}`,
    requires: [buildUcpHealthyCheck(ucp, host), { ...bootstrapperQuery(host), is: null }],
    takes: { p50Seconds: 120, p90Seconds: 900 },
  } as const
  const { image } = ucpSpecAtVersion(ucp, version)
  const saveStdout = ['sh', '-c', SAVE_STDOUT, 'runbook-backup-printed', folder, archiveFileName('ucp')]
  const installerBackup = [...buildInstallerRunArgs(['--log-driver', 'none']), image, 'backup']
  if (isVersionAtLeast(version, '3.2.0')) {
    const byApi = ['sh', '-c', BACK_UP_UCP_BY_API, 'runbook-backup-ucp', String(ucp.controllerPort), folder]
    // If the backup through UCP's API is not possible, fall back to UCP's installer. Do not fall back if there is a passphrase:
    // the installer takes it as a command-line argument, which every user on the host could read.
    const fallback = spec.passphrase ? [] : [...saveStdout, ...installerBackup, '--no-passphrase']
    const request: Value = {
      join: [
        '{',
        ...(spec.passphrase === undefined
          ? ['"noPassphrase":true']
          : ['"noPassphrase":false,"passphrase":', { json: spec.passphrase }]),
        `,"fileName":"ucp.tar","includeLogs":false,"hostPath":${JSON.stringify(`${folder}/ucp`)}}`,
      ],
    }
    const login = buildLoginBody({ username: ucp.adminUsername, password: ucp.adminPassword })
    return buildStepForBackupPart(backup, 'ucp', host, {
      ...common,
      run: [
        {
          exec: {
            argv: [...byApi, ...fallback],
            stdin: { join: [login, '\n', request, '\n'] },
          },
          timeoutSeconds: 7200,
          failsOn: FATAL_LINE,
        },
        ...buildUploadArchiveOps(backup, 'ucp'),
      ],
    })
  }
  const healthy = [buildUcpHealthyCheck(ucp, host)]
  return buildStepForBackupPart(backup, 'ucp', host, {
    ...common,
    during: [buildUcpDatabasesDownCheck(host)],
    run: [
      ...takeOutOfBalancers(topology, facts, host, ['ucp']),
      {
        exec: {
          argv: [
            ...saveStdout,
            ...['sh', '-c', ADD_NO_PASSPHRASE_FLAG, 'runbook-backup-opts-out', image],
            ...[...installerBackup, '--id', buildSwarmIdRef(host)],
          ],
        },
        timeoutSeconds: 7200,
        failsOn: FATAL_LINE,
      },
      { await: healthy, withinSeconds: 900 },
      ...putBackIntoBalancers(topology, facts, host, ['ucp']),
      ...buildUploadArchiveOps(backup, 'ucp'),
    ],
    goal: [buildArchiveUploadedCheck(host, folder, archiveFileName('ucp')), ...healthy],
    withinSeconds: 300,
    risk: 'interrupts',
  })
}

/** Backs up DTR's metadata. The archive goes to stdout, so the container needs no TTY and no log driver. */
function buildBackUpDtrMetadataStep(
  backup: BackupContext,
  dtrSource: NonNullable<BackupContext['dtrSource']>,
): Step {
  const { facts, folder } = backup
  const { replica, version } = dtrSource
  const dtr = version === '' ? dtrSource.dtr : withDtrVersion(dtrSource.dtr, version)
  const run = { ...dtrSource, dtr, manager: chooseHealthyManager(dtrSource, facts) }
  const replicaFlags = ['--existing-replica-id', replica.id]
  const command = buildBootstrapperCommand(run, 'backup', replicaFlags, undefined, ['--log-driver', 'none'])
  const saveStdout = ['sh', '-c', SAVE_STDOUT, 'runbook-backup-printed', folder, archiveFileName('dtr')]
  const { host } = replica
  return buildStepForBackupPart(backup, 'dtr', host, {
    kind: 'backup.dtr',
    title: `Archive DTR's metadata on ${host}`,
    requires: [
      buildUcpHealthyCheck(dtrSource.ucp, run.manager),
      ...buildReplicaMinVersionChecks(dtrSource, replica, dtr.version),
    ],
    run: [
      scriptOp(pullImageScript, 'runbook-dtr-image', [dtr.image], 1200),
      {
        exec: { ...command, argv: [...saveStdout, ...command.argv] },
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
        failsOn: FATAL_LINE,
      },
      ...buildUploadArchiveOps(backup, 'dtr'),
    ],
    lane: 'dtr-bootstrapper',
    takes: { p50Seconds: 120, p90Seconds: 1800 },
  })
}

/**
 * Builds the step that backs up the registry's images, either with restic or as a plain archive.
 * With restic, backUpImages.sh writes a small file that names the snapshot, and that file is uploaded instead of an archive.
 * @param resticArgs the arguments of backUpImages.sh that follow the path of that file
 */
function buildBackUpImagesStep(
  backup: BackupContext,
  host: HostName,
  archiveWithoutRestic: Command,
  resticArgs: readonly string[],
): Step {
  const { restic } = backup.spec
  const pointer = `${backup.folder}/${namePartFile(backup.set, 'images')}`
  const exec = restic
    ? buildResticCommand(restic, 'save-images', [pointer, ...resticArgs], nameSnapshot(backup.set, 'images'))
    : archiveWithoutRestic
  return buildStepForBackupPart(backup, 'images', host, {
    kind: 'backup.images',
    title: restic
      ? `Send the new images from ${host} to the restic repository`
      : `Archive the images on ${host}`,
    run: [{ exec, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }, ...buildUploadArchiveOps(backup, 'images')],
    takes: { p50Seconds: 600, p90Seconds: 7200 },
  })
}

function buildBackUpDtrImagesStep(backup: BackupContext, replica: ReplicaSpec): Step {
  const { storage } = backup.topology
  const storagePath = storage.kind === 'path' ? storage.path : ''
  const sharedStorageFlag = storage.kind === 'local' ? '' : 'shared'
  const storageArgs = [replica.id, storagePath, sharedStorageFlag]
  const archive = scriptCommand(ARCHIVE_DTR_IMAGES, 'runbook-backup-images', [backup.folder, ...storageArgs])
  return buildBackUpImagesStep(backup, replica.host, archive, storageArgs)
}

function buildBackUpRegistryImagesStep(backup: BackupContext, registry: RegistryBackup): Step {
  const { host, acceptsPushes: noGarbageCollectionCheck } = registry
  const { storage } = backup.topology
  const imageFolder = getStorageFolder(storage) ?? ''
  const nfsCacheSeconds = String(storage.kind === 'local' ? 0 : NFS_CACHE_SECONDS)
  const archiveArgs = [backup.folder, imageFolder, nfsCacheSeconds]
  const archive = scriptCommand(ARCHIVE_REGISTRY_IMAGES, 'runbook-backup-open-images', archiveArgs)
  const onlyForDtr = ''
  const resticArgs = [onlyForDtr, imageFolder, onlyForDtr, nfsCacheSeconds]
  return { ...buildBackUpImagesStep(backup, host, archive, resticArgs), requires: [noGarbageCollectionCheck] }
}

/** Builds the step that runs the user's storage snapshot command. runbook cannot see snapshots, so a marker file records success. */
function buildTakeSnapshotStep(backup: BackupContext, host: HostName, command: readonly string[]): Step {
  const { folder, set: backupSet } = backup
  const markDoneScript = `mkdir -p "$1" && ${MARK_UPLOADED}`
  return buildStepForBackupPart(backup, 'images', host, {
    kind: 'backup.snapshot',
    title: "Take a snapshot of the registry's images",
    run: [
      execOp(substituteBackupName(command, backupSet.set), ARCHIVE_TIMEOUT_SECONDS),
      scriptOp(markDoneScript, 'runbook-backup-kept', [folder, archiveFileName('images')], 60),
    ],
    takes: { p50Seconds: 60, p90Seconds: 1800 },
    inDoubt: 'ask',
  })
}
