import type { Check, HostName, Op, Step, StepId, Value } from '../../../plan/step.ts'
import { isVersionAtLeast } from '../../../plan/version.ts'
import type { UcpSpec } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { createUnlockWrapper } from '../../docker/unlock.ts'
import { engineRestartOutageChecks } from '../../docker/upgrade.ts'
import { listPassingHealthChecks } from '../../docker/voters.ts'
import { withDtrVersion } from '../../dtr/upgradePath.ts'
import { buildBootstrapperCommand } from '../../dtr/commands.ts'
import { chooseHealthyManager, buildReplicaMinVersionChecks } from '../../dtr/questions.ts'
import { pullImageScript } from '../../dtr/scripts.ts'
import { putBackIntoBalancers, takeOutOfBalancers } from '../../loadBalancer/drain.ts'
import { stepDefaults } from '../../os/steps.ts'
import { getStorageFolder } from '../../registry/config.ts'
import { askMember } from '../../registry/facts.ts'
import { buildSeesLeaderCheck } from '../../swarm/plays/forceNewCluster.ts'
import {
  buildDatabasesDownCheck,
  buildUcpHealthyCheck,
  buildNodeByNameCheck,
  buildAdminSchedulingCheck,
} from '../../ucp/cluster.ts'
import {
  askBootstrapper,
  buildLoginBody,
  buildInstallerRunArgs,
  buildSwarmIdRef,
} from '../../ucp/commands.ts'
import { ucpSpecAtVersion } from '../../ucp/hops.ts'
import { buildArchiveUploadedCheck, BACKUP_RECORDS_DIR } from '../facts.ts'
import type { RegistryBackup } from '../openRegistry.ts'
import { ARCHIVE_REGISTRY_IMAGES, ARCHIVE_REGISTRY_CONFIG, NFS_CACHE_SECONDS } from '../openScripts.ts'
import type { BackupContext } from '../plan.ts'
import {
  IMAGES,
  MARK_UPLOADED,
  ADD_NO_PASSPHRASE_FLAG,
  PAPERS,
  SAVE_STDOUT,
  ARCHIVE_SWARM,
  SWARM_PAPERS,
  UCP,
} from '../scripts.ts'
import { archiveFileName, type PartName } from '../set.ts'
import { ARCHIVE_TIMEOUT_SECONDS, buildVerifyBackupStep } from './verify.ts'

/** The playbook file, which is stored in the backup set. */
export interface CreateBackupArgs {
  readonly playbook: { readonly file: string; readonly sha256: string }
}

/** Returns the backup steps in the order of the vendor's manual, so that no archive is older than the one before it. */
export function buildBackupSteps(
  backup: BackupContext,
  args: CreateBackupArgs,
  after: readonly StepId[],
): readonly Step[] {
  const { registry, open, swarmHost, spec } = backup
  const steps: Step[] = []
  const add = (make: (needs: readonly StepId[]) => Step): void => {
    const last = steps.at(-1)
    steps.push(make(last ? [last.id] : after))
  }
  add(needs => buildBackUpConfigStep(backup, args, needs))
  if (swarmHost !== undefined) add(needs => buildBackUpSwarmStep(backup, swarmHost, needs))
  const wanted = backup.ucp
  if (wanted) add(needs => buildBackUpUcpStep(backup, wanted, needs))
  if (registry) add(needs => buildBackUpDtrMetadataStep(backup, registry, needs))
  if (registry && spec.images?.kind === 'copy')
    add(needs => buildBackUpDtrImagesStep(backup, registry, needs))
  if (open?.images.kind === 'copy') add(needs => buildBackUpRegistryImagesStep(backup, open, needs))
  if ((registry ?? open) && spec.images?.kind === 'snapshot') {
    const { host, command } = spec.images
    add(needs => buildTakeSnapshotStep(backup, host, command, needs))
  }
  add(needs => buildVerifyBackupStep(backup, needs))
  return steps
}

/** Uploads an archive to the store. The marker is written last, so that an interrupted upload is repeated. */
function buildUploadArchiveOps({ spec, set, folder }: BackupContext, part: PartName): readonly Op[] {
  const file = archiveFileName(part)
  return [
    {
      keep: `${folder}/${file}`,
      as: `${set.set}/${file}`,
      store: spec.store,
      timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
    },
    { exec: { argv: ['sh', '-c', MARK_UPLOADED, 'runbook-backup-kept', folder, file] }, timeoutSeconds: 60 },
  ]
}

function buildBackupStep(
  backup: BackupContext,
  part: PartName,
  host: HostName,
  needs: readonly StepId[],
  fields: Pick<Step, 'title' | 'requires' | 'run' | 'takes'> & Partial<Step> & { readonly kind: string },
): Step {
  return {
    ...stepDefaults,
    section: 'Backup',
    host,
    needs,
    goal: [buildArchiveUploadedCheck(host, backup.folder, archiveFileName(part))],
    withinSeconds: 10,
    ...fields,
    id: `backup.${part}@${host}`,
  }
}

/** Returns the title, preconditions and script of the step that saves the configuration. */
function describeConfigBackup({
  manager,
  ucp,
  folder,
  registry,
  open,
  swarmHost,
}: BackupContext): Pick<Step, 'title' | 'requires'> & { readonly script: readonly Value[] } {
  if (swarmHost === undefined)
    return {
      title: 'Save the playbook, the certificate and the users',
      requires: open ? [buildAcceptsPushesCheck(open)] : [],
      script: ['sh', '-c', ARCHIVE_REGISTRY_CONFIG, 'runbook-backup-open-papers', folder],
    }
  return {
    title: ucp
      ? 'Save the playbook, the certificate authorities, the licence and the unlock key'
      : 'Save the playbook, the certificate authority and the unlock key',
    // Check DTR's precondition now, to avoid stopping a manager for a backup that cannot complete.
    requires: [
      ucp ? buildUcpHealthyCheck(ucp, manager) : buildSeesLeaderCheck(manager),
      ...(registry ? [buildAdminSchedulingCheck(registry.ucp, manager)] : []),
    ],
    script: ucp
      ? ['sh', '-c', PAPERS, 'runbook-backup-papers', folder, String(ucp.controllerPort)]
      : ['sh', '-c', SWARM_PAPERS, 'runbook-backup-papers', folder],
  }
}

/** Checks that the registry is writable. It is read-only during garbage collection, which may delete needed layers. */
function buildAcceptsPushesCheck({ spec, host }: RegistryBackup): Check {
  return { ...askMember(spec, host), is: { serves: true, readOnly: false } }
}

function buildBackUpConfigStep(
  backup: BackupContext,
  { playbook }: CreateBackupArgs,
  needs: readonly StepId[],
): Step {
  const { manager, managers, folder, set, spec } = backup
  const { script, ...head } = describeConfigBackup(backup)
  return buildBackupStep(backup, 'papers', manager, needs, {
    kind: 'backup.papers',
    ...head,
    run: [
      { write: `${folder}/set.json`, content: `${JSON.stringify(set, null, 2)}\n`, mode: '0600' },
      {
        keep: `${folder}/set.json`,
        as: `${set.set}/set.json`,
        store: spec.store,
        timeoutSeconds: 600,
      },
      // Write a marker file on each manager.
      // The backup's age is measured from this file, not from the backup's completion.
      ...managers.map((on): Op => ({
        write: `${BACKUP_RECORDS_DIR}/${set.set}.begun`,
        content: `${set.set}\n`,
        mode: '0600',
        on,
      })),
      { write: `${folder}/papers/playbook.yml`, content: playbook, mode: '0600' },
      { exec: { argv: script }, timeoutSeconds: 120 },
      ...buildUploadArchiveOps(backup, 'papers'),
    ],
    takes: { p50Seconds: 5, p90Seconds: 30 },
  })
}

function buildBackUpSwarmStep(backup: BackupContext, host: HostName, needs: readonly StepId[]): Step {
  const { topology, facts, manager, managers, folder, ucp } = backup
  const hasOtherManagers = managers.length > 1
  const isManager: Check = {
    fact: 'docker.swarm',
    host,
    is: { state: 'active', manager: true, quorum: true },
  }
  const recovered = [isManager, ...listPassingHealthChecks(topology, facts, host)]
  return buildBackupStep(backup, 'swarm', host, needs, {
    kind: 'backup.swarm',
    title: `Archive the swarm's state on ${host}, with its engine stopped`,
    requires: [
      isManager,
      // The manager must not be the leader, unless it is the only manager.
      ...(hasOtherManagers
        ? [buildNodeByNameCheck(manager, host, { role: 'manager', reachability: 'reachable', leader: false })]
        : []),
      ...managers
        .filter(other => other !== host)
        .map(other =>
          ucp
            ? buildUcpHealthyCheck(ucp, other)
            : buildNodeByNameCheck(manager, other, { reachability: 'reachable' }),
        ),
    ],
    during: engineRestartOutageChecks(topology, host, true),
    run: [
      ...takeOutOfBalancers(topology, facts, host, ['ucp']),
      ...createUnlockWrapper(
        topology,
        facts,
        host,
      )([
        { exec: { argv: ['sh', '-c', ARCHIVE_SWARM, 'runbook-backup-swarm', folder] }, timeoutSeconds: 1800 },
      ]),
      { await: recovered, withinSeconds: 900 },
      ...putBackIntoBalancers(topology, facts, host, ['ucp']),
      ...buildUploadArchiveOps(backup, 'swarm'),
    ],
    goal: [buildArchiveUploadedCheck(host, folder, archiveFileName('swarm')), ...recovered],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 60, p90Seconds: 300 },
  })
}

/** Backs up UCP through its API from 3.2 on. Older versions use the installer, which stops UCP on this manager. */
function buildBackUpUcpStep(backup: BackupContext, wanted: UcpSpec, needs: readonly StepId[]): Step {
  const { topology, facts, manager: host, folder, spec, set } = backup
  const version = set.versions.ucp === '' ? wanted.version : set.versions.ucp
  const common = {
    kind: 'backup.ucp',
    title: `Let UCP ${version} make its own backup on ${host}`,
    requires: [buildUcpHealthyCheck(wanted, host), { ...askBootstrapper(host), is: null }],
    takes: { p50Seconds: 120, p90Seconds: 900 },
  } as const
  if (isVersionAtLeast(version, '3.2.0')) {
    const request: Value = {
      join: [
        '{',
        ...(spec.passphrase === undefined
          ? ['"noPassphrase":true']
          : ['"noPassphrase":false,"passphrase":', { json: spec.passphrase }]),
        `,"fileName":"ucp.tar","includeLogs":false,"hostPath":${JSON.stringify(`${folder}/ucp`)}}`,
      ],
    }
    const login = buildLoginBody({ username: wanted.adminUsername, password: wanted.adminPassword })
    return buildBackupStep(backup, 'ucp', host, needs, {
      ...common,
      run: [
        {
          exec: {
            argv: ['sh', '-c', UCP, 'runbook-backup-ucp', String(wanted.controllerPort), folder],
            stdin: { join: [login, '\n', request, '\n'] },
          },
          timeoutSeconds: 7200,
        },
        ...buildUploadArchiveOps(backup, 'ucp'),
      ],
    })
  }
  const { image } = ucpSpecAtVersion(wanted, version)
  const healthy = [buildUcpHealthyCheck(wanted, host)]
  return buildBackupStep(backup, 'ucp', host, needs, {
    ...common,
    during: [buildDatabasesDownCheck(host)],
    run: [
      ...takeOutOfBalancers(topology, facts, host, ['ucp']),
      {
        exec: {
          argv: [
            ...['sh', '-c', SAVE_STDOUT, 'runbook-backup-printed', folder, archiveFileName('ucp')],
            ...['sh', '-c', ADD_NO_PASSPHRASE_FLAG, 'runbook-backup-opts-out', image],
            ...buildInstallerRunArgs(['--log-driver', 'none']),
            ...[image, 'backup', '--id', buildSwarmIdRef(host)],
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
  registry: NonNullable<BackupContext['registry']>,
  needs: readonly StepId[],
): Step {
  const { facts, folder } = backup
  const { replica, version } = registry
  const dtr = version === '' ? registry.dtr : withDtrVersion(registry.dtr, version)
  const run = { ...registry, dtr, manager: chooseHealthyManager(registry, facts) }
  const command = buildBootstrapperCommand(run, 'backup', ['--existing-replica-id', replica.id], undefined, [
    '--log-driver',
    'none',
  ])
  const { host } = replica
  return buildBackupStep(backup, 'dtr', host, needs, {
    kind: 'backup.dtr',
    title: `Archive the registry's metadata through replica ${replica.id} on ${host}`,
    requires: [
      buildUcpHealthyCheck(registry.ucp, run.manager),
      ...buildReplicaMinVersionChecks(registry, replica, dtr.version),
    ],
    run: [
      {
        exec: { argv: ['sh', '-c', pullImageScript, 'runbook-dtr-image', dtr.image] },
        timeoutSeconds: 1200,
      },
      {
        exec: {
          ...command,
          argv: [
            ...['sh', '-c', SAVE_STDOUT, 'runbook-backup-printed', folder, archiveFileName('dtr')],
            ...command.argv,
          ],
        },
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
        failsOn: FATAL_LINE,
      },
      ...buildUploadArchiveOps(backup, 'dtr'),
    ],
    lane: 'dtr-bootstrapper',
    takes: { p50Seconds: 120, p90Seconds: 1800 },
  })
}

function buildBackUpDtrImagesStep(
  backup: BackupContext,
  registry: NonNullable<BackupContext['registry']>,
  needs: readonly StepId[],
): Step {
  const { topology, folder } = backup
  const { replica } = registry
  const { storage } = topology
  const place = storage.kind === 'path' ? storage.path : ''
  const shared = storage.kind === 'local' ? '' : 'shared'
  return buildBackupStep(backup, 'images', replica.host, needs, {
    kind: 'backup.images',
    title: `Archive the images as ${replica.host} sees them`,
    requires: [],
    run: [
      {
        exec: { argv: ['sh', '-c', IMAGES, 'runbook-backup-images', folder, replica.id, place, shared] },
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      },
      ...buildUploadArchiveOps(backup, 'images'),
    ],
    takes: { p50Seconds: 600, p90Seconds: 7200 },
  })
}

/** Archives the open registry's images from one member while clients keep pushing. */
function buildBackUpRegistryImagesStep(
  backup: BackupContext,
  open: RegistryBackup,
  needs: readonly StepId[],
): Step {
  const { topology, folder } = backup
  const { storage } = topology
  const seconds = storage.kind === 'local' ? 0 : NFS_CACHE_SECONDS
  const scriptArgs = [folder, getStorageFolder(storage) ?? '', String(seconds)]
  return buildBackupStep(backup, 'images', open.host, needs, {
    kind: 'backup.images',
    title: `Archive the images as ${open.host} sees them`,
    requires: [buildAcceptsPushesCheck(open)],
    run: [
      {
        exec: { argv: ['sh', '-c', ARCHIVE_REGISTRY_IMAGES, 'runbook-backup-open-images', ...scriptArgs] },
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      },
      ...buildUploadArchiveOps(backup, 'images'),
    ],
    takes: { p50Seconds: 600, p90Seconds: 7200 },
  })
}

/**
 * Builds the step that runs the user's snapshot command.
 * A snapshot cannot be inspected, so a marker file records success.
 */
function buildTakeSnapshotStep(
  backup: BackupContext,
  host: HostName,
  command: readonly string[],
  needs: readonly StepId[],
): Step {
  const { folder, set } = backup
  return {
    ...buildBackupStep(backup, 'images', host, needs, {
      kind: 'backup.snapshot',
      title: 'Take a snapshot of the images',
      requires: [],
      run: [
        {
          exec: { argv: command.map(word => word.replaceAll('{set}', set.set)) },
          timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
        },
        {
          exec: {
            argv: [
              'sh',
              '-c',
              `mkdir -p "$1" && ${MARK_UPLOADED}`,
              'runbook-backup-kept',
              folder,
              archiveFileName('images'),
            ],
          },
          timeoutSeconds: 60,
        },
      ],
      takes: { p50Seconds: 60, p90Seconds: 1800 },
    }),
    inDoubt: 'ask',
  }
}
