import type { Command, HostName, Json, Value } from '../../plan/step.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { buildAwsS3Endpoint } from './awsRegions.ts'
import { markerText } from './markers.ts'
import { nfsScript, pathScript, s3Script } from './scripts.ts'

/** Storage that a replica host can read and write directly, without a registry. */
export type DirectStorage =
  | { readonly kind: 'path'; readonly path: string }
  | { readonly kind: 'nfs'; readonly server: string; readonly export: string; readonly options: string }
  | {
      readonly kind: 's3'
      /** Scheme, host, bucket and root directory, without a trailing slash. */
      readonly url: string
      readonly region: string
      readonly insecure: boolean
      readonly accessKey: { readonly secret: string }
      readonly secretKey: { readonly secret: string }
    }

/**
 * Returns how hosts access the storage directly. Returns undefined for local storage, which is not shared, and for storage whose requests curl
 * cannot sign: Azure, GCS, Swift, and S3 with an instance role or version 2 signatures.
 */
export function findDirectStorage(storage: StorageSpec): DirectStorage | undefined {
  if (storage.kind === 'path') return { kind: 'path', path: storage.path.replace(/\/+$/, '') }
  if (storage.kind === 'nfs') {
    const parts = parseNfsUrl(storage.url)
    return parts && { kind: 'nfs', ...parts, options: storage.options ?? '' }
  }
  if (storage.kind === 's3' && storage.accessKey && storage.secretKey && storage.v4auth) {
    const { region, bucket, accessKey, secretKey } = storage
    const root = storage.rootDirectory.replace(/^\/+|\/+$/g, '')
    const url = `${s3EndpointUrl(storage)}/${bucket}${root === '' ? '' : `/${root}`}`
    return { kind: 's3', url, region, insecure: storage.skipVerify, accessKey, secretKey }
  }
  return undefined
}

export function parseNfsUrl(url: string): { readonly server: string; readonly export: string } | undefined {
  const match = /^nfs:\/\/(\[[^\]]+\]|[^/]+)(\/.*)$/.exec(url)
  return match?.[1] !== undefined && match[2] !== undefined
    ? { server: match[1], export: match[2] }
    : undefined
}

function s3EndpointUrl(storage: Extract<StorageSpec, { kind: 's3' }>): string {
  const given = (storage.endpoint ?? buildAwsS3Endpoint(storage)).replace(/\/+$/, '')
  return given.includes('://') ? given : `${storage.secure ? 'https' : 'http'}://${given}`
}

/** Builds the arguments of the `storage.marks` query. S3 keys appear only as secret references. */
export function marksArgs(topology: Topology, target: DirectStorage): Json {
  return { cluster: topology.name, hosts: replicaHosts(topology), target: { ...target } }
}

/** Returns the hosts that must share the storage, in playbook order. */
export function replicaHosts(topology: Topology): readonly HostName[] {
  return topology.dtr?.replicas.map(replica => replica.host) ?? topology.registry?.hosts ?? []
}

export function listMarkersCommand(
  target: DirectStorage,
  cluster: string,
  hosts: readonly HostName[],
): Command {
  if (target.kind === 'path')
    return { argv: ['sh', '-c', pathScript, 'runbook-storage-path', 'read', target.path, cluster] }
  if (target.kind === 'nfs') {
    const { server, options } = target
    return {
      argv: ['sh', '-c', nfsScript, 'runbook-storage-nfs', 'read', server, target.export, options, cluster],
    }
  }
  return { argv: [...buildS3ScriptArgv('read', target, cluster), ...hosts], stdin: s3KeysInput(target) }
}

/**
 * Builds the command that writes a host's marker. Safe to repeat.
 * @param isShared allows markers of other clusters in the storage
 */
export function writeMarkerCommand(
  target: DirectStorage,
  cluster: string,
  host: HostName,
  isShared = false,
): Command {
  const text = markerText(cluster, host)
  const shared = isShared ? ['yes'] : []
  if (target.kind === 'path') {
    return {
      argv: [
        ...['sh', '-c', pathScript, 'runbook-storage-path', 'write', target.path, cluster, host, text],
        ...shared,
      ],
    }
  }
  if (target.kind === 'nfs') {
    const args = ['write', target.server, target.export, target.options, cluster, host, text, ...shared]
    return { argv: ['sh', '-c', nfsScript, 'runbook-storage-nfs', ...args] }
  }
  return { argv: [...buildS3ScriptArgv('write', target, cluster), host, text], stdin: s3KeysInput(target) }
}

function buildS3ScriptArgv(
  mode: string,
  target: Extract<DirectStorage, { kind: 's3' }>,
  cluster: string,
): readonly string[] {
  const { url, region, insecure } = target
  return ['sh', '-c', s3Script, 'runbook-storage-s3', mode, url, region, insecure ? 'yes' : 'no', cluster]
}

function s3KeysInput(target: Extract<DirectStorage, { kind: 's3' }>): Value {
  return { join: [target.accessKey, '\n', target.secretKey, '\n'] }
}
