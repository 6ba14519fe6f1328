import type { HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { toDirectlyAccessibleStorage } from '../storage/target.ts'
import { getStorageFolder } from './config.ts'
import { loadedCopyPath, registryPaths, REGISTRY_UNIT } from './paths.ts'

function listRegistryFiles({ certificates, users, tokenServer, image }: RegistrySpec): readonly string[] {
  return [
    registryPaths.config,
    image === undefined ? registryPaths.secrets : registryPaths.image,
    ...(users === undefined ? [] : [registryPaths.users]),
    ...(tokenServer?.rootCertBundle === undefined ? [] : [registryPaths.tokenCertificates]),
    ...(tokenServer?.jwks === undefined ? [] : [registryPaths.tokenKeys]),
    ...(certificates === undefined ? [] : [registryPaths.certificate, registryPaths.key]),
  ]
}

/** Paths of the system's CA certificate bundle on Debian, Red Hat and SUSE. */
const HOST_AUTHORITIES =
  '/etc/ssl/certs/ca-certificates.crt /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem /etc/ssl/ca-bundle.pem'

/**
 * Makes the container of a registry mirror trust the host's CA certificates.
 * A copy of the host's bundle is mounted in /etc/ssl/certs, where Go reads every file.
 * The copy is a hidden file, so that runbook does not mistake it for a copy of a configuration file.
 */
function planHostAuthorities({ mirrorOf }: RegistrySpec) {
  if (mirrorOf === undefined) return { unitLine: '', options: [] }
  const copy = `${registryPaths.running}/.authorities.pem`
  return {
    unitLine: `ExecStartPre=/bin/sh -c 'cat ${HOST_AUTHORITIES} >${copy} 2>/dev/null; chmod 0444 ${copy}'\n`,
    options: ['--volume', `${copy}:/etc/ssl/certs/runbook-host.pem:ro`],
  }
}

/**
 * Renders the registry's systemd unit.
 * At each start, the unit copies the configuration files. If a file later differs from its copy, a restart is due.
 * The unit refuses to start while the shared storage is unmounted. Pushed images would land on the
 * local disk, where the other hosts cannot see them.
 */
export function renderUnit(topology: Topology, spec: RegistrySpec, host: HostName): string {
  const { name, storage } = topology
  const { port, image } = spec
  const folder = getStorageFolder(storage)
  const uid = String(spec.uid)
  const isShared = folder !== undefined && toDirectlyAccessibleStorage(storage) !== undefined
  const engine = image === undefined ? '' : ' docker.service'
  const copies = `/usr/bin/install -o ${uid} -g ${uid} -m 0400 -t ${registryPaths.running} ${[...listRegistryFiles(spec), registryPaths.unit].join(' ')}`
  const markerCheck = isShared ? `ExecStartPre=/usr/bin/test -e ${folder}/.runbook-${name}.${host}\n` : ''
  const program = `User=${uid}
Group=${uid}
EnvironmentFile=${registryPaths.secrets}
RuntimeDirectory=${REGISTRY_UNIT}
RuntimeDirectoryMode=0700
ExecStartPre=+${copies}
${markerCheck}ExecStart=/usr/bin/docker-registry serve ${loadedCopyPath(registryPaths.config)}
${port < 1024 ? 'AmbientCapabilities=CAP_NET_BIND_SERVICE\n' : ''}Restart=always
RestartSec=5
LimitNOFILE=16384
`
  const authorities = planHostAuthorities(spec)
  // The docker client forwards systemd's signals to the container, and the container's output to the journal.
  const container = `RuntimeDirectory=${REGISTRY_UNIT}
RuntimeDirectoryMode=0711
ExecStartPre=${copies}
${markerCheck}${authorities.unitLine}ExecStartPre=-/bin/sh -c 'exec docker rm --force ${REGISTRY_UNIT} >/dev/null 2>&1'
ExecStart=/usr/bin/docker ${buildDockerRunArgs(topology, spec, ['--name', REGISTRY_UNIT, ...authorities.options]).join(' ')} serve ${loadedCopyPath(registryPaths.config)}
Restart=always
RestartSec=5
`
  return `# Written by runbook for ${name}. Changes made here are replaced by the next apply.
[Unit]
Description=Registry of ${name}
Wants=network-online.target${engine}
After=network-online.target${engine}
${folder === undefined ? '' : `RequiresMountsFor=${folder}\n`}
[Service]
${image === undefined ? program : container}
[Install]
WantedBy=multi-user.target
`
}

/**
 * Returns the `docker run` arguments for the registry's container, up to the image name. OTEL_TRACES_EXPORTER=none stops version 3 from
 * looking for a trace collector.
 */
export function buildDockerRunArgs(
  { storage }: Pick<Topology, 'storage'>,
  { image = '', uid }: RegistrySpec,
  extraOptions: readonly string[] = [],
): readonly string[] {
  const folder = getStorageFolder(storage)
  return [
    ...['run', '--rm', ...extraOptions, '--network', 'host', '--userns', 'host', '--user', `${uid}:${uid}`],
    // Disable SELinux labelling, which would deny the container access to the host's files.
    ...['--security-opt', 'label=disable', '--log-driver', 'none', '--env', 'OTEL_TRACES_EXPORTER=none'],
    ...['--volume', `${registryPaths.running}:${registryPaths.running}:ro`],
    ...(folder === undefined ? [] : ['--volume', `${folder}:${folder}`]),
    image,
  ]
}
