import { scriptCommand } from '../../os/scriptCall.ts'
import { quote } from '../../plan/quote.ts'
import type { Command, HostName } from '../../plan/step.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { buildAwsS3Endpoint, type S3Spec } from './awsRegions.ts'
import { markerText } from './markers.ts'
import {
  boundedPathScript,
  nfsScript,
  pathScript,
  REFUSE_VOLUME_QUERIES,
  s3Script,
  SILENT_SERVER_GUARD,
} from './scripts.ts'

/** Storage that a replica host can read and write directly, without a registry. */
export type DirectStorage =
  | { readonly kind: 'path'; readonly path: string }
  | { readonly kind: 'nfs'; readonly server: string; readonly export: string; readonly options: string }
  | {
      readonly kind: 's3'
      /** The URL of the images in S3, including bucket and root directory, without a trailing slash. */
      readonly url: string
      readonly region: string
      readonly insecure: boolean
      readonly accessKey: { readonly secret: string }
      readonly secretKey: { readonly secret: string }
    }

/**
 * Returns how a host can access the shared storage directly, without going through the registry.
 * Returns undefined if the storage is local, or if curl cannot sign requests for it.
 * curl cannot sign for Azure, GCS and Swift, nor for S3 with an instance role or version 2 signatures.
 */
export function toDirectlyAccessibleStorage(storage: StorageSpec): DirectStorage | undefined {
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

/**
 * Builds shell code that tests once whether the storage's file server responds, and sets `$silent_storage` if it does not.
 * The queries that follow can then fail at once, and need not each wait for a timeout.
 */
export function buildSilentServerGuard({ storage: spec, dtr }: Pick<Topology, 'storage' | 'dtr'>): string {
  const target = toDirectlyAccessibleStorage(spec)
  if (!target || target.kind === 's3') return ''
  const storage = quote(
    target.kind === 'path' ? target.path : `${target.server}:${target.export.replace(/\/$/, '')}`,
  )
  const shield = `silent_storage=${storage}\n${dtr && target.kind === 'nfs' ? REFUSE_VOLUME_QUERIES : ''}`
  return `storage=${storage} shield=${quote(shield)}\n${SILENT_SERVER_GUARD}\n`
}

export function parseNfsUrl(url: string): { readonly server: string; readonly export: string } | undefined {
  const [, server, exportPath] = /^nfs:\/\/(\[[^\]]+\]|[^/]+)(\/.*)$/.exec(url) ?? []
  return server === undefined || exportPath === undefined ? undefined : { server, export: exportPath }
}

export function s3EndpointUrl(storage: S3Spec): string {
  const given = (storage.endpoint ?? buildAwsS3Endpoint(storage)).replace(/\/+$/, '')
  return given.includes('://') ? given : `${storage.secure ? 'https' : 'http'}://${given}`
}

/** Returns the hosts of DTR or of the open-source registry, in playbook order. */
export function replicaHosts(topology: Topology): readonly HostName[] {
  return topology.dtr?.replicas.map(replica => replica.host) ?? topology.registry?.hosts ?? []
}

export function listMarkerFilesCommand(
  target: DirectStorage,
  cluster: string,
  hosts: readonly HostName[],
): Command {
  const markersToFetchByName = target.kind === 's3' ? hosts : []
  return buildStorageAccessCommand('read', target, [cluster, ...markersToFetchByName])
}

/**
 * Builds the command that writes a host's marker file to the storage.
 * @param isShared true if other clusters may use the same storage
 */
export function writeMarkerFileCommand(
  target: DirectStorage,
  cluster: string,
  host: HostName,
  isShared = false,
  registryUid?: number,
): Command {
  const ofFolder = target.kind === 's3' ? [] : [isShared ? 'yes' : 'no', String(registryUid ?? '')]
  return buildStorageAccessCommand('write', target, [cluster, host, markerText(cluster, host), ...ofFolder])
}

export function buildStorageAccessCommand(
  mode: 'read' | 'write' | 'images',
  target: DirectStorage,
  args: readonly string[],
): Command {
  if (target.kind === 'path') {
    const script = mode === 'read' ? boundedPathScript : pathScript
    return scriptCommand(script, 'runbook-storage-path', [mode, target.path, ...args])
  }
  if (target.kind === 'nfs') {
    const nfsMount = [target.server, target.export, target.options]
    return scriptCommand(nfsScript, 'runbook-storage-nfs', [mode, ...nfsMount, ...args])
  }
  const s3Bucket = [target.url, target.region, target.insecure ? 'yes' : 'no']
  const stdin = { join: [target.accessKey, '\n', target.secretKey, '\n'] }
  return { ...scriptCommand(s3Script, 'runbook-storage-s3', [mode, ...s3Bucket, ...args]), stdin }
}
