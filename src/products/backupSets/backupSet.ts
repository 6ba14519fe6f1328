import type { Machine } from '../../plan/machine.ts'
import type { StorageSettings } from '../dtr/settings.ts'
import type { ArchiveCriteria } from '../../plan/step.ts'
import type { SwarmNetwork } from '../../playbook/generated/schema.gen.ts'
import type { DatabaseName } from '../../playbook/stacks.ts'
import type { BackupSpec, StorageSpec } from '../../playbook/topology.ts'
import { isPointerFile, namePointerFile, type Snapshot } from './snapshot.ts'

/** The archives of a backup, in the order in which they are created. 'papers' holds the playbook, certificates and keys. */
export type PartName = 'papers' | 'swarm' | 'ucp' | 'dtr' | 'images'

/** Describes a file in a backup that holds application data, such as a copy of a volume or a database dump. */
export interface DataPart {
  /** The name of the backed-up volume or service, such as 'volume shop_orders'. */
  readonly name: string
  readonly file: string
  readonly how: 'copy' | 'dump'
  /**
   * The kind of database, if the file was made with runbook's built-in dump commands for that database.
   * A restore uses the built-in commands for the same database, even if the playbook has changed since the backup.
   */
  readonly database?: DatabaseName
  /** The host from which the data was read. */
  readonly host: string
  /** The unit in which the amount of data is counted, such as 'files'. If there is no count, the file's size is used instead. */
  readonly unit: string
  /** When the volume was created on that host, in Unix seconds. This distinguishes it from a later volume with the same name. */
  readonly born?: number
  /**
   * The reason to suspect data loss, such as a volume that was lost and recreated since the earlier backups.
   * If this is set, the backup is flagged as showing data loss.
   */
  readonly doubt?: string
  /**
   * True if the services that write to this data were stopped during the backup.
   * Within one stack, all files with this flag show the data at the same point in time.
   */
  readonly stopped?: true
}

/** A backup's manifest, stored as `set.json`: the archives that belong to the backup, and what a restore needs to know. */
export interface BackupSet {
  /**
   * The backup's format. Format 2 stores some of the data in restic snapshots.
   * Runbook versions from before restic support neither restore nor delete such a backup.
   */
  readonly format: 'runbook.backup/1' | 'runbook.backup/2'
  /** The id of the restic repository that holds this backup's images and application data. */
  readonly restic?: string
  /** The backup's name, which is also its folder in the store, such as '20261122T223000Z-1c07'. */
  readonly set: string
  /** The playbook's name. */
  readonly cluster: string
  readonly parts: readonly PartName[]
  /** The product versions that ran when the backup was made; '' if unknown. */
  readonly versions: { readonly engine: string; readonly ucp: string; readonly dtr: string }
  /**
   * The swarm, and the manager on which it was backed up. The saved Raft log works only at that manager's address.
   * If the cluster has no swarm, `host`, `address` and `clusterId` are ''.
   */
  readonly swarm: {
    readonly host: string
    readonly address: string
    readonly clusterId: string
    /** If this swarm was created by a restore to replace a lost swarm: the cluster id of the original swarm. */
    readonly origin?: string
    /** The IP address that the manager advertised to the swarm, if it differs from `address`. */
    readonly advertised?: string
    /**
     * True if `runbook reset` wiped the cluster before this swarm was created. The swarm is then not expected to have older data.
     */
    readonly followsReset?: true
    /** Swarm objects that the playbook does not create, such as 'service cron'. Older backups lack this list. */
    readonly undeclared?: readonly string[]
    /**
     * The volumes, secrets and other needs of each swarm service that the playbook does not create.
     * If this is set, papers.tar has the specs of the objects that the playbook does not create, except for secrets.
     */
    readonly services?: { readonly [name: string]: ServiceNeeds }
    /** The settings of the overlay networks that the stacks expect to exist. Only older backups have this field. */
    readonly networks?: { readonly [name: string]: SwarmNetwork }
    /**
     * Hosts that the playbook listed as managers, but that were no longer in the swarm when the backup was made.
     * Any swarm state on those hosts is older than this backup.
     */
    readonly withoutManagers?: readonly string[]
    /**
     * Set during a restore if the swarm is taken from a newer backup: the name of that backup. It is never written to set.json.
     */
    readonly laterSet?: string
  }
  /** Whether UCP encrypted its backup archive with a passphrase. */
  readonly ucp: { readonly encrypted: boolean }
  readonly dtr?: {
    readonly host: string
    readonly replicaId: string
    readonly externalUrl: string
    /** DTR's image storage settings at the time of the backup; undefined if unknown. */
    readonly storage?: StorageSettings
  }
  readonly registry?: {
    readonly host: string
    readonly externalUrl: string
    readonly storage: string
    /**
     * The image storage that the registry used until an earlier restore switched it to the current storage.
     * The old storage may become available again, and may hold images that the current storage lacks.
     */
    readonly formerStorage?: string
    readonly version: string
  }
  /** True if the backup contains a list of the registry's image tags. */
  readonly inventory?: true
  /**
   * The playbook's `backup.images` setting at the time of the backup. Absent without a registry or without that setting.
   * It may contain snapshot commands, but a restore always runs the commands of the current playbook.
   */
  readonly images?: NonNullable<BackupSpec['images']>
  readonly data?: readonly DataPart[]
  /**
   * The addresses of the hosts that run the playbook's `services:`. They identify a cluster that has no swarm and no registry.
   */
  readonly addresses?: readonly string[]
  /** The machines of the cluster. Older backups lack this list. */
  readonly machines?: readonly Machine[]
  /** The image that each swarm service was running at the time of the backup. */
  readonly services?: { readonly [service: string]: string }
  /**
   * The deployed values of stack variables that may differ from the playbook, such as an overridden image tag.
   * The variables under `keep.variables` are included. Only single-word values are stored.
   */
  readonly variables?: { readonly [stack: string]: { readonly [variable: string]: string } }
  /**
   * For each variable that a deployment has overridden, the value that the playbook had for it, by stack.
   * The value is '' if it is unknown or is not a single word.
   */
  readonly overridden?: { readonly [stack: string]: { readonly [variable: string]: string } }
}

/** What a swarm service depends on besides its spec. A restore uses this to decide whether a new swarm may start the service. */
export type ServiceNeeds = {
  /** The local volumes that the service mounts, and the host folders that it writes to. */
  readonly volumes: readonly string[]
  readonly secrets: readonly string[]
  readonly hasOneTask: boolean
  /** True if a task that has ended is not started again. */
  readonly runsOnce: boolean
}

/** A backed-up volume or dump, with the checksum, size and item count that were saved next to the file. */
export interface StoredDataPart extends DataPart {
  readonly sha256: string
  readonly bytes: number
  readonly count: number
  /** The disk space that the data used on its host. Older backups lack this field. */
  readonly megabytes?: number
  /** The codes of the warnings that were raised while the data was copied or dumped. */
  readonly warnings?: readonly string[]
  /** Set if the data is in a restic snapshot, and the file just refers to it. `bytes` is then the size of the snapshot's data. */
  readonly snapshot?: Snapshot
  /** Set if a restore takes this file from a newer backup than the other files: the name of that newer backup. */
  readonly laterSet?: string
}

export const getBackupName = ({ set: name }: BackupSet): string => name

/**
 * Returns the cluster id of the original swarm, or '' if the backup has no swarm.
 * This id stays the same when a restore replaces a lost swarm with a new swarm.
 */
export const getSwarmOrigin = ({ swarm }: BackupSet): string => swarm.origin ?? swarm.clusterId

/** Returns an id of the backed-up cluster, or '' if there is none. The cluster's name would not do, because it is not unique. */
export function identifyCluster({ swarm, registry, addresses }: BackupSet): string {
  if (swarm.clusterId !== '') return swarm.clusterId
  return registry ? `${registry.externalUrl} ${registry.storage}` : (addresses?.join(' ') ?? '')
}

/**
 * Returns the name by which a backup identifies the registry's storage: the NFS URL, the path, or else the kind, such as 's3'.
 */
export function nameStorage(storage: StorageSpec): string {
  if (storage.kind === 'nfs') return storage.url
  return storage.kind === 'path' ? storage.path : storage.kind
}

export function substituteBackupName(command: readonly string[], backupName: string): readonly string[] {
  return command.map(arg => arg.replaceAll('{set}', backupName))
}

export function archiveFileName(part: PartName): string {
  return `${part}.tar`
}

/**
 * Returns the name of the file that holds one part of a backup, such as 'swarm.tar'.
 * If the images are stored in restic, their file is 'images.restic.json', which refers to the restic snapshot.
 */
export function namePartFile({ restic, images }: BackupSet, part: PartName): string {
  const isSnapshot = part === 'images' && images?.kind === 'copy' && restic !== undefined
  return isSnapshot ? namePointerFile(archiveFileName(part)) : archiveFileName(part)
}

/**
 * Returns the file names and the minimum number of files that a backup archive must contain to pass verification.
 * For UCP 3.2 the minimum is lower than the documented 27 files, since a real backup had only 26.
 */
export function expectedArchiveContents(
  part: PartName,
  backupSet: Pick<BackupSet, 'versions'> & Partial<Pick<BackupSet, 'parts' | 'registry'>>,
  passphrase?: { readonly secret: string },
): ArchiveCriteria {
  switch (part) {
    case 'papers': {
      if (backupSet.parts?.includes('swarm') === false)
        return { form: 'tar', entries: ['^playbook\\.yml$'], atLeast: 1 }
      const entries = ['^playbook\\.yml$', '^swarm-ca\\.pem$']
      // Expect UCP's CA certificate in the archive only if the backup includes UCP.
      return backupSet.parts?.includes('ucp') === false
        ? { form: 'tar', entries, atLeast: 2 }
        : { form: 'tar', entries: [...entries, '^ucp-ca\\.pem$'], atLeast: 3 }
    }
    case 'swarm':
      return {
        form: 'tar',
        entries: ['^swarm/state\\.json$', '^swarm/raft/', '^swarm/certificates/'],
        atLeast: 4,
      }
    case 'ucp': {
      const isOld = /^3\.[01]\./.test(backupSet.versions.ucp)
      const keys = isOld
        ? ['^ucp-node-certs/key\\.pem$']
        : [
            '(^|/)etcd\\.backup\\.db$',
            '^ucp-client-root-ca/key\\.pem$',
            '^ucp-controller-server-certs/key\\.pem$',
          ]
      const proof: ArchiveCriteria = { form: 'tar', entries: keys, atLeast: isOld ? 101 : 20 }
      return passphrase === undefined ? proof : { ...proof, passphrase }
    }
    case 'dtr': {
      const version =
        backupSet.versions.dtr === '' ? '[0-9.]+' : backupSet.versions.dtr.replaceAll('.', '\\.')
      return { form: 'tar', entries: [`^dtr-backup-v${version}(-[a-z]+)?/rethink/properties/0$`], atLeast: 1 }
    }
    case 'images':
      return backupSet.registry
        ? { form: 'images', entries: [], atLeast: 1 }
        : { form: 'tar', entries: [], atLeast: 0 }
  }
}

/** Lists the files of a backup set, each with what it must contain to pass verification. */
export function listBackupFiles(
  backupSet: BackupSet,
  passphrase?: { readonly secret: string },
): readonly { readonly file: string; readonly proof: ArchiveCriteria }[] {
  const { parts, data, inventory: hasInventory } = backupSet
  const listEntries = (part: PartName) => expectedArchiveContents(part, backupSet, passphrase)
  return [
    expectFile('set.json', expectedManifestFields),
    ...parts.map(part => expectFile(namePartFile(backupSet, part), listEntries(part))),
    ...(data ?? []).map(({ file }) => expectFile(file, anyBytes)),
    ...(hasInventory ? [expectFile(INVENTORY_FILE, expectedInventoryLines)] : []),
  ]
}

function expectFile(file: string, expectedContents: ArchiveCriteria) {
  const pointsToResticSnapshot = isPointerFile(file)
  return { file, proof: pointsToResticSnapshot ? expectedPointerFields : expectedContents }
}

const anyBytes: ArchiveCriteria = { form: 'bytes', entries: [], atLeast: 0 }

const expectedPointerFields: ArchiveCriteria = { form: 'json', entries: ['^id$'], atLeast: 6 }

const expectedInventoryLines: ArchiveCriteria = { form: 'text', entries: ['^(end|unlisted.*)$'], atLeast: 2 }

const expectedManifestFields: ArchiveCriteria = {
  form: 'json',
  entries: ['^format$', '^parts$', '^versions$', '^swarm$'],
  atLeast: 6,
}

/** True if a backup name is safe to use in a file path, and to substitute for the placeholder `{set}` in a user's command. */
export const isSetName = (name: string): boolean => /^[A-Za-z0-9][\w.-]*$/.test(name)

export const RENAME_HELP = "give the backup's folder a name of letters, digits, '.', '_' and '-'"

/**
 * Maximum number of backed-up volumes and services to list in full. A longer list is cut down, but keeps entries with problems.
 */
export const MAX_NAMED_PARTS = 5

/** The file in a backup that lists the registry's image tags. It reveals image names, so it is encrypted if the backup is. */
export const INVENTORY_FILE = 'inventory.txt'

/** True if the backed-up cluster had a swarm, whether or not the backup includes the swarm's Raft log. */
export const isOfSwarm = ({ swarm }: BackupSet): boolean => swarm.host !== ''

/** Lists the managers of the backed-up swarm. Older backups name just one manager: the host on which the swarm was backed up. */
export function listManagersOfBackup({ swarm, machines = [] }: BackupSet) {
  const others = machines.filter(({ name, roles }) => roles.includes('manager') && name !== swarm.host)
  const addresses = swarm.advertised === undefined ? [] : [swarm.advertised]
  return [{ name: swarm.host, address: swarm.address, addresses }, ...others]
}

/**
 * Lists the swarm objects that the playbook does not create, and whose specs the backup contains.
 * The names are passed as arguments to commands on a host, so names with unusual characters are left out.
 */
export function listSavedObjects({ swarm: { undeclared = [], services } }: BackupSet): readonly string[] {
  return services ? undeclared.filter(object => /^(service|network|config) \w[\w.-]*$/.test(object)) : []
}

/**
 * Lists the swarm objects that would be lost in a restore onto new machines.
 * These were created outside the playbook, and only the swarm's Raft log could bring them back completely.
 */
export function listObjectsOnlyInRaftLog(backupSet: BackupSet): readonly string[] {
  const { undeclared = [], networks = {}, services = {} } = backupSet.swarm
  const incomplete = Object.entries(services)
    .filter(([, { volumes, secrets, runsOnce }]) => runsOnce || volumes.length + secrets.length > 0)
    .map(([name]) => `service ${name}`)
  const saved = [...listSavedObjects(backupSet), ...Object.keys(networks).map(name => `network ${name}`)]
  return undeclared.filter(object => !saved.includes(object) || incomplete.includes(object))
}
