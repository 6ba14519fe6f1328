import { getProperty, noMasking } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { Check, HostName, Json } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { parseOtherClusters, parseMarkerFileListing, markerText } from './markers.ts'
import { nfsRemainsScript } from './scripts.ts'
import {
  buildStorageAccessCommand,
  listMarkerFilesCommand,
  replicaHosts,
  toDirectlyAccessibleStorage,
  type DirectStorage,
} from './target.ts'

interface MarksArgs {
  readonly cluster: string
  readonly hosts: readonly string[]
  readonly target: DirectStorage
}

export const markersFact: Fact<
  | {
      readonly marks: Json
      readonly others?: readonly string[]
      readonly unlisted?: true
      readonly unreadable?: never
    }
  | { readonly unreadable: string; readonly others?: never; readonly unlisted?: never }
> = {
  name: 'storage.marks',
  subject: (_, host) => `the shared storage, seen from ${host}`,
  about:
    'The test files that a replica host sees in the shared storage: {marks: {host: text}}, and {others} if other clusters have test files there, or {unlisted: true} if the object store did not list the bucket. null: the directory does not exist; {unreadable: text}: the mount or the object store refused. NFS is mounted read-only in a mount namespace of its own.',
  scope: 'cluster',
  probe: args => {
    const { target, cluster, hosts } = args as unknown as MarksArgs
    return listMarkerFilesCommand(target, cluster, hosts)
  },
  parse: (exit, _, masked = noMasking) => {
    if (exit.code === 3) return null
    if (exit.code === 127) return undefined
    if (exit.code !== 0) {
      const lastError = exit.stderr.trim().split('\n').at(-1) ?? ''
      return lastError === '' ? undefined : { unreadable: masked(lastError).slice(0, 300) }
    }
    const markers = parseMarkerFileListing(exit.stdout)
    const others = parseOtherClusters(exit.stdout)
    const unlisted = /^unlisted$/m.test(exit.stdout)
    return markers && { marks: markers, ...(others.length > 0 && { others }), ...(unlisted && { unlisted }) }
  },
}

export const storageToolsFact: Fact<{
  readonly nfs: boolean
  readonly curl: boolean
  readonly sigv4: boolean
}> = {
  name: 'storage.tools',
  about:
    'The tools that a host has for checking the storage: {nfs, sigv4, curl}. nfs: mount.nfs is installed. sigv4: curl can sign S3 requests correctly (7.87 or newer).',
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', toolsScript, 'runbook-storage-tools'] }),
  parse: exit => {
    if (exit.code !== 0) return undefined
    const [, nfs, curlVersion] = /^nfs=(yes|no) curl=(\S*)$/m.exec(exit.stdout) ?? []
    if (curlVersion === undefined) return undefined
    return { nfs: nfs === 'yes', curl: curlVersion !== '', sigv4: isVersionAtLeast(curlVersion, '7.87') }
  },
}

const toolsScript = `nfs=no
for d in /sbin /usr/sbin; do [ -x "$d/mount.nfs" ] && nfs=yes; done
echo "nfs=$nfs curl=$(curl --version 2>/dev/null | sed -n '1s/^curl \\([0-9.]*\\).*/\\1/p')"`

const bucketImagesFact: Fact<'some'> = {
  name: 'storage.images',
  subject: (_, host) => `the images in the bucket, seen from ${host}`,
  about:
    "Whether the open-source registry's bucket has images, checked directly in the bucket: null or 'some'. Test images do not count.",
  scope: 'cluster',
  probe: args => {
    const { target, cluster } = args as unknown as MarksArgs
    return buildStorageAccessCommand('images', target, [cluster])
  },
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    if (stdout === 'none\n') return null
    return stdout === 'some\n' ? 'some' : undefined
  },
}

type RemainsArgs = MarksArgs & { readonly target: { readonly kind: 'nfs' }; readonly seconds?: number }

const exportContentsFact: Fact<{ readonly hasImages: boolean; readonly isEmpty: boolean }> = {
  name: 'storage.earlier',
  subject: (_, host) => `an NFS export that is not mounted, seen from ${host}`,
  about:
    'Whether an NFS export still has images: {hasImages}, and {isEmpty} if it has none. Both are false if the export cannot be mounted.',
  scope: 'cluster',
  silence: {
    // Detects an NFS server that did not respond. Only the query for a former export has a time limit (`seconds`) to detect that.
    isShownBy: ({ hasImages, isEmpty }, args) =>
      !hasImages && !isEmpty && getProperty(args, 'seconds') !== undefined,
  },
  probe(args) {
    const { target, cluster, seconds } = args as unknown as RemainsArgs
    const mount = [target.server, target.export, target.options]
    const limit = seconds === undefined ? [] : [String(seconds)]
    return { argv: ['sh', '-c', nfsRemainsScript, 'runbook-storage-remains', ...mount, cluster, ...limit] }
  },
  parse: ({ code, stdout }) => ({
    hasImages: code === 0 && stdout.includes('images'),
    isEmpty: code === 0 && !stdout.includes('images'),
  }),
}

export const storageFacts: readonly Fact[] = [
  markersFact,
  storageToolsFact,
  bucketImagesFact,
  exportContentsFact,
]

/**
 * Returns the query that checks whether an NFS export still contains images. It looks at `formerNfsUrl`, or by default at the
 * playbook's storage. Returns undefined if that storage is not NFS.
 */
export function imagesLeftInNfsExportQuery(
  topology: Topology,
  formerNfsUrl?: string,
  mountTimeoutSeconds?: number,
) {
  const storage: StorageSpec =
    formerNfsUrl === undefined ? topology.storage : { kind: 'nfs', url: formerNfsUrl }
  const nfsExport = toDirectlyAccessibleStorage(storage)
  const mountingHost = topology.registry?.hosts[0]
  if (mountingHost === undefined || nfsExport?.kind !== 'nfs') return undefined
  const withoutReadingMarkerFiles = { hosts: [] }
  const args = {
    cluster: topology.name,
    ...withoutReadingMarkerFiles,
    target: { ...nfsExport },
    ...(mountTimeoutSeconds && { seconds: mountTimeoutSeconds }),
  }
  return factQuery(exportContentsFact, mountingHost, args)
}

/**
 * Returns the query that checks whether the S3 bucket of the open-source registry contains images. Returns undefined unless the
 * storage is a bucket that hosts can read directly.
 */
export function bucketImagesQuery({ name, registry, storage }: Topology) {
  const [host] = registry?.hosts ?? []
  const target = toDirectlyAccessibleStorage(storage)
  if (host === undefined || target?.kind !== 's3') return undefined
  return factQuery(bucketImagesFact, host, { cluster: name, target: { ...target } })
}

export function storageMarkersQuery(topology: Topology, target: DirectStorage, host: HostName) {
  const args = { cluster: topology.name, hosts: replicaHosts(topology), target: { ...target } }
  return factQuery(markersFact, host, args)
}

export function buildHostSeesMarkerFilesCheck(
  topology: Topology,
  target: DirectStorage,
  host: HostName,
  writers: readonly HostName[],
): Check {
  const expectedMarkers = Object.fromEntries(
    writers.map(writer => [writer, markerText(topology.name, writer)]),
  )
  return { ...storageMarkersQuery(topology, target, host), is: { marks: expectedMarkers } }
}

export function storageToolsQuery(host: HostName) {
  return factQuery(storageToolsFact, host)
}

/** Returns checks that the storage is really shared: every replica host sees the marker file of every other host. */
export function buildSharedStorageChecks(topology: Topology, target: DirectStorage): readonly Check[] {
  const hosts = replicaHosts(topology)
  return hosts.map(host => buildHostSeesMarkerFilesCheck(topology, target, host, hosts))
}
