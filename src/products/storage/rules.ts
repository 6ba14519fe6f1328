import { type Finding, createFinding } from '../../findings/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { S3Spec } from './awsRegions.ts'
import { checkS3Endpoint } from './s3Rules.ts'

export function listStorageRuleFindings(topology: Topology): readonly Finding[] {
  const { storage, dtr, registry } = topology
  if (storage.kind === 's3' && (dtr || registry)) return checkS3Storage(topology, storage)
  if (dtr === undefined) return []
  if (storage.kind === 'nfs') return checkNfsStorage(topology, storage.url, storage.options, dtr.version)
  const replicaCount = dtr.replicas.length
  if (storage.kind === 'local' && replicaCount > 1) {
    const message = `each of the ${replicaCount} replicas would store images on its own disk, so pulls would fail at random`
    const help = 'use nfs, s3, azure, gcs, swift or a shared path'
    return [createFinding('RB0501', ['storage', 'kind'], message, help)]
  }
  if (storage.kind === 'path' && replicaCount > 1) {
    const message = `${storage.path} must be one file system, mounted on all ${replicaCount} replica hosts`
    const help = 'runbook tests the path before the first replica joins'
    return [createFinding('RB0506', ['storage', 'path'], message, help)]
  }
  if (storage.kind === 'swift' && isVersionAtLeast(dtr.version, '2.10.0')) {
    const message = `MSR ${dtr.version} no longer lists Swift as supported storage`
    return [createFinding('RB0508', ['storage', 'kind'], message, 'use another kind of storage')]
  }
  return []
}

function checkS3Storage(topology: Topology, storage: S3Spec): readonly Finding[] {
  const findings = [...checkS3Endpoint(topology, storage)]
  const scheme = storage.endpoint?.split(':')[0]
  if (scheme !== undefined && (scheme === 'https') !== storage.secure) {
    const message = `the endpoint uses ${scheme}, but 'secure' is ${storage.secure}`
    const help = storage.secure ? "write https, or 'secure: false'" : "write http, or delete 'secure: false'"
    findings.push(createFinding('RB0507', ['storage', 'endpoint'], message, help))
  }
  if (storage.skipVerify) {
    const message = "'skipVerify' trusts any certificate"
    const help = 'give the object store a certificate that the hosts trust'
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
    const message = "Amazon EFS supports only NFS 4, but DTR's installer mounts NFS 3 unless options are set"
    const help = "add 'options: nfsvers=4.1,rsize=1048576,wsize=1048576,hard,timeo=600,retrans=2,noresvport'"
    findings.push(createFinding('RB0511', urlPath, message, help))
  }
  const serverHost = Object.values(hosts).find(host => host.name === server || host.address === server)
  if (serverHost !== undefined) {
    const message = `the NFS server is the playbook's host '${serverHost.name}': if it fails, all replicas fail`
    findings.push(createFinding('RB0510', urlPath, message, 'use a server outside the cluster'))
  }
  if (isVersionAtLeast(dtrVersion, '2.6.0') && !isVersionAtLeast(dtrVersion, '2.6.4')) {
    const message = `DTR ${dtrVersion} erases all tags when its NFS storage is reconfigured`
    findings.push(createFinding('RB0502', ['dtr', 'version'], message, 'use 2.6.4 or later'))
  }
  if (options !== undefined && !isVersionAtLeast(dtrVersion, '2.6.0')) {
    const message = `DTR ${dtrVersion} does not support NFS mount options`
    const help = "delete 'options', or use 2.6.4 or later"
    findings.push(createFinding('RB0504', ['storage', 'options'], message, help))
  }
  return findings
}

/** Returns advice for an invalid NFS URL: the corrected URL if the text is in mount's notation, otherwise an example. */
export function suggestNfsUrl(url: string): string {
  const [, server, exportPath] = /^([A-Za-z0-9.-]+):(\/(?!\/)\S+)$/.exec(url) ?? []
  return server === undefined ? 'as in nfs://198.51.100.40/export/dtr' : `write nfs://${server}${exportPath}`
}
