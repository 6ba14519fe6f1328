import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts, isBeforeFirstQuery } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { BackupSpec, RegistrySpec, Topology } from '../../playbook/topology.ts'
import { type BackupSet, nameStorage } from '../../products/backupSets/backupSet.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { findOutdatedNfsExport, toNfsUrl } from '../../products/registry/mount.ts'
import { runningQuery } from '../../products/registry/running.ts'

/** What to back up of the open-source registry, and from which of its hosts. */
export interface RegistryBackup {
  readonly spec: RegistrySpec
  readonly host: HostName
  /** Fails during a garbage collection, which makes the registry read-only and could delete layers under the backup. */
  readonly acceptsPushes: Check
  readonly images: NonNullable<BackupSpec['images']>
  /** The registry's description in `set.json`. */
  readonly description: NonNullable<BackupSet['registry']>
}

/** Returns how the registry's images are backed up. Images in a folder are copied unless the playbook says otherwise. */
function imageBackupMethod({ storage, backup }: Topology): BackupSpec['images'] {
  return backup?.images ?? (getStorageFolder(storage) === undefined ? undefined : { kind: 'copy' })
}

/**
 * Plans the backup of the open-source registry, or returns undefined if there is none to back up.
 * Mirrors are never backed up. A registry next to a swarm is backed up only if the playbook sets `backup.images`.
 */
export function planRegistryBackup(topology: Topology, facts: Facts): RegistryBackup | undefined {
  const { registry: spec, storage, backup } = topology
  const images = imageBackupMethod(topology)
  if (!spec || spec.mirrorOf || !images) return undefined
  if (getClusterSpec(topology) && backup?.images === undefined) return undefined
  const stateOf = (host: HostName) => lookUpAnswer(registryMemberQuery(spec, host), facts)
  const endpointOf = (host: HostName) => lookUpAnswer(runningQuery(spec, host), facts) ?? undefined
  // A member that has not been restarted since an edit of the playbook still answers at its former port or scheme.
  const host =
    spec.hosts.find(member => stateOf(member)?.serves && !stateOf(member)?.readOnly) ??
    spec.hosts.find(endpointOf) ??
    spec.hosts[0] ??
    ''
  // The images come from the export that is mounted, also while an edit of the storage waits.
  const outdatedExport = findOutdatedNfsExport(topology, facts, host)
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
  if (getStorageFolder(storage) !== undefined) return []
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
