import { factQuery } from '../../plan/fact.ts'
import type { Command, HostName, Op, Value } from '../../plan/step.ts'
import type { Topology, UcpSpec, CertificateSpec } from '../../playbook/topology.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import { FATAL_LINE } from '../docker/api.ts'
import { containerFact } from '../docker/facts.ts'
import { buildNodeIdRef } from '../docker/swarmChecks.ts'
import {
  CERTIFICATE_PUT,
  CLEANUP_SCRIPT,
  CONFIG_GET,
  CONFIG_SET,
  LICENSE_PUT,
  RELEASE_WORKER_SCRIPT,
} from './scripts.ts'

/** Vendor commands used for UCP, with sources and versions. The API calls are in test/unit/vendorApi/calls.yml. */
export const ucpVendorCommands = [
  {
    name: 'install',
    form: 'docker container run --rm --name ucp --security-opt label=disable -v /var/run/docker.sock:/var/run/docker.sock IMAGE install …',
    source: 'docker/docs reference/ucp/3.2/cli/install.md, reference/ucp/3.1/cli/install.md',
    versions: '3.1 and later 3.x; Mirantis keeps flags and names',
  },
  {
    name: 'upgrade',
    form: 'docker container run --rm --name ucp --security-opt label=disable -v /var/run/docker.sock:/var/run/docker.sock NEW_IMAGE upgrade --id SWARM …',
    source:
      'docker/docs reference/ucp/3.2/cli/upgrade.md, Mirantis/launchpad for the id. The manual gives --admin-username and --admin-password without their variables; that of UCP 1.1 names those of install, which are used, so that no password is an argument: unconfirmed for 3.x',
    versions: '3.0 and later 3.x; 3.3 and later want a recent backup, or --force-recent-backup',
  },
  {
    name: 'release',
    form: 'docker node update --label-rm com.docker.ucp.upgrade-hold NODE',
    source: 'docker/docs reference/ucp/3.2/cli/upgrade.md, ee/ucp/admin/install/upgrade.md',
    versions: 'after upgrade --manual-worker-upgrade; 3.2 and later',
  },
  {
    name: 'uninstall-ucp',
    form: 'docker container run --rm --name ucp --security-opt label=disable -v /var/run/docker.sock:/var/run/docker.sock IMAGE uninstall-ucp --id SWARM --purge-config',
    source: 'docker/docs reference/ucp/3.2/cli/uninstall-ucp.md, Mirantis/launchpad',
    versions: '3.1 and later 3.x',
  },
  {
    name: 'join',
    form: 'docker swarm join, as POST /swarm/join on the engine of the new node so that the token is no argument',
    source: 'docker/docs engine/swarm/admin_guide.md, the API of the engine',
    versions: 'all engines with swarm mode',
  },
  {
    name: 'certificates',
    form: 'ca.pem, cert.pem, key.pem in volume ucp-controller-server-certs before install --external-server-cert',
    source: 'docker/docs ee/ucp/admin/configure/use-your-own-tls-certificates.md, Mirantis/launchpad',
    versions: '3.x',
  },
] as const

/** UCP's installer must run in a container with this name. As a result, two installers cannot run on a host at the same time. */
const BOOTSTRAPPER = 'ucp'

export function bootstrapperQuery(host: HostName) {
  return factQuery(containerFact, host, { name: BOOTSTRAPPER })
}

/** Path to which the licence file is copied on the first manager, for UCP's installer to read. */
export const LICENSE_PATH = '/etc/runbook/docker_subscription.lic'
export const CERTIFICATE_VOLUME = 'ucp-controller-server-certs'

export function buildInstallCommand(topology: Topology, ucp: UcpSpec, host: HostName): Command {
  const license = ucp.license ? ['--volume', `${LICENSE_PATH}:/config/docker_subscription.lic`] : []
  return {
    argv: [
      ...buildInstallerRunArgs(['--env', 'UCP_ADMIN_USER', '--env', 'UCP_ADMIN_PASSWORD']),
      ...license,
      ucp.image,
      'install',
      '--host-address',
      topology.hosts[host]?.address ?? host,
      ...ucp.sans.flatMap(san => ['--san', san]),
      '--controller-port',
      String(ucp.controllerPort),
      '--pod-cidr',
      ucp.podCidr,
      ...(ucp.certificates ? ['--external-server-cert'] : []),
      ...ucp.extraFlags,
      ...buildPullNeverFlags(ucp),
    ],
    env: { UCP_ADMIN_USER: ucp.adminUsername, UCP_ADMIN_PASSWORD: ucp.adminPassword },
  }
}

/**
 * Builds `ucp upgrade`. The password is passed as an environment variable.
 * UCP's 3.x manual documents that variable only for `ucp install`.
 */
export function buildUpgradeCommand(ucp: UcpSpec, host: HostName, mayPull = false): Command {
  return {
    argv: [
      ...buildInstallerRunArgs(['--env', 'UCP_ADMIN_USER', '--env', 'UCP_ADMIN_PASSWORD']),
      ucp.image,
      'upgrade',
      '--id',
      buildSwarmIdRef(host),
      ...(getWorkerBatchSize(ucp) === undefined ? [] : ['--manual-worker-upgrade']),
      ...(ucp.upgrade?.forceRecentBackup === true && isVersionAtLeast(ucp.version, '3.3.0')
        ? ['--force-recent-backup']
        : []),
      ...pickExtraFlags(ucp, ['--force-minimums', '--pull']),
      ...(mayPull ? [] : buildPullNeverFlags(ucp)),
    ],
    env: { UCP_ADMIN_USER: ucp.adminUsername, UCP_ADMIN_PASSWORD: ucp.adminPassword },
  }
}

/** Returns `--pull never` for UCP's installer, because earlier steps pull the images. A `--pull` flag in the playbook takes precedence. */
function buildPullNeverFlags(ucp: UcpSpec): readonly string[] {
  return pickExtraFlags(ucp, ['--pull']).length > 0 ? [] : ['--pull', 'never']
}

/** Returns how many UCP workers to upgrade at a time. Undefined if the playbook sets no limit, or UCP is older than 3.2. */
export function getWorkerBatchSize({ upgrade, version }: UcpSpec): number | undefined {
  return isVersionAtLeast(version, '3.2.0') ? upgrade?.workersAtOnce : undefined
}

export function pickExtraFlags(
  { extraFlags }: Pick<UcpSpec, 'extraFlags'>,
  names: readonly string[],
): readonly string[] {
  return extraFlags.filter(flag => names.includes(flag.split('=')[0] ?? ''))
}

/** Builds `uninstall-ucp`, which removes UCP from all nodes and deletes its swarm configs. */
export function buildUninstallCommand(image: string, host: HostName): Command {
  const flags = ['--id', buildSwarmIdRef(host), '--purge-config']
  return {
    argv: [...buildInstallerRunArgs([]), image, 'uninstall-ucp', ...flags],
    deletes: "UCP's accounts, settings and certificates",
  }
}

/** Returns the `docker run` arguments for UCP's installer. SELinux labels are disabled to allow socket access. */
export function buildInstallerRunArgs(extraArgs: readonly string[]): readonly string[] {
  const socket = '/var/run/docker.sock:/var/run/docker.sock'
  return [
    ...['docker', 'container', 'run', '--rm', '--name', BOOTSTRAPPER],
    ...['--security-opt', 'label=disable', ...extraArgs, '--volume', socket],
  ]
}

/** Builds the command that lets UCP upgrade a worker, by removing the worker's upgrade-hold label on a manager. */
export function buildReleaseWorkerCommand(worker: HostName): Command {
  return { argv: ['sh', '-c', RELEASE_WORKER_SCRIPT, 'runbook-ucp-release', buildNodeIdRef(worker)] }
}

/** Returns a reference to the swarm's cluster id, which is also UCP's instance id. */
export function buildSwarmIdRef(host: HostName): Value {
  return { fact: { fact: 'docker.swarm', host }, pick: 'clusterId' }
}

/** Runs UCP's installer. The timeout is one hour because a first run may pull images. */
export function runInstallerOp(command: Command): Op {
  return { exec: command, timeoutSeconds: 3600, failsOn: FATAL_LINE }
}

export function buildLoginBody(credentials: { readonly username: string; readonly password: Value }): Value {
  const { username, password } = credentials
  return { join: [`{"username":${JSON.stringify(username)},"password":`, { json: password }, '}'] }
}

export function buildGetConfigCommand(
  port: number,
  section: string,
  credentials: { readonly username: string; readonly password: Value },
): Command {
  return {
    argv: ['sh', '-c', CONFIG_GET, 'runbook-ucp-config-get', String(port), section],
    stdin: buildLoginBody(credentials),
  }
}

/** Builds the command that sets one key of UCP's configuration. `value` is a TOML literal. */
export function buildSetConfigCommand(
  port: number,
  { section, key, value }: { readonly section: string; readonly key: string; readonly value: string },
  ucp: UcpSpec,
): Command {
  return {
    argv: ['sh', '-c', CONFIG_SET, 'runbook-ucp-config-set', String(port), section, key, value],
    stdin: buildLoginBody({ username: ucp.adminUsername, password: ucp.adminPassword }),
  }
}

export function buildUploadLicenseCommand(
  ucp: UcpSpec,
  license: { readonly file: string; readonly sha256: string },
): Command {
  const login = buildLoginBody({ username: ucp.adminUsername, password: ucp.adminPassword })
  return {
    argv: ['sh', '-c', LICENSE_PUT, 'runbook-ucp-license-put', String(ucp.controllerPort)],
    stdin: { join: [login, '\n', license] },
  }
}

/** Builds the command that writes a PEM file to UCP's certificate volume. */
export function buildWriteCertificateCommand(
  name: 'ca.pem' | 'cert.pem' | 'key.pem',
  content: Value,
): Command {
  return { argv: ['sh', '-c', CERTIFICATE_PUT, 'runbook-ucp-certificate-put', name], stdin: content }
}

export function buildWriteCertificateOps({ ca, cert, key }: CertificateSpec): readonly Op[] {
  return [
    buildWriteCertificateCommand('ca.pem', { file: ca.file, sha256: ca.sha256 }),
    buildWriteCertificateCommand('cert.pem', { file: cert.file, sha256: cert.sha256 }),
    buildWriteCertificateCommand('key.pem', key),
  ].map(command => ({ exec: command, timeoutSeconds: 60 }))
}

/** Deletes UCP's containers and volumes on a host that is in no swarm. */
export const sweepUcpOp: Op = {
  exec: { argv: ['sh', '-c', CLEANUP_SCRIPT, 'runbook-ucp-sweep'], deletes: "UCP's volumes on a host" },
  timeoutSeconds: 300,
}
