import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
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
    title: 'A storage path works only if it is a file system shared by all DTR hosts',
    why: 'All DTR replicas must see the same files, so the storage path must be a network or cluster file system on every host. runbook tests this by writing a file on one host and reading it on the others.',
    fix: 'Mount the file system on every replica host, in /etc/fstab so that it is there after a restart.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/external-storage/index.md'],
  },
  {
    code: 'RB0507',
    severity: 'error',
    title: 'The scheme of the storage endpoint contradicts the `secure` setting',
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

export function listStorageRuleFindings(topology: Topology): readonly Finding[] {
  return downgradeAcceptedFindings(topology, storageRulePages, checkStorageSpec(topology))
}

function checkStorageSpec(topology: Topology): readonly Finding[] {
  const { storage, dtr, registry } = topology
  if (storage.kind === 's3' && (dtr || registry)) return checkS3Storage(topology, storage)
  if (dtr === undefined) return []
  if (storage.kind === 'nfs') return checkNfsStorage(topology, storage.url, storage.options, dtr.version)
  const replicaCount = dtr.replicas.length
  if (storage.kind === 'local' && replicaCount > 1) {
    const message = `${replicaCount} replicas with local storage: pulls would fail at random`
    const help = 'use nfs, s3, azure, gcs, swift or a shared path'
    return [createFinding('RB0501', ['storage', 'kind'], message, help)]
  }
  if (storage.kind === 'path' && replicaCount > 1) {
    const message = `${storage.path} must be one file system, mounted on all ${replicaCount} replica hosts`
    const help = 'runbook tests the path before the first replica joins'
    return [createFinding('RB0506', ['storage', 'path'], message, help)]
  }
  if (storage.kind === 'swift' && isVersionAtLeast(dtr.version, '2.10.0')) {
    const message = `MSR ${dtr.version} no longer lists Swift`
    return [createFinding('RB0508', ['storage', 'kind'], message, 'use another back end')]
  }
  return []
}

function checkS3Storage(
  topology: Topology,
  storage: Extract<Topology['storage'], { kind: 's3' }>,
): readonly Finding[] {
  const findings = [...checkS3Endpoint(topology, storage)]
  const scheme = storage.endpoint?.split(':')[0]
  if (scheme !== undefined && (scheme === 'https') !== storage.secure) {
    const message = `the endpoint is ${scheme}, and 'secure' is ${storage.secure}`
    const help = storage.secure ? "write https, or 'secure: false'" : "write http, or delete 'secure: false'"
    findings.push(createFinding('RB0507', ['storage', 'endpoint'], message, help))
  }
  if (storage.skipVerify) {
    const message = "'skipVerify' trusts any certificate"
    const help = 'give the store a certificate the hosts trust'
    findings.push(createFinding('RB0509', ['storage', 'skipVerify'], message, help))
  }
  return findings
}

function checkNfsStorage(
  { hosts }: Topology,
  url: string,
  options: string | undefined,
  dtrVersion: string,
): readonly Finding[] {
  const findings: Finding[] = []
  const urlPath = ['storage', 'url']
  const [, server] = /^nfs:\/\/([A-Za-z0-9][A-Za-z0-9.-]*)\/[A-Za-z0-9._/-]*$/.exec(url) ?? []
  if (server === undefined)
    findings.push(
      createFinding('RB0503', urlPath, `'${url}' is not nfs://host/export/path`, suggestNfsUrl(url)),
    )
  const isAmazonEfs = /\.efs\.[a-z0-9-]+\.amazonaws\.com(\.cn)?$/i.test(server ?? '')
  if (isAmazonEfs && !/\b(nfs)?vers=4/.test(options ?? '')) {
    const message = "Amazon EFS speaks only NFS 4, and without options the registry's installer mounts NFS 3"
    const help = "add 'options: nfsvers=4.1,rsize=1048576,wsize=1048576,hard,timeo=600,retrans=2,noresvport'"
    findings.push(createFinding('RB0511', urlPath, message, help))
  }
  const serverHost = Object.values(hosts).find(host => host.name === server || host.address === server)
  if (serverHost !== undefined) {
    const message = `the NFS server is the playbook's host '${serverHost.name}': if it fails, all replicas fail`
    findings.push(createFinding('RB0510', urlPath, message, 'use a server outside the cluster'))
  }
  if (isVersionAtLeast(dtrVersion, '2.6.0') && !isVersionAtLeast(dtrVersion, '2.6.4')) {
    const message = `DTR ${dtrVersion} erases all tags when NFS storage is set again`
    findings.push(createFinding('RB0502', ['dtr', 'version'], message, 'use 2.6.4 or later'))
  }
  if (options !== undefined && !isVersionAtLeast(dtrVersion, '2.6.0')) {
    const help = "delete 'options', or use 2.6.4 or later"
    findings.push(
      createFinding('RB0504', ['storage', 'options'], `DTR ${dtrVersion} has no NFS options`, help),
    )
  }
  return findings
}

/** Returns advice for an invalid NFS URL: the corrected URL if the text is in mount's notation, otherwise an example. */
export function suggestNfsUrl(url: string): string {
  const [, server, exportPath] = /^([A-Za-z0-9.-]+):(\/(?!\/)\S+)$/.exec(url) ?? []
  return server === undefined ? 'as in nfs://198.51.100.40/export/dtr' : `write nfs://${server}${exportPath}`
}
