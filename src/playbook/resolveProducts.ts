import type { HostName } from '../plan/step.ts'
import { compareVersions } from '../plan/version.ts'
import type { Certificates, Playbook } from './generated/schema.gen.ts'
import { isVendorImageRepository, getVendorImageRepository } from './images.ts'
import type { LocalFileKind, LocalFile } from './localFile.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import { assignReplicaIds } from './replicaIds.ts'
import type {
  CertificateSpec,
  DockerSpec,
  DtrSpec,
  LoadBalancerSpec,
  SwarmSpec,
  UcpSpec,
} from './topology.ts'
import { formatBaseUrl } from './urls.ts'

/** Host names by role: 'manager', 'worker', 'dtr', 'loadBalancer' and custom roles. */
export type Roles = { readonly [role: string]: readonly HostName[] }
/** Hashes a local file. An unreadable file is reported as a finding. */
export type HashLocalFile = (file: string, kind: LocalFileKind, path: Path) => LocalFile

/** Resolves the Docker Engine version and its hosts: the cluster members, or all hosts if there is no cluster. */
export function resolveDocker(
  { hosts, ucp, swarm, dtr, registry, docker }: Playbook,
  roles: Roles,
  hashLocalFile: HashLocalFile,
): DockerSpec {
  const members = unique([...(roles['manager'] ?? []), ...(roles['worker'] ?? []), ...(roles['dtr'] ?? [])])
  if (docker === undefined) return { version: '', hosts: [] }
  const { install } = docker
  // If the registry runs in containers, hosts that are only load balancers do not need Docker.
  const balancersOnly =
    registry?.image === undefined
      ? []
      : (roles['loadBalancer'] ?? []).filter(host => !registry.hosts.includes(host))
  const all = Object.keys(hosts).filter(host => !balancersOnly.includes(host))
  return {
    version: docker.version,
    hosts: (ucp ?? swarm ?? dtr) === undefined ? all.sort() : members,
    ...(install !== undefined && {
      install: {
        manager: install.manager,
        packages: install.packages,
        ...(install.source !== undefined && { source: install.source }),
        ...(install.key !== undefined && {
          key: hashLocalFile(install.key, 'public key', ['docker', 'install', 'key']),
        }),
      },
    }),
    ...(docker.upgrade?.through !== undefined && {
      through: [...docker.upgrade.through].sort((a, b) => compareVersions(a.version, b.version)),
    }),
  }
}

export function resolveUcp(
  { hosts, ucp }: Playbook,
  roles: Roles,
  balancer: LoadBalancerSpec | undefined,
  hashLocalFile: HashLocalFile,
  report: ReportFinding,
): UcpSpec | undefined {
  if (ucp === undefined) return undefined
  const repository = chooseImageRepository('ucp', ucp, report)
  const managers = roles['manager'] ?? []
  return {
    version: ucp.version,
    repository,
    image: `${repository}/ucp:${ucp.version}`,
    managers,
    workers: roles['worker'] ?? [],
    ...(ucp.keepNodes !== undefined && { keepNodes: ucp.keepNodes }),
    adminUsername: ucp.adminUsername ?? 'admin',
    adminPassword: { secret: ucp.adminPassword },
    ...(ucp.unlockKey !== undefined && { unlockKey: { secret: ucp.unlockKey } }),
    sans: unique([
      ...(balancer?.ucp === undefined ? [] : [balancer.ucp.name]),
      ...managers.flatMap(name => [name, hosts[name]?.address ?? name]),
      ...(ucp.sans ?? []),
    ]),
    controllerPort: ucp.controllerPort ?? 443,
    ...(ucp.config !== undefined && { config: ucp.config }),
    ...(ucp.upgrade !== undefined && { upgrade: ucp.upgrade }),
    podCidr: ucp.podCidr ?? '192.168.0.0/16',
    ...(ucp.license !== undefined && { license: hashLocalFile(ucp.license, 'license', ['ucp', 'license']) }),
    ...(ucp.certificates !== undefined && {
      certificates: buildCertificateSpec(ucp.certificates, ['ucp', 'certificates'], hashLocalFile),
    }),
    extraFlags: ucp.extraFlags ?? [],
  }
}

export function buildSwarmSpec({ swarm }: Playbook, roles: Roles): SwarmSpec | undefined {
  if (swarm === undefined) return undefined
  const { unlockKey, ...settings } = swarm
  return {
    ...settings,
    managers: roles['manager'] ?? [],
    workers: roles['worker'] ?? [],
    ...(unlockKey !== undefined && { unlockKey: { secret: unlockKey } }),
  }
}

export function resolveDtr(
  { name, dtr, hosts }: Playbook,
  balancer: LoadBalancerSpec | undefined,
  hashLocalFile: HashLocalFile,
  report: ReportFinding,
): DtrSpec | undefined {
  if (dtr === undefined) return undefined
  const repository = chooseImageRepository('dtr', dtr, report)
  const ids = assignReplicaIds(name, dtr.replicas)
  for (const [i, { id, host }] of dtr.replicas.entries()) {
    const earlier = dtr.replicas.slice(0, i).find(other => other.id === id)
    if (id === undefined || earlier === undefined) continue
    const message = `replica id ${id} of '${host}' is also used by '${earlier.host}'`
    const help = 'give each replica its own id, or omit the ids so that runbook generates them'
    report('RB0207', ['dtr', 'replicas', i, 'id'], message, help)
  }
  const replicas = dtr.replicas.map(replica => ({
    host: replica.host,
    id: replica.id ?? ids.get(replica.host) ?? '',
    httpPort: replica.httpPort ?? 80,
    httpsPort: replica.httpsPort ?? 443,
  }))
  const [first] = replicas
  const [clientName, clientPort] =
    balancer?.dtr === undefined
      ? [hosts[first?.host ?? '']?.address ?? '', first?.httpsPort ?? 443]
      : [balancer.dtr.name, balancer.dtr.port]
  if (dtr.externalUrl === undefined && balancer?.dtr === undefined) {
    const help = "add 'externalUrl: https://NAME', or a 'loadBalancer' with a 'dtr' name"
    const noSharedName =
      'DTR has several replicas, but the playbook has no DNS name for clients to reach them'
    if (replicas.length > 1) report('RB0607', ['dtr'], noSharedName, help)
    else report('RB0608', ['dtr'], `no 'externalUrl': the certificate will be for ${clientName}`, help)
  }
  return {
    version: dtr.version,
    repository,
    image: `${repository}/dtr:${dtr.version}`,
    replicas,
    externalUrl: dtr.externalUrl?.replace(/\/$/, '') ?? formatBaseUrl('https', clientName, clientPort),
    ...(dtr.certificates !== undefined && {
      certificates: buildCertificateSpec(dtr.certificates, ['dtr', 'certificates'], hashLocalFile),
    }),
    extraFlags: dtr.extraFlags ?? [],
    ...(dtr.moveImages === true && { moveImages: true }),
  }
}

function chooseImageRepository(
  product: 'ucp' | 'dtr',
  section: { readonly version: string; readonly repository?: string },
  report: ReportFinding,
): string {
  const { version, repository } = section
  const expected = getVendorImageRepository(product, version)
  if (repository === undefined) return expected
  if (isVendorImageRepository(repository) && repository.replace(/^(index\.)?docker\.io\//, '') !== expected) {
    const help = `${product} ${version} is in '${expected}'; delete 'repository' to use that default`
    report('RB0404', [product, 'repository'], `'${repository}' does not have ${product}:${version}`, help)
  }
  return repository
}

export function buildCertificateSpec(
  certificates: Certificates,
  path: Path,
  hashLocalFile: HashLocalFile,
): CertificateSpec {
  return {
    ca: hashLocalFile(certificates.ca, 'certificate', [...path, 'ca']),
    cert: hashLocalFile(certificates.cert, 'certificate', [...path, 'cert']),
    key: { secret: certificates.key },
  }
}

export function unique<T>(items: readonly T[]): T[] {
  return [...new Set(items)]
}
