// Another machine that runs runbook may have made backups that exist only in the restic repository. This module copies these
// backups into the backup store, so that all other code can read from the store.
import { listBackupSummaries } from '../../adapters/stores/backupSets.ts'
import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Product } from '../../compile/product.ts'
import { isAccepted } from '../../compile/accept.ts'
import { SETS_NOT_FETCHED } from '../../findings/restore.ts'
import { Unreachable } from '../../hosts/session.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import { productsToInstallRestic, productsToMountRepository } from '../../procedures/catalog/forFetch.ts'
import type { SavedSet } from '../../products/restic/savedSets.ts'
import { DamagedFileError, ignoreStoreError, StoreError } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { failOnStoreError, type OpenBackups, readBackupsQuietly } from '../backups/backups.ts'
import { withConnectionToHosts } from '../backups/registryHosts.ts'
import { fetchSet, openStoreWithoutCipher } from '../backups/savedSets.ts'
import { addTakeovers } from '../backups/takeovers.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { planForEmptyHosts } from '../observe/observation.ts'
import {
  explainUnfetchedSets,
  findNewestStoredMs,
  listRepositorySets,
  listSetsToFetch,
  type RepositoryListing,
} from '../observe/repositorySets.ts'
import { planAndRun } from './planAndRun.ts'
import { requireGuardsStillAgree } from './planGuards.ts'
import type { PlannedRun, PlanRequest, RunArgs } from './planRequest.ts'

interface FetchArgs extends RunArgs {
  /** True to fetch every backup that the backup store lacks, including backups that are older than the store's newest backup. */
  readonly wantsAll?: boolean
}

const FOLDER_FOR_FETCHED_SETS = '.runbook/fetched'

/**
 * Copies backups from the restic repository into the backup store, if the store lacks them. A dry run prints the name of the
 * newest such backup and copies nothing.
 */
export async function fetchBackups(backups: OpenBackups, args: FetchArgs, io: Io): Promise<void> {
  const {
    playbook,
    spec: { restic },
  } = backups
  if (!restic)
    throw new CommandError(
      'usage',
      `${playbook.file} has no 'backup.restic'`,
      'name the repository that has the backups there',
    )
  const listing = await openRepository(playbook, restic, args, io)
  if (await copySets(backups, restic, listing, args, io)) return
  const obstacle = await explainObstacle(backups, listing)
  if (obstacle !== undefined && !args.dryRun)
    throw new CommandError(
      'refused',
      obstacle,
      `\`runbook explain ${SETS_NOT_FETCHED}\` shows how to proceed`,
    )
  const location = formatBackupLocation(backups.spec.store)
  io.err(
    `${obstacle ?? `the restic repository has no newer backup of ${playbook.topology.name} than ${location}`}\n`,
  )
}

/**
 * Prepares a restore by copying missing backups from the restic repository into the backup store (`backup.to`).
 * One backup in either place is enough to continue. A problem with the other place is then just a warning.
 * @returns a local folder with the fetched backups, to be used if the backup store cannot be read
 * @throws CommandError if the backup store has no backup, and no backup can be fetched
 */
export async function gatherBackups(
  { file, topology, without }: ValidPlaybook,
  typed: FetchArgs,
  io: Io,
): Promise<string | undefined> {
  const { backup } = topology
  const restic = backup?.restic
  if (!restic) return undefined
  const args: FetchArgs = { ...typed, nesting: { ...typed.nesting, isStage: true } }
  const loud: Io = { ...io, out: io.err }
  const open = <Result>(work: (backups: OpenBackups) => Promise<Result>, backupFolder?: string) =>
    readBackupsQuietly({ file, backupFolder }, io, backups =>
      work({ ...backups, playbook: { ...backups.playbook, without } }),
    )
  const hasSet = async ({ store }: OpenBackups) =>
    findNewestStoredMs(topology, await listBackupSummaries(store)) !== undefined
  const hasSetOrError = await open(hasSet).catch((error: unknown) => {
    if (error instanceof StoreError || error instanceof Unreachable) return error
    throw error
  })
  // Fetch no newer backup when continuing an interrupted restore, which keeps using its original backup.
  const mayFetch = !args.continues && !(hasSetOrError === true && isAccepted(topology, SETS_NOT_FETCHED))
  if (typeof hasSetOrError === 'boolean') {
    if (mayFetch)
      await open(backups =>
        hasSetOrError ? tryToFetch(backups, restic, args, loud) : fetchBackups(backups, args, loud),
      )
    return undefined
  }
  io.err(
    `warning[${SETS_NOT_FETCHED}] ${formatBackupLocation(backup.store)} cannot be read, so only the backups of the restic repository count: ${sanitizeOutput(hasSetOrError.message)}\n`,
  )
  if (mayFetch) await open(backups => tryToFetch(backups, restic, args, loud), FOLDER_FOR_FETCHED_SETS)
  // Use the folder only if it has a backup. An empty one would make a lost cluster look like a first installation.
  const hasFetchedSet = await open(hasSet, FOLDER_FOR_FETCHED_SETS).catch(ignoreStoreError)
  return hasFetchedSet ? FOLDER_FOR_FETCHED_SETS : undefined
}

async function tryToFetch(backups: OpenBackups, restic: ResticSpec, args: FetchArgs, io: Io): Promise<void> {
  const { playbook } = backups
  const fetchOrExplain = async (): Promise<string | undefined> => {
    const listing = await (args.dryRun
      ? listRepository(playbook, restic, io)
      : openRepository(playbook, restic, args, io))
    return (await copySets(backups, restic, listing, args, io))
      ? undefined
      : explainObstacle(backups, listing)
  }
  const obstacle = await fetchOrExplain().catch((error: unknown) => {
    if (!(error instanceof CommandError) || error.exit === 'interrupted') throw error
    return error.message
  })
  if (obstacle !== undefined)
    io.err(`warning[${SETS_NOT_FETCHED}] no newer backup was fetched: ${obstacle}\n`)
}

/**
 * Stops an approved plan from installing an empty cluster while the restic repository has a backup of the missing data.
 * Also throws if the repository is unreadable, since a data loss cannot be ruled out then.
 */
export async function requireNoBackupInRepository(planned: PlannedRun): Promise<void> {
  const { request, hosts, io } = planned
  if (!hosts.observation.losses?.some(({ data }) => 'mayBeInRepository' in data)) return
  await readBackupsQuietly(request.playbook, io, async backups => {
    const { restic } = backups.spec
    if (!restic) return
    const { onPlan: _, stage: __, ...flags } = planned.args
    const args = { ...flags, yes: true }
    const mute = (): void => undefined
    const listing = await openRepository(backups.playbook, restic, args, {
      ...io,
      out: mute,
      err: mute,
    }).catch((error: unknown): RepositoryListing => {
      if (!(error instanceof CommandError) || error.exit === 'interrupted') throw error
      return { is: 'unreadable', why: error.message }
    })
    if (listing.is !== 'read' || listing.sets.length === 0) {
      const doubt = explainUnfetchedSets(request.playbook.topology, listing, [])
      if (doubt && listing.is !== 'absent')
        throw new CommandError(
          'refused',
          `${SETS_NOT_FETCHED}: this plan would start without data, although ${doubt}`,
          `make the repository readable from the hosts. If it has no backup of this cluster, add '{ code: ${SETS_NOT_FETCHED}, reason: a first installation }' under 'accept' for one run`,
        )
      return
    }
    await copySets(backups, restic, listing, args, io)
    await requireGuardsStillAgree(planned, hosts.observation)
  })
}

function listRepository(playbook: ValidPlaybook, restic: ResticSpec, io: Io): Promise<RepositoryListing> {
  return withConnectionToHosts(playbook, restic, io, connection =>
    listRepositorySets(playbook, restic, connection, io),
  )
}

/** Lists the backups in the restic repository. If necessary, first installs restic on a host and mounts the repository there. */
async function openRepository(
  playbook: ValidPlaybook,
  restic: ResticSpec,
  args: RunArgs,
  io: Io,
): Promise<RepositoryListing> {
  const list = () => listRepository(playbook, restic, io)
  const listAfter = async (products: readonly Product[]): Promise<RepositoryListing> => {
    const request: PlanRequest = {
      playbook,
      command: {
        by: { verb: 'fetch' },
        purpose: 'fetch',
        products,
        skipsUnneededHosts: true,
        excludedHostsHelp: 'fetching the backups does not need them',
      },
      requireApproval: report => (args.yes ? undefined : confirmPlan(report, io)),
    }
    const { code } = await planAndRun(request, args, io)
    if (code === exits.ok) return list()
    const exit = code === exits.failed ? 'failed' : 'interrupted'
    throw new CommandError(
      exit,
      'no host could be prepared to read the restic repository',
      'remove the cause, and repeat this command',
    )
  }
  const mayMount = () =>
    planForEmptyHosts(playbook.topology, playbook.digest, productsToMountRepository).plan.steps.length > 0
  let listing = await list()
  if (listing.is === 'absent' && mayMount()) listing = await listAfter(productsToMountRepository)
  if (listing.is === 'lacksRestic') listing = await listAfter(productsToInstallRestic(listing.host))
  return listing
}

async function explainObstacle({ playbook, store }: OpenBackups, listing: RepositoryListing) {
  const stored = await failOnStoreError(listBackupSummaries(store))
  const complete = stored.filter(({ missing }) => missing.length === 0)
  return explainUnfetchedSets(playbook.topology, listing, complete)
}

/**
 * Copies the needed backups from the restic repository into the backup store. Returns true if there were any to copy.
 * Also copies the history of which cluster has replaced which. A dry run copies nothing and returns false.
 */
async function copySets(
  backups: OpenBackups,
  restic: ResticSpec,
  listing: RepositoryListing,
  { dryRun, wantsAll, namedBackup }: FetchArgs,
  io: Io,
): Promise<boolean> {
  if (dryRun || listing.is !== 'read') return false
  const { playbook, spec } = backups
  const store = openStoreWithoutCipher(backups, io)
  await failOnStoreError(addTakeovers(store, [], listing.takeovers))
  const tried = new Set<SavedSet>()
  const listWanted = async (): Promise<readonly SavedSet[]> => {
    const stored = await failOnStoreError(listBackupSummaries(store))
    const isLacking = ({ name }: SavedSet) =>
      !stored.some(one => one.name === name && one.missing.length === 0)
    const wanted = wantsAll
      ? listing.sets.filter(isLacking)
      : listSetsToFetch(playbook.topology, listing, stored, namedBackup)
    return wanted.filter(savedSet => !tried.has(savedSet))
  }
  await withConnectionToHosts(playbook, restic, io, async connection => {
    // Fetch the oldest backup first. If this is interrupted, the next attempt looks only for backups newer than those it has.
    for (let wanted = await listWanted(); wanted.length > 0; wanted = await listWanted())
      for (const savedSet of wanted) {
        tried.add(savedSet)
        const outcome = fetchSet(savedSet, { store, restic, host: listing.host, connection }).then(
          () => `fetched backup ${savedSet.name} into ${formatBackupLocation(spec.store)}`,
          (error: unknown) => {
            if (!(error instanceof DamagedFileError)) throw error
            return `warning: ${error.message}`
          },
        )
        io.err(`${await failOnStoreError(outcome)}\n`)
      }
  })
  return tried.size > 0
}
