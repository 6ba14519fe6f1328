import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { applyAcceptances } from '../accept.ts'
import { s3Pages, checkS3Endpoint } from './s3Rules.ts'

export const storageRulePages: readonly RulePage[] = [
  {
    code: 'RB0501',
    severity: 'error',
    title: 'DTR has several replicas but no shared storage',
    why: 'DTR replicates metadata but not images. With local storage on each host, an image can only be pulled from the replica that it was pushed to.',
    fix: 'Use nfs, s3, azure, gcs, swift, or a path on a shared file system.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/set-up-high-availability.md',
    ],
  },
  {
    code: 'RB0502',
    severity: 'error',
    title: 'DTR 2.6.0 to 2.6.3 erases tags on NFS',
    why: 'In DTR 2.6.0 to 2.6.3, running `reconfigure` or `restore` with `--nfs-storage-url` erases all image tags, regardless of other options.',
    fix: 'Use 2.6.4 or later, or mount the share yourself and use a path.',
    sources: [
      'https://github.com/docker/docs/commits/main/reference/dtr/2.6/cli/reconfigure.md',
      'https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md',
    ],
  },
  {
    code: 'RB0503',
    severity: 'error',
    title: 'The storage URL is not a valid NFS URL',
    why: 'The DTR installer accepts NFS URLs only in the form `nfs://host/export/path`.',
    fix: 'Write it in that form.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/external-storage/nfs.md'],
  },
  {
    code: 'RB0504',
    severity: 'error',
    title: 'NFS mount options require DTR 2.6 or later',
    why: 'The installer flag `--nfs-options` was added in DTR 2.6.',
    fix: 'Delete the options, use 2.6.4 or later, or mount the share yourself and use a path.',
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.6/cli/install.md'],
  },
  {
    code: 'RB0506',
    severity: 'note',
    title: 'The storage path must be a file system shared by all replica hosts',
    why: 'All DTR replicas must see the same files, so the storage path must be a network or cluster file system on every host. runbook tests this by writing a file on one host and reading it on the others.',
    fix: 'Mount the file system on every replica host, in /etc/fstab so that it is there after a restart.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/external-storage/index.md'],
  },
  {
    code: 'RB0507',
    severity: 'error',
    title: "The storage endpoint's http or https contradicts the `secure` setting",
    why: 'An object store that uses plain HTTP cannot be reached over HTTPS, and vice versa.',
    fix: 'Set `secure` to match the endpoint: true for https, false for http.',
  },
  {
    code: 'RB0508',
    severity: 'error',
    title: 'MSR 2.10 does not support Swift storage',
    why: 'The MSR 2.10 documentation no longer lists Swift as a supported storage back end.',
    fix: 'Use another back end; many Swift stores speak S3.',
    acceptable: true,
    sources: ['https://docs.mirantis.com/msr/2.10/compat-matrix/msr-compatibility-matrix/'],
  },
  {
    code: 'RB0509',
    severity: 'warning',
    title: 'TLS certificate verification is disabled for the object store',
    why: 'With `skipVerify`, an attacker between the registry and the object store can read the credentials and change images.',
    fix: 'Give the store a certificate that the hosts trust, or accept the finding with a reason.',
    acceptable: true,
  },
  {
    code: 'RB0510',
    severity: 'warning',
    title: "The NFS server runs on one of the cluster's own hosts",
    why: "The health check of every DTR replica includes the storage, so all replicas fail if the NFS server's host fails.",
    fix: 'Use a server outside the cluster, with a fixed address.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/use-a-load-balancer.md'],
  },
  {
    code: 'RB0511',
    severity: 'warning',
    title: 'Amazon EFS requires NFS version 4 in the mount options',
    why: 'Amazon EFS supports only NFS 4.0 and 4.1. DTR mounts the export as a Docker volume, which uses NFS 3 unless `nfsvers` is set, so the mount fails.',
    fix: 'Write `storage.options`, as the message shows them (DTR 2.6 and later).',
    acceptable: true,
    sources: ['https://docs.aws.amazon.com/efs/latest/ug/mounting-fs-old.html'],
  },
  ...s3Pages,
]

const createFinding = createFindingFactory(storageRulePages)

/** Checks the storage settings in the playbook, without contacting hosts. */
export function listStorageRuleFindings(topology: Topology): readonly Finding[] {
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
              createFinding(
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
            createFinding(
              'RB0506',
              ['storage', 'path'],
              `${storage.path} must be one file system, mounted on all ${dtr.replicas.length} replica hosts`,
              'runbook tests the path before the first replica joins',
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
              createFinding(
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
    ...checkS3Endpoint(topology, storage),
    ...(isSchemeMismatch
      ? [
          createFinding(
            'RB0507',
            ['storage', 'endpoint'],
            `the endpoint is ${scheme}, and 'secure' is ${storage.secure}`,
            storage.secure ? "write https, or 'secure: false'" : "write http, or delete 'secure: false'",
          ),
        ]
      : []),
    ...(storage.skipVerify
      ? [
          createFinding(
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
      createFinding(
        'RB0503',
        ['storage', 'url'],
        `'${url}' is not nfs://host/export/path`,
        suggestNfsUrl(url),
      ),
    )
  const server = match?.[1]
  if (
    /\.efs\.[a-z0-9-]+\.amazonaws\.com(\.cn)?$/i.test(server ?? '') &&
    !/\b(nfs)?vers=4/.test(options ?? '')
  )
    findings.push(
      createFinding(
        'RB0511',
        ['storage', 'url'],
        "Amazon EFS speaks only NFS 4, and without options the registry's installer mounts NFS 3",
        "add 'options: nfsvers=4.1,rsize=1048576,wsize=1048576,hard,timeo=600,retrans=2,noresvport'",
      ),
    )
  const member = Object.values(hosts).find(host => host.name === server || host.address === server)
  if (member !== undefined)
    findings.push(
      createFinding(
        'RB0510',
        ['storage', 'url'],
        `the NFS server is the playbook's host '${member.name}': if it fails, all replicas fail`,
        'use a server outside the cluster',
      ),
    )
  if (isVersionAtLeast(version, '2.6.0') && !isVersionAtLeast(version, '2.6.4'))
    findings.push(
      createFinding(
        'RB0502',
        ['dtr', 'version'],
        `DTR ${version} erases all tags when NFS storage is set again`,
        'use 2.6.4 or later',
      ),
    )
  if (options !== undefined && !isVersionAtLeast(version, '2.6.0'))
    findings.push(
      createFinding(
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
