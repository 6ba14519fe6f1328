// Restores the backup of one environment, the original, into another environment, the copy.
import { existsSync, realpathSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { rebaseSecret } from '../../playbook/basePaths.ts'
import { createLocalFileReader } from '../../playbook/read.ts'
import type { BackupSpec, Topology } from '../../playbook/topology.ts'
import { checkPlaybooksAreApart, type CopyExtent } from '../../procedures/copy/findings.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import { withOwnClients } from '../../procedures/copy/clients.ts'
import { describeOriginal } from '../../procedures/copy/original.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { requireNoErrorFindings } from '../observe/readHosts.ts'
import { requireBackupSpec } from './backups.ts'
import { mayRestore } from '../../diagnosis/backupOwner.ts'
import { type BackupSet, nameStorage } from '../../products/backupSets/backupSet.ts'

/**
 * Rewrites the paths and secret references in a playbook's `backup` section,
 * so that they resolve to the same files from another folder.
 */
function withBackupSeenFrom(otherFolder: string, { topology, folder }: ValidPlaybook): Topology {
  if (!topology.backup) return topology
  const rebase = (key: string, value: unknown): unknown => {
    if (typeof value !== 'string') return value
    if (key === 'secret' && folder !== otherFolder)
      return rebaseSecret(value, relative(otherFolder, folder), createLocalFileReader(otherFolder))
    if (key !== 'directory' && key !== 'file') return value
    const path = resolve(folder, value)
    return existsSync(path) ? realpathSync(path) : path
  }
  return { ...topology, backup: JSON.parse(JSON.stringify(topology.backup), rebase) as BackupSpec }
}

/**
 * Prepares to restore the backup of one cluster (`playbook`) into a second cluster (`copy`). Returns the second cluster's
 * playbook, extended with the first cluster's addresses and backup settings.
 * @throws CommandError 'refused' if the two playbooks share something that must differ, such as the name
 */
export function withOriginal(
  copy: ValidPlaybook,
  playbook: ValidPlaybook,
  extent: CopyExtent,
): ValidPlaybook {
  const topology = withBackupSeenFrom(copy.folder, playbook)
  const { name } = topology
  const original = describeOriginal(topology, copy.topology)
  const { store, restic, passphrase, spool, maxAgeSeconds, images } = requireBackupSpec({
    ...playbook,
    topology,
  })
  const findings = checkPlaybooksAreApart(withBackupSeenFrom(copy.folder, copy), topology, original, extent)
  requireNoErrorFindings({ findings: downgradeAcceptedFindings(copy.topology, findings) })
  if ('host' in store)
    throw new CommandError(
      'refused',
      `${name} keeps its backups on its host ${store.host}, but a copy of a cluster never connects to the original's hosts`,
      `mount ${store.path} on this machine, and name it as 'backup.to.directory' in a copy of ${playbook.file}`,
    )
  const backup = {
    ...{ store, maxAgeSeconds, spool: copy.topology.backup?.spool ?? spool },
    ...(restic && { restic }),
    ...(passphrase && { passphrase }),
    ...(images && { images: withoutSnapshot(images) }),
  }
  const { cluster } = copy
  const resolveWith: NonNullable<typeof cluster>['resolveWith'] = async (...recorded) => {
    const applied = await cluster?.resolveWith(...recorded)
    return applied && { ...withOwnClients(topology, applied), original, backup }
  }
  return {
    ...copy,
    topology: { ...withOwnClients(topology, copy.topology), original, backup },
    ...(cluster && { cluster: { ...cluster, resolveWith } }),
  }
}

/**
 * When restoring into a second cluster, never restore a storage snapshot, since that would roll back the storage of the original
 * cluster.
 */
function withoutSnapshot(images: NonNullable<BackupSpec['images']>): typeof images {
  return images.kind === 'snapshot' ? { kind: 'elsewhere', where: 'a snapshot of the storage' } : images
}

/**
 * A restore normally looks for newer images in the storage that the backup was made from. A restore into a second cluster must
 * not touch the original cluster's storage, so this removes that storage's address from the backup's metadata.
 */
function withoutStorageOfOriginal(
  { dtr, registry, images, ...rest }: BackupSet,
  { storage }: Topology,
): BackupSet {
  return {
    ...rest,
    ...(dtr && { dtr: { host: dtr.host, replicaId: dtr.replicaId, externalUrl: dtr.externalUrl } }),
    ...(registry && {
      registry: {
        host: registry.host,
        externalUrl: registry.externalUrl,
        storage: nameStorage(storage),
        version: registry.version,
      },
    }),
    ...(images && { images: withoutSnapshot(images) }),
  }
}

/**
 * Adapts a backup of the original cluster so that it can be restored into a second cluster (`copy`).
 * @throws CommandError 'refused' if the backup was not made of the original cluster
 */
export function toSourceOfCopy(source: RestoreSource, copy: ValidPlaybook): RestoreSource {
  const { set: name } = source.set
  const originalName = copy.topology.original?.name
  if (!mayRestore(copy.topology, source.set))
    throw new CommandError(
      'refused',
      `backup ${name} is not a backup of ${originalName}`,
      'back up that cluster, or choose one of its backups with --backup',
    )
  const { store, restic, passphrase, spool } = requireBackupSpec(copy)
  return {
    ...{ ...source, store, spool },
    set: withoutStorageOfOriginal(source.set, copy.topology),
    ...(restic && { restic }),
    ...(source.passphrase && passphrase && { passphrase }),
  }
}
