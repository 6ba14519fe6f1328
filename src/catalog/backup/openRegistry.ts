import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { BackupSpec, RegistrySpec, Topology } from '../../playbook/topology.ts'
import { getStorageFolder } from '../registry/config.ts'
import { askMember } from '../registry/facts.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { backupPages, restorePages } from './pages.ts'
import type { BackupSet } from './set.ts'

const createFinding = createFindingFactory([...backupPages, ...restorePages])

/** The part of a backup that covers the open-source registry, and the registry host from which it is read. */
export interface RegistryBackup {
  readonly spec: RegistrySpec
  readonly host: HostName
  readonly images: NonNullable<BackupSpec['images']>
  /** The registry's description in `set.json`. */
  readonly told: NonNullable<BackupSet['registry']>
}

/** Returns how images are backed up. Storage in a folder is copied by default. */
function imageBackupMethod({ storage, backup }: Topology): BackupSpec['images'] {
  return backup?.images ?? (getStorageFolder(storage) === undefined ? undefined : { kind: 'copy' })
}

/**
 * Plans the backup of the open-source registry. Returns undefined if there is no registry, if it is a mirror, or
 * if the playbook also has a swarm and does not set `backup.images`.
 */
export function planRegistryBackup(topology: Topology, facts: Facts): RegistryBackup | undefined {
  const { registry: spec, storage, backup } = topology
  const images = imageBackupMethod(topology)
  if (!spec || spec.mirrorOf || !images) return undefined
  if (getClusterSpec(topology) && backup?.images === undefined) return undefined
  const stateOf = (host: HostName) => lookUpAnswer(askMember(spec, host), facts)
  const host =
    spec.hosts.find(member => stateOf(member)?.serves && !stateOf(member)?.readOnly) ?? spec.hosts[0] ?? ''
  return {
    spec,
    host,
    images,
    told: {
      host,
      externalUrl: spec.externalUrl,
      storage: storage.kind === 'nfs' ? storage.url : storage.kind === 'path' ? storage.path : storage.kind,
      version: stateOf(host)?.version ?? '',
    },
  }
}

/** Returns the reachable members, each of which records the backup sets. */
export function listReachableMembers({ spec }: RegistryBackup, facts: Facts): readonly HostName[] {
  return spec.hosts.filter(
    host => facts.size === 0 || lookUpAnswer(askMember(spec, host), facts) !== undefined,
  )
}

/** Checks that the registry exists, and that the playbook says how to back up images in object storage. */
export function checkRegistryBackup(topology: Topology, facts: Facts): readonly Finding[] {
  const { registry, storage, backup } = topology
  if (!registry || registry.mirrorOf) return []
  if (
    !getClusterSpec(topology) &&
    registry.hosts.every(host => lookUpAnswer(askMember(registry, host), facts) === null)
  )
    return [
      createFinding(
        'RB0537',
        ['backup'],
        `there is no registry on ${registry.hosts.join(', ')}`,
        'run `runbook apply` to install the registry, or `runbook restore` to recover a lost registry',
      ),
    ]
  if (getStorageFolder(storage) !== undefined) return []
  const kind = backup?.images?.kind
  const help = "write 'snapshot' or 'elsewhere' under 'backup.images'"
  if (kind === 'copy')
    return [
      createFinding(
        'RB0521',
        ['backup', 'images', 'copy'],
        `images in ${storage.kind} cannot be copied, since they are not on a host's disk`,
        help,
      ),
    ]
  return kind === undefined && !getClusterSpec(topology)
    ? [
        createFinding(
          'RB0520',
          ['backup'],
          `the playbook does not say how the images in ${storage.kind} are backed up`,
          help,
        ),
      ]
    : []
}
