import { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { HostName } from '../plan/step.ts'
import { compareVersions } from '../plan/version.ts'
import { isPublicRepository, getPublicRepository } from './images.ts'
import type { LocalFileKind } from './localFile.ts'
import { playbookPages } from './pages.ts'
import type { Path } from './placed.ts'
import { assignReplicaIds } from './replicaIds.ts'
import type { Certificates, Playbook } from './schema.gen.ts'
import type {
  CertificateSpec,
  DockerSpec,
  DtrSpec,
  LoadBalancerSpec,
  LocalFile,
  SwarmSpec,
  UcpSpec,
} from './topology.ts'

const createFinding = createFindingFactory(playbookPages)

/** Host names by role: 'manager', 'worker', 'dtr', 'loadBalancer' and custom roles. */
export type Roles = { readonly [role: string]: readonly HostName[] }
/** Hashes a local file. An unreadable file is reported as a finding. */
export type Pin = (file: string, kind: LocalFileKind, path: Path) => LocalFile

/** Resolves the Docker Engine version and its hosts: the cluster members, or all hosts if there is no cluster. */
export function resolveDocker(
  { hosts, ucp, swarm, dtr, registry, docker }: Playbook,
  roles: Roles,
  pinFile: Pin,
): DockerSpec {
  const members = unique([...(roles['manager'] ?? []), ...(roles['worker'] ?? []), ...(roles['dtr'] ?? [])])
  if (docker === undefined) return { version: '', hosts: [] }
  const { install } = docker
  // Load balancers do not need Docker if it is only installed to run the registry containers.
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
          key: pinFile(install.key, 'public key', ['docker', 'install', 'key']),
        }),
      },
    }),
    ...(docker.upgrade?.through !== undefined && {
      through: [...docker.upgrade.through].sort((a, b) => compareVersions(a.version, b.version)),
    }),
  }
}

/** Resolves the `ucp` section, including the names that UCP's certificate must cover. */
export function resolveUcp(
  { hosts, ucp }: Playbook,
  roles: Roles,
  balancer: LoadBalancerSpec | undefined,
  pinFile: Pin,
  findings: Finding[],
): UcpSpec | undefined {
  if (ucp === undefined) return undefined
  const repository = resolveRepository('ucp', ucp, findings)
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
    ...(ucp.license !== undefined && { license: pinFile(ucp.license, 'license', ['ucp', 'license']) }),
    ...(ucp.certificates !== undefined && {
      certificates: resolveCertificates(ucp.certificates, ['ucp', 'certificates'], pinFile),
    }),
    extraFlags: ucp.extraFlags ?? [],
  }
}

export function resolveSwarm({ swarm }: Playbook, roles: Roles): SwarmSpec | undefined {
  if (swarm === undefined) return undefined
  const { unlockKey, ...settings } = swarm
  return {
    ...settings,
    managers: roles['manager'] ?? [],
    workers: roles['worker'] ?? [],
    ...(unlockKey !== undefined && { unlockKey: { secret: unlockKey } }),
  }
}

/** Resolves the `dtr` section, including the replica ids and the external URL. */
export function resolveDtr(
  { name, dtr, hosts }: Playbook,
  balancer: LoadBalancerSpec | undefined,
  pinFile: Pin,
  findings: Finding[],
): DtrSpec | undefined {
  if (dtr === undefined) return undefined
  const repository = resolveRepository('dtr', dtr, findings)
  const ids = assignReplicaIds(name, dtr.replicas)
  dtr.replicas.forEach(({ id, host }, i) => {
    const before = dtr.replicas.findIndex(other => other.id === id)
    if (id !== undefined && before < i)
      findings.push(
        createFinding(
          'RB0207',
          ['dtr', 'replicas', i, 'id'],
          `replica id ${id} of '${host}' is that of '${dtr.replicas[before]?.host ?? ''}' too`,
          'give each replica its own, or none: ids are then derived',
        ),
      )
  })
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
    const several = replicas.length > 1
    findings.push(
      createFinding(
        several ? 'RB0607' : 'RB0608',
        ['dtr'],
        several
          ? 'DTR has several replicas, but the playbook does not say under which name clients reach them'
          : `no 'externalUrl': the certificate will be for ${clientName}`,
        "add 'externalUrl: https://NAME', or a 'loadBalancer' with a 'dtr' name",
      ),
    )
  }
  return {
    version: dtr.version,
    repository,
    image: `${repository}/dtr:${dtr.version}`,
    replicas,
    externalUrl:
      dtr.externalUrl?.replace(/\/$/, '') ??
      `https://${clientName.includes(':') ? `[${clientName}]` : clientName}${clientPort === 443 ? '' : `:${clientPort}`}`,
    ...(dtr.certificates !== undefined && {
      certificates: resolveCertificates(dtr.certificates, ['dtr', 'certificates'], pinFile),
    }),
    extraFlags: dtr.extraFlags ?? [],
  }
}

function resolveRepository(
  product: 'ucp' | 'dtr',
  section: { readonly version: string; readonly repository?: string },
  findings: Finding[],
): string {
  const { version, repository } = section
  const expected = getPublicRepository(product, version)
  if (repository === undefined) return expected
  if (isPublicRepository(repository) && repository.replace(/^(index\.)?docker\.io\//, '') !== expected) {
    findings.push(
      createFinding(
        'RB0404',
        [product, 'repository'],
        `'${repository}' does not hold ${product}:${version}`,
        `${product} ${version} is in '${expected}'; delete 'repository' to go by the rule`,
      ),
    )
  }
  return repository
}

export function resolveCertificates(certificates: Certificates, path: Path, pinFile: Pin): CertificateSpec {
  return {
    ca: pinFile(certificates.ca, 'certificate', [...path, 'ca']),
    cert: pinFile(certificates.cert, 'certificate', [...path, 'cert']),
    key: { secret: certificates.key },
  }
}

/** Removes duplicates, keeping the first occurrence of each item. */
export function unique<T>(items: readonly T[]): T[] {
  return [...new Set(items)]
}
