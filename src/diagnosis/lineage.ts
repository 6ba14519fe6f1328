/**
 * Tracks which cluster has replaced which. A site that was declared lost may come back and run its scheduled backup.
 * That backup is then the newest, but lacks everything that was written to the replacement.
 */
import { type BackupSet, getSwarmOrigin, isOfSwarm } from '../products/backupSets/backupSet.ts'
import type { Takeover } from '../products/backupSets/takeover.ts'
import type { Machine } from '../plan/machine.ts'
import type { ListedBackup } from './soundBackups.ts'
import { isBackupOf } from './backupOwner.ts'

/** Identifies the cluster that made a backup: by swarm id, or else by its machines. Returns '' if the backup has neither. */
export const nameMaker = (set: BackupSet): string =>
  isOfSwarm(set) ? set.swarm.clusterId : nameClusterByMachines(set.machines ?? [])

/** Identifies a cluster by its machines' addresses. Skips load balancers, because a replacement cluster may reuse them. */
export function nameClusterByMachines(machines: readonly Machine[]): string {
  const withData = machines.filter(({ roles }) => roles.some(role => role !== 'loadBalancer'))
  return withData
    .map(({ address, port }) => `${address}:${port}`)
    .sort()
    .join(' ')
}

const shareMachine = (a: string, b: string): boolean => a.split(' ').some(one => b.split(' ').includes(one))
const listClusters = ({ successor, replaced }: Takeover): readonly string[] => [successor, ...replaced]
const sortOldestFirst = (takeovers: readonly Takeover[]): Takeover[] =>
  takeovers.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))

function concernsMakerOf(set: BackupSet, takeover: Takeover): boolean {
  return takeover.cluster === set.cluster && listClusters(takeover).includes(nameMaker(set))
}

/**
 * Builds the entry that says which clusters the new cluster `successor` replaces by restoring the backup `start`.
 * These are the backed-up cluster, and all clusters that are related to it through other restores.
 * Returns undefined if there is nothing new to record.
 */
export function buildTakeover(
  start: BackupSet,
  { successor, at }: Pick<Takeover, 'successor' | 'at'>,
  backups: readonly ListedBackup[],
  earlier: readonly Takeover[],
): Takeover | undefined {
  const relatives = backups
    .flatMap(({ set }) => set ?? [])
    .filter(set => isBackupOf(start, set, isOfSwarm(start) ? 'swarm' : 'exactly'))
  const makers = [getSwarmOrigin(start), ...[start, ...relatives].map(nameMaker)]
  const ofLine = sortOldestFirst(earlier).filter(
    one => one.cluster === start.cluster && listClusters(one).some(name => makers.includes(name)),
  )
  const line = new Set([...makers, ...ofLine.flatMap(listClusters)])
  const replaced = [...line].filter(name => name !== '' && !shareMachine(name, successor))
  if (successor === '' || replaced.length === 0 || ofLine.at(-1)?.successor === successor) return undefined
  return { cluster: start.cluster, at, set: start.set, successor, replaced }
}

/**
 * Lists all takeovers, oldest first. A takeover is a restore that replaced an old cluster with a new cluster.
 * Older runbook versions did not record takeovers, so missing entries are inferred from the first backup of each restored swarm.
 */
export function listTakeovers(newestFirst: readonly ListedBackup[], noted: readonly Takeover[]): Takeover[] {
  const takeovers = [...noted]
  for (const [index, { set, keptAt }] of [...newestFirst.entries()].toReversed()) {
    if (!set?.swarm.origin || !keptAt || takeovers.some(one => concernsMakerOf(set, one))) continue
    const older = newestFirst.slice(index + 1)
    const takeover = buildTakeover(set, { successor: nameMaker(set), at: keptAt }, older, takeovers)
    if (takeover) takeovers.push(takeover)
  }
  return sortOldestFirst(takeovers)
}

/**
 * Adds information about replaced clusters to each backup:
 * - If the backup was made by a cluster that had already been replaced, `replacedAt` is the time of the replacement.
 * - If the backup was made by the replacement cluster, `predecessors` lists the clusters that it replaced.
 */
export function withLineage<Backup extends ListedBackup>(
  newestFirst: readonly Backup[],
  noted: readonly Takeover[],
): readonly Backup[] {
  const takeovers = listTakeovers(newestFirst, noted)
  return newestFirst.map(({ replacedAt: _, predecessors: __, ...rest }) => {
    const backup = rest as Backup
    const { name, set, keptAt = '' } = backup
    const own = takeovers.filter(one => set && concernsMakerOf(set, one))
    const last = own.findLast(({ at }) => Date.parse(at) <= Date.parse(keptAt))
    if (!set || !last) return backup
    if (last.successor === nameMaker(set)) return { ...backup, predecessors: last.replaced }
    // This backup seems to come from a cluster that had already been replaced. Do not flag it if a later restore has used it.
    // Do not flag it either if its date equals the time of the replacement, because that date may be inaccurate.
    const isStartingPoint = own.some(one => one.set === name)
    return isStartingPoint || last.at === keptAt ? backup : { ...backup, replacedAt: last.at }
  })
}
