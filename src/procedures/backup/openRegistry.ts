import { findStorageReplacedByRestore } from '../../diagnosis/formerStorage.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { usesLocalFolder } from '../../diagnosis/lostShare.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty } from '../../os/text.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts, isBeforeFirstQuery } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { BackupSpec, RegistrySpec, StorageSpec, Topology } from '../../playbook/topology.ts'
import { type BackupSet, nameStorage } from '../../products/backupSets/backupSet.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { findOutdatedNfsExport, sharedMountQuery, toNfsUrl } from '../../products/registry/mount.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import { getDesiredStorageLocation } from '../../products/registry/rollout.ts'
import { runningQuery } from '../../products/registry/running.ts'

/** What to back up of the open-source registry, and from which of its hosts. */
export interface RegistryBackup {
  readonly spec: RegistrySpec
  readonly host: HostName
  /**
   * Fails during a garbage collection, which makes the registry read-only and could delete layers while they are being copied.
   */
  readonly acceptsPushes: Check
  readonly images: NonNullable<BackupSpec['images']>
  /** The registry's description in `set.json`. */
  readonly description: NonNullable<BackupSet['registry']>
}

/** Returns how the registry's images are backed up. Images in a folder are copied unless the playbook says otherwise. */
function imageBackupMethod({ storage, backup }: Topology): BackupSpec['images'] {
  return backup?.images ?? (getStorageFolder(storage) === undefined ? undefined : { kind: 'copy' })
}

/** Returns the folder or bucket that all running registry hosts use, if the playbook now names a different storage. */
function findStorageLocationBeforeEdit(topology: Topology, facts: Facts): string | undefined {
  const { registry: spec } = topology
  if (!spec || spec.mirrorOf) return undefined
  const locations = spec.hosts.flatMap(host => lookUpAnswer(runningQuery(spec, host), facts)?.storage ?? [])
  const [location] = locations
  if (!location || locations.some(other => other !== location)) return undefined
  return location === getDesiredStorageLocation(topology, spec) ? undefined : location
}

/** Returns the folder or NFS export that the registry still uses, if the playbook now names a different storage. */
function findFolderStorageBeforeEdit(topology: Topology, facts: Facts): StorageSpec | undefined {
  const filesystemDriverSetting = /^rootdirectory "([^"\\]+)"$/
  const path = filesystemDriverSetting.exec(findStorageLocationBeforeEdit(topology, facts) ?? '')?.[1]
  if (path === undefined) return undefined
  const hosts = topology.registry?.hosts ?? []
  if (path === registryPaths.data && hosts.length === 1) return { kind: 'local' }
  const currentMounts = hosts.map(host => getProperty(lookUpAnswer(sharedMountQuery(host), facts), 'now'))
  const nfsMount = currentMounts.find(mount => getProperty(mount, 'type') === 'nfs')
  const source = getProperty(nfsMount, 'source')
  const isNfsExport = path === registryPaths.shared && typeof source === 'string'
  return isNfsExport ? { kind: 'nfs', url: toNfsUrl(source) } : { kind: 'path', path }
}

/**
 * Makes the backup read the storage that the registry really uses.
 * The playbook may name a new storage that has not been applied yet.
 */
export function withStorageStillInUse(topology: Topology, facts: Facts): Topology {
  const { backup } = topology
  const folderStillInUse = findFolderStorageBeforeEdit(topology, facts)
  if (!folderStillInUse || !backup) return topology
  const isMoveToBucketPending = getStorageFolder(topology.storage) === undefined
  // The playbook relies on the new bucket's own backup (`elsewhere`), but the images have not moved there yet.
  // So copy them from the old folder.
  const reliesOnBucketsOwnBackup = isMoveToBucketPending && backup.images?.kind === 'elsewhere'
  const current = { ...topology, storage: folderStillInUse }
  return reliesOnBucketsOwnBackup ? { ...current, backup: { ...backup, images: { kind: 'copy' } } } : current
}

/** Plans the backup of the open-source registry, or returns undefined if there is none to back up. Mirrors are never backed up. */
export function planRegistryBackup(topology: Topology, facts: Facts): RegistryBackup | undefined {
  const { registry: spec, storage } = topology
  const images = imageBackupMethod(topology)
  if (!spec || spec.mirrorOf || !images) return undefined
  const stateOf = (host: HostName) => lookUpAnswer(registryMemberQuery(spec, host), facts)
  const endpointOf = (host: HostName) => lookUpAnswer(runningQuery(spec, host), facts) ?? undefined
  const writable = spec.hosts.filter(
    member =>
      stateOf(member)?.serves && !stateOf(member)?.readOnly && !usesLocalFolder(topology, facts, member),
  )
  // Prefer a host whose mount could be read, since only that shows which NFS export is backed up.
  const isStorageKnown = (host: HostName) =>
    storage.kind !== 'nfs' || lookUpAnswer(sharedMountQuery(host), facts) !== undefined
  // As a fallback, take any host with a running registry. It may still use an old port or scheme if the playbook was edited.
  const host =
    writable.find(isStorageKnown) ?? writable[0] ?? spec.hosts.find(endpointOf) ?? spec.hosts[0] ?? ''
  // If `storage` was edited but not yet applied, the backup reads the NFS export that is still mounted, so the manifest must name
  // that export.
  const outdatedExport = findOutdatedNfsExport(topology, facts, host)
  const formerStorage = findStorageReplacedByRestore(topology, facts)
  return {
    spec,
    host,
    acceptsPushes: {
      ...registryMemberQuery(spec, host, endpointOf(host)),
      is: { serves: true, readOnly: false },
    },
    images,
    description: {
      host,
      externalUrl: spec.externalUrl,
      storage: outdatedExport === undefined ? nameStorage(storage) : toNfsUrl(outdatedExport),
      ...(formerStorage !== undefined && { formerStorage }),
      version: stateOf(host)?.version ?? '',
    },
  }
}

export function listReachableRegistryHosts({ spec }: RegistryBackup, facts: Facts): readonly HostName[] {
  const areHostsUnread = isBeforeFirstQuery(facts)
  return spec.hosts.filter(
    host => areHostsUnread || lookUpAnswer(registryMemberQuery(spec, host), facts) !== undefined,
  )
}

/** Checks that the registry works, and that the playbook says how to back up images in object storage. */
export function checkRegistryBackup(topology: Topology, facts: Facts): readonly Finding[] {
  const { registry, storage, backup } = topology
  if (!registry || registry.mirrorOf) return []
  const isUninstalled = registry.hosts.every(
    host => lookUpAnswer(registryMemberQuery(registry, host), facts) === null,
  )
  if (!getClusterSpec(topology) && isUninstalled) {
    const message = `there is no registry on ${registry.hosts.join(', ')}`
    const help =
      'run `runbook apply` to install the registry, or `runbook restore` to recover a lost registry'
    return [createFinding('RB0537', ['backup'], message, help)]
  }
  const source = planRegistryBackup(topology, facts)
  const sourceState = source && lookUpAnswer(source.acceptsPushes, facts)
  if (source && sourceState !== undefined && !checkHolds(source.acceptsPushes, facts)) {
    const message = `the registry cannot be backed up: none of ${registry.hosts.join(', ')} serves and accepts pushes`
    const help = 'repair the registry first, as `runbook status FILE` advises; then make a new backup'
    return [createFinding('RB0538', ['backup'], message, help)]
  }
  const locationInUse = findStorageLocationBeforeEdit(topology, facts) ?? ''
  const isStillInBucket = /^(bucket|container) /.test(locationInUse)
  if (getStorageFolder(storage) !== undefined) {
    if (!isStillInBucket || source?.images.kind !== 'copy') return []
    const message = `the images cannot be copied, since the registry still serves them from ${locationInUse}`
    const help = "apply the change of 'storage' first, or revert it"
    return [createFinding('RB0521', ['storage'], message, help)]
  }
  const kind = backup?.images?.kind
  const help = "write 'snapshot' or 'elsewhere' under 'backup.images'"
  if (kind === 'copy') {
    const message = `images in ${storage.kind} cannot be copied, since they are not on a host's disk`
    return [createFinding('RB0521', ['backup', 'images', 'copy'], message, help)]
  }
  if (kind !== undefined || getClusterSpec(topology)) return []
  const message = `the playbook does not say how the images in ${storage.kind} are backed up`
  return [createFinding('RB0520', ['backup'], message, help)]
}
