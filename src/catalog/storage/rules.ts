import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { s3Pages, s3Rules } from './s3Rules.ts'

export const storageRulePages: readonly RulePage[] = [
  {
    code: 'RB0501',
    severity: 'error',
    title: 'Several replicas with local storage',
    why: 'DTR replicates metadata but never images. With a volume on each host, an image can be pulled from one replica and not from the next.',
    fix: 'Use nfs, s3, azure, gcs, swift, or a path on a shared file system.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/set-up-high-availability.md',
    ],
  },
  {
    code: 'RB0502',
    severity: 'error',
    title: 'DTR 2.6.0 to 2.6.3 erases tags on NFS',
    why: 'In these versions `reconfigure` and `restore` with `--nfs-storage-url` erase all tags, regardless of other options.',
    fix: 'Use 2.6.4 or later, or mount the share yourself and use a path.',
    sources: [
      'https://github.com/docker/docs/commits/main/reference/dtr/2.6/cli/reconfigure.md',
      'https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md',
    ],
  },
  {
    code: 'RB0503',
    severity: 'error',
    title: 'Not a valid NFS URL',
    why: 'The installer accepts only `nfs://host/export/path`.',
    fix: 'Write it in that form.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/external-storage/nfs.md'],
  },
  {
    code: 'RB0504',
    severity: 'error',
    title: 'NFS options need DTR 2.6',
    why: '`--nfs-options` only exists from DTR 2.6 on.',
    fix: 'Delete the options, use 2.6.4 or later, or mount the share yourself and use a path.',
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.6/cli/install.md'],
  },
  {
    code: 'RB0506',
    severity: 'note',
    title: 'The storage path must be shared',
    why: 'Every replica must see the same files under this path: a clustered or network file system, mounted on each of their hosts. Before the first join, runbook writes a marker on one host and reads it on the others.',
    fix: 'Mount the file system on every replica host, in /etc/fstab so that it is there after a restart.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/external-storage/index.md'],
  },
  {
    code: 'RB0507',
    severity: 'error',
    title: 'Endpoint and `secure` do not match',
    why: 'A store that uses plain HTTP cannot be reached over HTTPS, nor the other way round.',
    fix: 'Set `secure` to match the endpoint: true for https, false for http.',
  },
  {
    code: 'RB0508',
    severity: 'error',
    title: 'MSR 2.10 does not support Swift',
    why: 'Swift is missing from the list of storage back ends of 2.10.',
    fix: 'Use another back end; many Swift stores speak S3.',
    acceptable: true,
    sources: ['https://docs.mirantis.com/msr/2.10/compat-matrix/msr-compatibility-matrix/'],
  },
  {
    code: 'RB0509',
    severity: 'warning',
    title: "The storage's certificate is not checked",
    why: 'With `skipVerify`, anybody between registry and store can read the keys and change images.',
    fix: 'Give the store a certificate that the hosts trust, or accept the finding with a reason.',
    acceptable: true,
  },
  {
    code: 'RB0510',
    severity: 'warning',
    title: 'The NFS server is a host of the cluster',
    why: "Every replica's health check includes the storage: if this host fails, all replicas fail.",
    fix: 'Use a server outside the cluster, with a fixed address.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/use-a-load-balancer.md'],
  },
  {
    code: 'RB0511',
    severity: 'warning',
    title: 'Amazon EFS without NFS 4',
    why: 'EFS speaks NFS 4.0 and 4.1. The installer mounts the export through a volume of the engine, which does not negotiate a version: without `nfsvers` it uses NFS 3, and the mount fails.',
    fix: 'Write `storage.options`, as the message shows them (DTR 2.6 and later).',
    acceptable: true,
    sources: ['https://docs.aws.amazon.com/efs/latest/ug/mounting-fs-old.html'],
  },
  ...s3Pages,
]

const find = createFindingFactory(storageRulePages)

/** Checks the storage settings in the playbook, without contacting hosts. */
export function storageRules(topology: Topology): readonly Finding[] {
  const { storage, dtr, registry } = topology
  if (registry !== undefined && storage.kind === 's3') return checkS3Storage(topology, storage)
  if (dtr === undefined) return []
  const hasSeveralReplicas = dtr.replicas.length > 1
  switch (storage.kind) {
    case 'local':
      return applyAcceptances(
        topology,
        storageRulePages,
        hasSeveralReplicas
          ? [
              find(
                'RB0501',
                ['storage', 'kind'],
                `${dtr.replicas.length} replicas with local storage: pulls would fail at random`,
                'use nfs, s3, azure, gcs, swift or a shared path',
              ),
            ]
          : [],
      )
    case 'path':
      return hasSeveralReplicas
        ? [
            find(
              'RB0506',
              ['storage', 'path'],
              `${storage.path} must be one file system, mounted on all ${dtr.replicas.length} replica hosts`,
              'runbook proves it before the first join',
            ),
          ]
        : []
    case 'nfs':
      return applyAcceptances(
        topology,
        storageRulePages,
        checkNfsStorage(topology, storage.url, storage.options, dtr.version),
      )
    case 's3':
      return checkS3Storage(topology, storage)
    case 'swift':
      return applyAcceptances(
        topology,
        storageRulePages,
        isVersionAtLeast(dtr.version, '2.10.0')
          ? [
              find(
                'RB0508',
                ['storage', 'kind'],
                `MSR ${dtr.version} no longer lists Swift`,
                'use another back end',
              ),
            ]
          : [],
      )
    case 'azure':
    case 'gcs':
      return []
  }
}

function checkS3Storage(
  topology: Topology,
  storage: Extract<Topology['storage'], { kind: 's3' }>,
): readonly Finding[] {
  const scheme = storage.endpoint?.split(':')[0]
  const isSchemeMismatch = scheme !== undefined && (scheme === 'https') !== storage.secure
  return applyAcceptances(topology, storageRulePages, [
    ...s3Rules(topology, storage),
    ...(isSchemeMismatch
      ? [
          find(
            'RB0507',
            ['storage', 'endpoint'],
            `the endpoint is ${scheme}, and 'secure' is ${storage.secure}`,
            storage.secure ? "write https, or 'secure: false'" : "write http, or delete 'secure: false'",
          ),
        ]
      : []),
    ...(storage.skipVerify
      ? [
          find(
            'RB0509',
            ['storage', 'skipVerify'],
            "'skipVerify' trusts any certificate",
            'give the store a certificate the hosts trust',
          ),
        ]
      : []),
  ])
}

function checkNfsStorage(
  { hosts }: Topology,
  url: string,
  options: string | undefined,
  version: string,
): readonly Finding[] {
  const findings: Finding[] = []
  const match = /^nfs:\/\/([A-Za-z0-9][A-Za-z0-9.-]*)(\/[A-Za-z0-9._/-]*)$/.exec(url)
  if (match === null)
    findings.push(
      find('RB0503', ['storage', 'url'], `'${url}' is not nfs://host/export/path`, suggestNfsUrl(url)),
    )
  const server = match?.[1]
  if (
    /\.efs\.[a-z0-9-]+\.amazonaws\.com(\.cn)?$/i.test(server ?? '') &&
    !/\b(nfs)?vers=4/.test(options ?? '')
  )
    findings.push(
      find(
        'RB0511',
        ['storage', 'url'],
        "Amazon EFS speaks only NFS 4, and without options the registry's installer mounts NFS 3",
        "add 'options: nfsvers=4.1,rsize=1048576,wsize=1048576,hard,timeo=600,retrans=2,noresvport'",
      ),
    )
  const member = Object.values(hosts).find(host => host.name === server || host.address === server)
  if (member !== undefined)
    findings.push(
      find(
        'RB0510',
        ['storage', 'url'],
        `the NFS server is '${member.name}' of this playbook: when it fails, all replicas do`,
        'use a server outside the cluster',
      ),
    )
  if (isVersionAtLeast(version, '2.6.0') && !isVersionAtLeast(version, '2.6.4'))
    findings.push(
      find(
        'RB0502',
        ['dtr', 'version'],
        `DTR ${version} erases all tags when NFS storage is set again`,
        'use 2.6.4 or later',
      ),
    )
  if (options !== undefined && !isVersionAtLeast(version, '2.6.0'))
    findings.push(
      find(
        'RB0504',
        ['storage', 'options'],
        `DTR ${version} has no NFS options`,
        "delete 'options', or use 2.6.4 or later",
      ),
    )
  return findings
}

/** Suggests a valid NFS URL, converting the `server:/path` form if possible. */
export function suggestNfsUrl(url: string): string {
  const mount = /^([A-Za-z0-9.-]+):(\/(?!\/)\S+)$/.exec(url)
  return mount === null
    ? 'as in nfs://198.51.100.40/export/dtr'
    : `write nfs://${mount[1] ?? ''}${mount[2] ?? ''}`
}
