/** Chooses what is restored from which backup. `status`, `repair`, `recover`, `restore` and drills all use this choice. */

import { type BackupSet, archiveFileName, getSwarmOrigin } from '../products/backupSets/backupSet.ts'
import {
  type ListedBackup,
  type WantedData,
  explainDamage,
  explainFailedRestoreTrial,
  explainShrinking,
  isMarked,
  isSoundBackup,
  isTrustedFor,
  showsDataLossOf,
} from './soundBackups.ts'
import type { Loss } from './loss.ts'
import type { Topology } from '../playbook/topology.ts'
import { isFromPresentManager, isBackupOf } from './backupOwner.ts'
import { nameMaker } from './lineage.ts'

/** What a restore has to bring back. An empty object selects the cluster's best backup. */
export interface RestoreNeed<Backup = ListedBackup> {
  /** The backup that the user named, or that was chosen earlier. */
  readonly name?: string
  readonly wanted?: WantedData | undefined
  /** The part of the cluster that is lost. */
  readonly loss?: Pick<Loss, 'isRestorableFrom'> | undefined
  /**
   * Only backups that pass this filter can be chosen. The caller should not remove the other backups from the list, because they
   * are still needed to work out which cluster has replaced which.
   */
  readonly accepts?: ((backup: Backup) => boolean) | undefined
}

type Complete<Backup> = Backup & { readonly set: BackupSet }

/**
 * The backups that a restore reads. It may need several: a newer backup that is damaged or shows data loss in one volume can
 * still have the newest good copy of another volume.
 */
interface RestoreChoice<Backup> {
  /**
   * The main backup. Everything is restored from it, except for the data that the fields below take from newer backups.
   * As a last resort, this can be a damaged backup, or a backup made by a cluster that had already been replaced.
   */
  readonly source: Backup
  /** Maps the name of a volume or service to a backup that is newer than the main backup and has a good copy of that data. */
  readonly laterData: ReadonlyMap<string, Backup>
  /**
   * A newer backup that has the swarm's newest configs and secrets. Used only without UCP.
   * `laterSwarm` is the same, but considers only backups from managers that are still in the playbook.
   */
  readonly newestSwarm: Backup | undefined
  readonly laterSwarm: Backup | undefined
  /**
   * An older backup of the swarm, from a manager that is still in the playbook. Used only without UCP.
   * It is never chosen automatically, because restoring it would lose more data.
   */
  readonly earlierSwarm: Backup | undefined
  /**
   * A newer backup that lacks some images, but may have images that were pushed after the main backup.
   * It is safe to restore on top of the main backup, because a restore of the open-source registry never removes tags.
   */
  readonly laterImages: Backup | undefined
}

/** The cluster to restore, and a function that tells whether a backup belongs to that cluster. */
interface Owner {
  readonly topology: Topology
  readonly isOwn: (backup: Complete<ListedBackup>) => boolean
}

const isOfReplacedCluster = ({ replacedAt }: ListedBackup): boolean => replacedAt !== undefined

/** The files of a backup that are needed to restore the swarm. The 'papers' archive contains the swarm's unlock key. */
export const SWARM_FILES = ['set.json', archiveFileName('papers'), archiveFileName('swarm')]

/**
 * Chooses the backups to restore from. Returns undefined if there is no suitable backup.
 * @param newestFirst every backup in the backup store
 */
export function chooseRestore<Backup extends ListedBackup>(
  topology: Topology,
  newestFirst: readonly Backup[],
  need: RestoreNeed<Backup> = {},
): RestoreChoice<Complete<Backup>> | undefined {
  const complete = newestFirst.filter(
    (backup): backup is Complete<Backup> =>
      backup.missing.length === 0 && isBackupOf(topology, backup.set, 'name'),
  )
  const owner = { topology, isOwn: createOwnerTest(topology, complete) }
  const source = chooseSource(owner, complete.filter(need.accepts ?? (() => true)), need)
  if (!source) return undefined
  // An old cluster may go on making backups after a restore has replaced it with a new cluster.
  // The two clusters then have different data, so a restore never combines backups from both.
  const sets = complete.filter(backup => isOfReplacedCluster(backup) === isOfReplacedCluster(source))
  const later = sets.slice(0, sets.indexOf(source))
  // A user who skips a newer good backup wants the older data, so add nothing from newer backups in that case.
  const usable = later.some(isSoundBackup) ? [] : later
  const laterData = new Map<string, Complete<Backup>>()
  for (const { name } of source.data) {
    const newest = findNewestCopy(owner, sets, { parts: [name], isAlone: true })
    if (newest && usable.includes(newest)) laterData.set(name, newest)
  }
  const swarms = usable.filter(
    ({ set, damage }) =>
      topology.swarm &&
      [source.set, set].every(({ parts }) => parts.includes('swarm')) &&
      isBackupOf(source.set, set, 'swarm') &&
      SWARM_FILES.every(file => !damage[file]),
  )
  const undamaged = later.find(backup => explainDamage(backup) === undefined)
  return {
    source,
    laterData,
    newestSwarm: swarms[0],
    laterSwarm: swarms.find(({ set }) => isFromPresentManager(topology, set)),
    earlierSwarm: sets
      .slice(sets.indexOf(source) + 1)
      .filter(
        backup => topology.swarm && isSoundBackup(backup) && isBackupOf(source.set, backup.set, 'swarm'),
      )
      .find(({ set }) => isFromPresentManager(topology, set)),
    laterImages:
      topology.registry && source.set.images?.kind === 'copy' && undamaged && isMarked(undamaged)
        ? undamaged
        : undefined,
  }
}

export function withSwarmOf(later: Complete<ListedBackup> | undefined, backupSet: BackupSet): BackupSet {
  if (!later) return backupSet
  return { ...backupSet, versions: later.set.versions, swarm: { ...later.set.swarm, laterSet: later.name } }
}

/**
 * Returns a function that tells whether a backup belongs to this playbook's cluster.
 * The name is not enough, because other clusters may have the same name. A backup belongs to the cluster in three cases:
 * - It was made on the playbook's hosts.
 * - It is of the same swarm as a backup that was made on those hosts.
 * - It was made by a cluster that has replaced those hosts.
 */
function createOwnerTest(topology: Topology, sets: readonly Complete<ListedBackup>[]): Owner['isOwn'] {
  // Look at all backups, because the newest backup may come from a manager that is no longer in the playbook.
  const ofOwnHosts = sets.map(({ set }) => set).filter(set => isBackupOf(topology, set, 'hosts'))
  const swarmIds = ofOwnHosts.map(getSwarmOrigin).filter(id => id !== '')
  const makers = ofOwnHosts.map(nameMaker)
  return ({ set, predecessors = [] }) =>
    ofOwnHosts.includes(set) ||
    isBackupOf(topology, set, { swarmIds }) ||
    predecessors.some(name => makers.includes(name))
}

/**
 * Chooses the main backup of a restore: the backup that the user asked for by name, or else the backup with the fewest problems.
 * Backups that an old cluster made after it had been replaced are the last resort.
 */
function chooseSource<Backup extends Complete<ListedBackup>>(
  owner: Owner,
  sets: readonly Backup[],
  { name, wanted, loss }: Omit<RestoreNeed, 'accepts'>,
): Backup | undefined {
  if (name !== undefined) return sets.find(backup => backup.name === name)
  const candidates = sets.filter(({ set }) => loss?.isRestorableFrom(set) ?? true)
  const named = candidates.find(backup => backup.isNamed && canBringBack(backup, wanted))
  if (named) return named
  const current = candidates.filter(backup => !isOfReplacedCluster(backup))
  const ofReplaced = candidates.filter(isOfReplacedCluster)
  const withData =
    wanted && (findNewestCopy(owner, current, wanted) ?? findNewestCopy(owner, ofReplaced, wanted))
  const best = withData ?? sortBestFirst(owner, current)[0] ?? sortBestFirst(owner, ofReplaced)[0]
  if (!loss || !best || isOfReplacedCluster(best)) return best
  return current.find(
    backup => backup === best || (isBackupOf(best.set, backup.set, 'registry') && lacksOnlyLayers(backup)),
  )
}

/**
 * True if the backup is undamaged and has a good copy of all the wanted data.
 * If the backup that the user picked fails this test, the data is restored from another backup.
 */
function canBringBack(backup: ListedBackup, wanted: WantedData | undefined): boolean {
  const { parts = [] } = wanted ?? {}
  const hasCopy = (part: string): boolean => backup.data.some(({ name, doubt }) => name === part && !doubt)
  return explainDamage(backup, wanted) === undefined && parts.every(hasCopy) && isTrustedFor(backup, parts)
}

/**
 * True if the backup has lost image layers, but its DTR database is intact. DTR should be rebuilt from such a backup rather than
 * from an older one: missing layers can be added from an older backup afterwards, but two databases cannot be merged. Always
 * false if the images were backed up as a storage snapshot, since restoring the snapshot would bring the damage back.
 */
function lacksOnlyLayers(backup: Complete<ListedBackup>): boolean {
  const { set, assessment } = backup
  if (!set.dtr || set.images?.kind === 'snapshot' || !assessment?.keepsTags || assessment.marks?.length)
    return false
  return (explainDamage(backup) ?? explainFailedRestoreTrial(backup)) === undefined
}

function sortBestFirst<Backup extends Complete<ListedBackup>>(
  { isOwn }: Owner,
  sets: readonly Backup[],
  wanted?: WantedData,
): readonly Backup[] {
  const rank = (backup: Backup): number => {
    const flawsWorstFirst = [
      !isOwn(backup),
      wanted !== undefined && showsDataLossOf(backup, wanted.parts),
      explainDamage(backup, wanted) !== undefined,
      explainFailedRestoreTrial(backup, wanted?.parts) !== undefined,
      isMarked(backup),
    ]
    return flawsWorstFirst.reduce((sum, hasFlaw) => sum * 2 + Number(hasFlaw), 0)
  }
  return sets.toSorted((a, b) => rank(a) - rank(b))
}

/**
 * Returns the newest backup that has a good copy of the wanted volumes and services, even if other data in that backup was lost.
 * If there is no such backup, returns the best backup that has at least some of the wanted data.
 */
function findNewestCopy<Backup extends Complete<ListedBackup>>(
  owner: Owner,
  sets: readonly Backup[],
  wanted: WantedData,
): Backup | undefined {
  const { topology } = owner
  const { parts, swarmIds = [] } = wanted
  const listCopies = ({ data }: Backup) => data.filter(({ name, doubt }) => parts.includes(name) && !doubt)
  const withCopies = sortBestFirst(owner, sets, wanted).filter(backup => listCopies(backup).length > 0)
  const withoutLoss = withCopies.filter(backup => !showsDataLossOf(backup, parts))
  const candidates = withoutLoss.length > 0 ? withoutLoss : withCopies
  const best = candidates.find(({ set }) => isBackupOf(topology, set, { swarmIds })) ?? candidates[0]
  if (!best) return undefined
  const isAsGoodAsBest = (backup: Backup): boolean =>
    (best.set.swarm.clusterId
      ? isBackupOf(best.set, backup.set, 'swarm')
      : isBackupOf(topology, backup.set, 'hosts')) &&
    listCopies(backup).length === parts.length &&
    explainDamage(backup, wanted) === undefined &&
    isTrustedFor(backup, parts) &&
    // Check again whether the wanted data has shrunk.
    // Older runbook versions flagged a backup for data loss, but did not record which volume or service was affected.
    listCopies(backup).every(part => explainShrinking(part, [best]) === undefined)
  return sets.find(backup => backup === best || isAsGoodAsBest(backup))
}
