import { parseDurationSeconds } from '../../plan/duration.ts'
import type { Command, HostName, Op, Value } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { DtrSpec, ReplicaSpec, StorageSpec, Topology, UcpSpec } from '../../playbook/topology.ts'
import { pickExtraFlags } from '../ucp/commands.ts'
import { buildUcpCaRef } from '../ucp/facts.ts'
import { FATAL_LINE } from '../docker/api.ts'
import { guardedRunScript, sweepScript, wipeScript } from './scripts.ts'

/**
 * The DTR commands that runbook uses, each with its documentation and DTR versions.
 * A test compares the generated commands with this list. The API calls are in test/unit/vendorApi/calls.yml.
 */
export const dtrVendorCommands = [
  {
    name: 'install',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE install --ucp-url --ucp-ca --ucp-node --replica-id --dtr-external-url',
    source:
      'docker/docs reference/dtr/2.7/cli/install.md, reference/dtr/2.6/cli/install.md, docs.mirantis.com msr/2.9/cli-ref/install',
    versions: '2.6 to 2.10',
  },
  {
    name: 'join',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE join --ucp-url --ucp-ca --ucp-node --existing-replica-id --replica-id',
    source: 'docker/docs reference/dtr/2.7/cli/join.md, docs.mirantis.com msr/2.9/cli-ref/join',
    versions: '2.6 to 2.10',
  },
  {
    name: 'remove',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE remove --ucp-url --ucp-ca --existing-replica-id --replica-ids',
    source:
      'docker/docs reference/dtr/2.7/cli/remove.md, ee/dtr/admin/disaster-recovery/repair-a-single-replica.md, docs.mirantis.com msr/2.9/cli-ref/remove',
    versions: '2.6 to 2.10',
  },
  {
    name: 'destroy',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE destroy --ucp-url --ucp-ca --replica-id',
    source: 'docker/docs reference/dtr/2.7/cli/destroy.md, Mirantis/launchpad',
    versions: '2.6 to 2.10',
  },
  {
    name: 'upgrade',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE upgrade --ucp-url --ucp-ca --existing-replica-id',
    source:
      'docker/docs reference/dtr/2.7/cli/upgrade.md, ee/dtr/admin/upgrade.md, docs.mirantis.com msr/2.9/cli-ref/upgrade',
    versions: '2.6 to 2.10; --max-wait from 2.8 on',
  },
  {
    name: 'reconfigure',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE reconfigure --ucp-url --ucp-ca --existing-replica-id [--dtr-external-url] [--dtr-ca --dtr-cert] [--replica-http-port --replica-https-port] [--nfs-storage-url|--dtr-storage-volume --storage-migrated]',
    source:
      'docker/docs reference/dtr/2.7/cli/reconfigure.md, captured output. With the balancer as --ucp-url: HewlettPackard/Docker-SimpliVity',
    versions: '2.6 to 2.10; --storage-migrated from 2.6.4',
  },
  {
    name: 'emergency-repair',
    form: 'docker run --rm -e UCP_USERNAME -e UCP_PASSWORD IMAGE emergency-repair --ucp-url --ucp-ca --existing-replica-id --yes [--overlay-subnet]',
    source:
      'docker/docs reference/dtr/2.7/cli/emergency-repair.md, ee/dtr/admin/disaster-recovery/repair-a-cluster.md. No capture of its output was found: what it did is read from the registry. Never with --prune, which deletes the volumes of the others',
    versions: '2.6 to 2.10',
  },
  {
    name: 'backup',
    form: 'docker run --rm --log-driver none -e UCP_USERNAME -e UCP_PASSWORD IMAGE backup --ucp-url --ucp-ca --existing-replica-id',
    source: 'docker/docs reference/dtr/2.7/cli/backup.md, ee/dtr/admin/disaster-recovery/create-a-backup.md',
    versions: '2.6 to 2.10',
  },
  {
    name: 'restore',
    form: 'docker run --rm -i --log-driver none -e UCP_USERNAME -e UCP_PASSWORD IMAGE restore --ucp-url --ucp-ca --ucp-node --replica-id --dtr-external-url --dtr-use-default-storage|--dtr-storage-volume|--nfs-storage-url [--dtr-ca --dtr-cert]',
    source:
      'docker/docs reference/dtr/2.7/cli/restore.md, ee/dtr/admin/disaster-recovery/restore-from-backup.md; no --nfs-options. Whether certificates of the archive or of the flags count is unconfirmed',
    versions: '2.6 to 2.10',
  },
] as const

/** Timeout of one run of DTR's installer. Installs and joins were seen to take 100 to 183 s, without image pulls. */
export const BOOTSTRAPPER_TIMEOUT_SECONDS = 1800

export const installerOpDefaults = { timeoutSeconds: BOOTSTRAPPER_TIMEOUT_SECONDS, failsOn: FATAL_LINE }

/** Returns the direct URL of a UCP manager, because DTR's installer can fail with HTTP 504 if it reaches UCP through a load balancer. */
export function buildManagerUrl(topology: Topology, ucp: UcpSpec, manager: HostName): string {
  const address = topology.hosts[manager]?.address ?? manager
  const host = address.includes(':') ? `[${address}]` : address
  return `https://${host}${ucp.controllerPort === 443 ? '' : `:${ucp.controllerPort}`}`
}

/** Settings that every command of the bootstrapper (DTR's installer image) needs. */
export interface BootstrapperContext {
  readonly topology: Topology
  readonly ucp: UcpSpec
  readonly dtr: DtrSpec
  readonly manager: HostName
  /**
   * The host and port at which DTR's installer connects to UCP. Defaults to the address of `manager`.
   * After the installer's `reconfigure` command, DTR keeps using this address to verify logins.
   */
  readonly ucpAddress?: string
}

export function buildInstallCommand(installer: BootstrapperContext, replica: ReplicaSpec): Command {
  const { dtr, topology } = installer
  return buildNewReplicaCommand(installer, replica, 'install', [
    '--dtr-external-url',
    dtr.externalUrl,
    ...buildPortFlags(replica),
    ...buildStorageFlags(topology.storage),
    ...buildCertificateFlags(dtr),
    ...dtr.extraFlags.filter(flag => ![...JOIN_ONLY_FLAGS, MAX_WAIT].includes(flag.split('=')[0] ?? '')),
  ])
}

/** Flags that DTR's `join` command accepts and its `install` command rejects. */
const JOIN_ONLY_FLAGS = ['--skip-network-test', '--unsafe-join']
/** The flag that tells DTR's `upgrade` command (2.8 and later) how long to wait for a large database to start. */
const MAX_WAIT = '--max-wait'

/** Builds DTR's `join` command. The new replica inherits storage and settings from `existingReplica`. */
export function buildJoinCommand(
  installer: BootstrapperContext,
  replica: ReplicaSpec,
  existingReplica: ReplicaSpec,
): Command {
  const acceptedFlags = [...JOIN_ONLY_FLAGS, '--replica-rethinkdb-cache-mb', '--debug']
  const flags = [...buildPortFlags(replica), ...pickExtraFlags(installer.dtr, acceptedFlags)]
  return buildNewReplicaCommand(installer, replica, 'join', [
    '--existing-replica-id',
    existingReplica.id,
    ...flags,
  ])
}

const REPLICA_DATA = "a replica's volumes, with its copy of DTR's database and any images on its disk"

/** Builds DTR's `remove` command, which deletes replicas from the database and from their hosts. All others must be healthy. */
export function buildRemoveCommand(
  installer: BootstrapperContext,
  via: ReplicaSpec,
  ids: readonly string[],
): Command {
  const flags = ['--existing-replica-id', via.id, '--replica-ids', ids.join(',')]
  return { ...buildBootstrapperCommand(installer, 'remove', flags), deletes: REPLICA_DATA }
}

/** Builds DTR's `destroy` command, which deletes a replica's containers and volumes but not its database entry. */
export function buildDestroyCommand(installer: BootstrapperContext, id: string): Command {
  return { ...buildBootstrapperCommand(installer, 'destroy', ['--replica-id', id]), deletes: REPLICA_DATA }
}

export function buildWipeReplicaOp({ id }: Pick<ReplicaSpec, 'id'>): Op {
  const argv = ['sh', '-c', wipeScript, 'runbook-dtr-wipe', id]
  return { exec: { argv, deletes: REPLICA_DATA }, timeoutSeconds: 300 }
}

export const sweepDtrOp: Op = {
  exec: { argv: ['sh', '-c', sweepScript, 'runbook-dtr-sweep'], deletes: REPLICA_DATA },
  timeoutSeconds: 600,
}

export function buildUpgradeCommand(installer: BootstrapperContext, existingReplica: ReplicaSpec): Command {
  const flags = ['--existing-replica-id', existingReplica.id, ...buildMaxWaitFlags(installer.dtr)]
  return buildBootstrapperCommand(installer, 'upgrade', flags)
}

function buildMaxWaitFlags(dtr: DtrSpec): readonly string[] {
  return isVersionAtLeast(dtr.version, '2.8.0') ? pickExtraFlags(dtr, [MAX_WAIT]) : []
}

/** Converts the value of DTR's `--max-wait` flag, a Go duration such as '1h30m', to seconds. */
export function parseMaxWaitSeconds(dtr: DtrSpec): number {
  return parseDurationSeconds(buildMaxWaitFlags(dtr).join())
}

export function buildReconfigureCommand(
  installer: BootstrapperContext,
  replica: ReplicaSpec,
  flags: readonly Value[],
  tlsKey?: { readonly secret: string },
): Command {
  const allFlags = ['--existing-replica-id', replica.id, ...flags]
  return buildBootstrapperCommand(installer, 'reconfigure', allFlags, tlsKey)
}

/** Builds DTR's `emergency-repair` command, which drops all replicas except `survivor` but keeps their volumes. */
export function buildEmergencyRepairCommand(installer: BootstrapperContext, survivor: ReplicaSpec): Command {
  // An emergency repair may recreate DTR's overlay network, so it needs the configured subnet.
  const subnetFlags = pickExtraFlags(installer.dtr, ['--overlay-subnet'])
  const flags = ['--existing-replica-id', survivor.id, '--yes', ...subnetFlags]
  const deletes = "the tags and settings in DTR's database that only the dropped replicas have"
  return { ...buildBootstrapperCommand(installer, 'emergency-repair', flags), deletes }
}

/** Builds DTR's `install` or `join` command, wrapped in a script that first cleans up after an interrupted run. */
function buildNewReplicaCommand(
  installer: BootstrapperContext,
  replica: ReplicaSpec,
  verb: 'install' | 'join',
  flags: readonly Value[],
): Command {
  const tlsKey = verb === 'install' ? installer.dtr.certificates?.key : undefined
  const target = ['--ucp-node', buildHostnameFactRef(replica.host), '--replica-id', replica.id]
  const command = buildBootstrapperCommand(installer, verb, [...target, ...flags], tlsKey)
  const script = ['sh', '-c', guardedRunScript, `runbook-dtr-${verb}`, replica.id]
  return { ...command, argv: [...script, ...command.argv] }
}

/** Builds a `docker run` of DTR's installer image. Secrets are passed as environment variables. */
export function buildBootstrapperCommand(
  { topology, ucp, dtr, manager, ucpAddress }: BootstrapperContext,
  verb: string,
  flags: readonly Value[],
  tlsKey?: { readonly secret: string },
  dockerRunFlags: readonly string[] = [],
): Command {
  const env = {
    UCP_USERNAME: ucp.adminUsername,
    UCP_PASSWORD: ucp.adminPassword,
    // The vendor renamed DTR_KEY to MSR_KEY along with the product, so both variables are set.
    ...(tlsKey && { DTR_KEY: tlsKey, MSR_KEY: tlsKey }),
  }
  const envFlags = Object.keys(env).flatMap(name => ['-e', name])
  const dockerRun = ['docker', 'run', '--rm', ...dockerRunFlags, ...envFlags, dtr.image]
  const ucpUrl = ucpAddress === undefined ? buildManagerUrl(topology, ucp, manager) : `https://${ucpAddress}`
  return {
    argv: [...dockerRun, verb, '--ucp-url', ucpUrl, '--ucp-ca', buildUcpCaRef(ucp, manager), ...flags],
    env,
  }
}

/** DTR's installer needs the node name that `docker node ls` shows, which is the machine's hostname. */
function buildHostnameFactRef(host: HostName): Value {
  return { fact: { fact: 'os.machine', host }, pick: 'hostname' }
}

export function buildPortFlags({ httpPort, httpsPort }: ReplicaSpec): readonly string[] {
  return ['--replica-http-port', String(httpPort), '--replica-https-port', String(httpsPort)]
}

/** Returns the installer flags for the playbook's TLS certificate. Without them, DTR generates its own. */
export function buildCertificateFlags({ certificates }: DtrSpec): readonly Value[] {
  return certificates ? ['--dtr-ca', certificates.ca, '--dtr-cert', certificates.cert] : []
}

/** Returns the `reconfigure` flags that move DTR to an NFS export without erasing its image tags. */
export function buildNfsMigrationFlags(storage: Extract<StorageSpec, { kind: 'nfs' }>): readonly string[] {
  return [...buildStorageFlags(storage), '--storage-migrated']
}

/** Returns the storage flags for DTR's installer. Object stores such as S3 have none; they are set through the API. */
function buildStorageFlags(storage: StorageSpec): readonly string[] {
  if (storage.kind === 'path') return ['--dtr-storage-volume', storage.path]
  if (storage.kind !== 'nfs') return []
  const mountFlags = storage.options === undefined ? [] : ['--nfs-options', storage.options]
  return ['--nfs-storage-url', storage.url, ...mountFlags]
}
