// Lists the backups in a restic repository. Only the hosts can reach the repository, and new hosts have no restic yet.
import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { isSoundBackup, type ListedBackup, mustBeNamed } from '../../diagnosis/soundBackups.ts'
import { Unreachable } from '../../hosts/session.ts'
import { factQuery, lookUpAnswer } from '../../plan/fact.ts'
import { showValue } from '../../plan/show.ts'
import type { HostName } from '../../plan/step.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listHostsWithServiceData } from '../../products/customServices/data.ts'
import type { Takeover } from '../../products/backupSets/takeover.ts'
import { buildResticCommand, tagCluster } from '../../products/restic/commands.ts'
import { findRepositoryFolder, resticFolderFact, resticProgramFact } from '../../products/restic/facts.ts'
import { parseSavedSets, parseTakeovers, type SavedSet } from '../../products/restic/savedSets.ts'
import { resolveCommandPlaceholders } from '../../run/bind.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'

export type RepositoryListing =
  /** The restic repository was read. `hasData` is true if it has any snapshot of this cluster. */
  | {
      readonly is: 'read'
      readonly host: HostName
      readonly sets: readonly SavedSet[]
      readonly takeovers: readonly Takeover[]
      readonly hasData: boolean
    }
  | { readonly is: 'lacksRestic'; readonly host: HostName }
  | { readonly is: 'absent' }
  | { readonly is: 'unreadable'; readonly why: string }

type Playbook = Pick<ValidPlaybook, 'topology' | 'folder' | 'without'>

/** Timeout per host. Each host that cannot reach the repository takes this long. */
const LIST_TIMEOUT_MS = 60_000
const MAX_ASKED_HOSTS = 2

/** Lists this cluster's backups in the restic repository, without changing the hosts or the repository. */
export async function listRepositorySets(
  playbook: Playbook,
  restic: ResticSpec,
  connection: Connection,
  io: Io,
): Promise<RepositoryListing> {
  const hosts = listHostsWithDataFirst(playbook.topology).filter(host => !playbook.without.includes(host))
  const folder = findRepositoryFolder(restic)
  const programQueries = hosts.map(host => factQuery(resticProgramFact, host))
  const folderQueries = folder ? hosts.map(host => factQuery(resticFolderFact, host, { folder })) : []
  const { facts } = await readFactsFromHosts(
    [...programQueries, ...folderQueries],
    connection.runtime,
    connection.sessions,
  )
  const withoutFolder = folderQueries
    .filter(query => lookUpAnswer(query, facts) === false)
    .map(({ host }) => host)
  const candidates = programQueries.filter(
    query => lookUpAnswer(query, facts) && !withoutFolder.includes(query.host),
  )
  const [first] = candidates
  if (!first)
    return withoutFolder.length > 0 ? { is: 'absent' } : { is: 'unreadable', why: 'no host answers' }
  const withRestic = candidates.filter(query => lookUpAnswer(query, facts)?.isUsable)
  let listing: RepositoryListing = { is: 'lacksRestic', host: first.host }
  for (const { host } of withRestic.slice(0, MAX_ASKED_HOSTS)) {
    listing = await askHost(host, playbook, restic, connection, io)
    if (listing.is === 'read') break
  }
  return listing
}

/**
 * Orders the hosts for reading the restic repository. Hosts with data to back up come first, since they must be able to reach the
 * repository, and receive its password anyway.
 */
function listHostsWithDataFirst(topology: Topology): readonly HostName[] {
  const { workers = [], managers = [] } = getClusterSpec(topology) ?? {}
  const withImages = topology.dtr?.replicas.map(({ host }) => host) ?? topology.registry?.hosts ?? []
  return [...new Set([...withImages, ...listHostsWithServiceData(topology), ...workers, ...managers])]
}

async function askHost(
  host: HostName,
  { topology, folder }: Playbook,
  restic: ResticSpec,
  { runtime, sessions }: Connection,
  { env }: Io,
): Promise<RepositoryListing> {
  const fail = (why: string): RepositoryListing => ({
    is: 'unreadable',
    why: sanitizeOutput(
      runtime.redact
        .text(why)
        .trim()
        .replaceAll(/\n\s*(runbook: )?/g, ': '),
    ),
  })
  try {
    const secret = await fetchAndMaskSecrets(listSecretReferences(restic), { env, folder })
    const command = buildResticCommand(restic, 'list-sets', [topology.name])
    const line = await resolveCommandPlaceholders(command, { ...runtime, secret }, () =>
      Promise.resolve(undefined),
    )
    const [known, key] = [runtime.memory?.look?.exits, JSON.stringify([host, command])]
    const exit =
      known?.get(key) ?? (await (await sessions.to(host)).probe([line], { timeoutMs: LIST_TIMEOUT_MS }))[0]
    if (exit) known?.set(key, exit)
    if (exit?.code !== 0) return fail(`on ${host}\n${exit?.stderr ?? 'no answer'}`)
    const lines = exit.stdout.split('\n')
    if (lines.includes('absent')) return { is: 'absent' }
    const takeovers = parseTakeovers(lines).filter(({ cluster }) => cluster === topology.name)
    return { is: 'read', host, sets: parseSavedSets(lines), takeovers, hasData: lines.includes('data') }
  } catch (error) {
    if (error instanceof Unreachable || error instanceof CommandError) return fail(error.message)
    throw error
  }
}

/** Returns the time of this cluster's newest complete backup in the backup store, or undefined if there is no such backup. */
export function findNewestStoredMs(
  topology: Topology,
  newestFirst: readonly BackupSummary[],
): number | undefined {
  const newest = newestFirst.find(
    ({ set, missing }) => missing.length === 0 && isBackupOf(topology, set, 'name'),
  )
  return newest && (Date.parse(newest.keptAt ?? '') || 0)
}

/**
 * True if the restic repository probably has backups that the backup store lacks. We assume so in three cases:
 * - The store has no complete backup of this cluster.
 * - The newest backup in the store is incomplete.
 * - The store is a local folder, and its newest backup is overdue. This happens when another machine makes the backups.
 */
export function mayStoreLackSets(
  topology: Topology,
  stored: readonly BackupSummary[],
  nowMs: number,
): boolean {
  const { backup } = topology
  if (!backup?.restic) return false
  const newestMs = findNewestStoredMs(topology, stored)
  if (newestMs === undefined) return true
  const isLaterSet = ({ set, keptAt = '' }: BackupSummary): boolean =>
    Date.parse(keptAt) > newestMs && (!set || isBackupOf(topology, set, 'name'))
  if (stored.some(isLaterSet)) return true
  return 'directory' in backup.store && nowMs - newestMs > backup.maxAgeSeconds * 1000
}

/**
 * Lists the backups that are worth fetching from the restic repository into the backup store.
 * Skips damaged backups. Also skips backups older than the store's best backup, which may have been pruned on purpose.
 */
function listUnfetchedSets(
  topology: Topology,
  listing: RepositoryListing,
  stored: readonly ListedBackup[],
): readonly SavedSet[] {
  if (listing.is !== 'read') return []
  const best = stored.find(
    one => isSoundBackup(one) && !mustBeNamed(one) && isBackupOf(topology, one.set, 'name'),
  )
  const bestMs = best ? Date.parse(best.keptAt ?? '') || 0 : -1
  const settled = stored.filter(
    ({ missing, damage }) => missing.length === 0 || Object.keys(damage).length > 0,
  )
  return listing.sets.filter(
    ({ name, madeMs }) => madeMs >= bestMs && !settled.some(one => one.name === name),
  )
}

/**
 * Lists the backups to copy from the restic repository into the backup store before a restore, oldest first.
 * Call this again after copying them, since they may reveal that more are needed.
 * @param named the backup that the user has asked for
 */
export function listSetsToFetch(
  topology: Topology,
  listing: RepositoryListing,
  stored: readonly ListedBackup[],
  named?: string,
): readonly SavedSet[] {
  if (listing.is !== 'read') return []
  const { sets, takeovers } = listing
  const complete = stored.filter(({ missing }) => missing.length === 0)
  const unfetched = listUnfetchedSets(topology, listing, complete)
  const ofStore = complete.flatMap(({ set }) => (set?.cluster === topology.name ? tagCluster(set) : []))
  const clusters = new Set([...ofStore, ...sets.map(({ cluster }) => cluster)])
  // With backups from several clusters, we need to know whether one cluster has replaced another after a restore.
  // If the repository does not say, fetch each cluster's first backup to find out.
  const mayShowTakeover = (saved: SavedSet): boolean =>
    takeovers.length === 0 && clusters.size > 1 && saved === sets.find(one => one.cluster === saved.cluster)
  return sets
    .filter(saved => unfetched.includes(saved) || saved.name === named || mayShowTakeover(saved))
    .filter(({ name }) => !complete.some(one => one.name === name))
}

/**
 * Describes the backups that exist, or may exist, in the restic repository but not in the backup store. Returns undefined if
 * there are none.
 */
export function explainUnfetchedSets(
  topology: Topology,
  listing: RepositoryListing,
  stored: readonly BackupSummary[],
): string | undefined {
  const repository = `restic repository at ${showValue(topology.backup?.restic?.repository ?? '')}`
  if (listing.is === 'absent')
    return `no host finds a ${repository}. If there is one, mount it or correct its address`
  if (listing.is === 'lacksRestic')
    return `the ${repository} may have backups, but no host has restic yet to read it`
  if (listing.is === 'unreadable')
    return `the ${repository} may have backups, but cannot be read: ${listing.why}`
  const newest = listUnfetchedSets(topology, listing, stored).at(-1)
  if (newest) return `the ${repository} has backup ${newest.name}, which is not in backup.to`
  if (!listing.hasData || findNewestStoredMs(topology, stored) !== undefined) return undefined
  return `the ${repository} has data of ${topology.name}, but no complete backup. Earlier versions of runbook kept a backup's own files only in backup.to`
}
