// Fills the store of a new controller from the restic repository. All else then goes by the store.
import { listBackupSummaries } from '../../adapters/stores/backupSets.ts'
import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Product } from '../../compile/product.ts'
import { SETS_NOT_FETCHED } from '../../findings/restore.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import { productsToInstallRestic, productsToMountRepository } from '../../procedures/catalog/forFetch.ts'
import { DamagedFileError, ignoreStoreError } from '../../run/store.ts'
import { failOnStoreError, type OpenBackups, readBackupsQuietly } from '../backups/backups.ts'
import { withConnectionToHosts } from '../backups/registryHosts.ts'
import { fetchSet, openStoreWithoutCipher } from '../backups/savedSets.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { planForEmptyHosts } from '../observe/observation.ts'
import {
  explainUnfetchedSets,
  findNewestStoredMs,
  listRepositorySets,
  listUnfetchedSets,
  mayStoreLackSets,
  type RepositoryListing,
} from '../observe/repositorySets.ts'
import { planAndRun } from './planAndRun.ts'
import { requireGuardsStillAgree } from './planGuards.ts'
import type { PlannedRun, PlanRequest, RunArgs } from './planRequest.ts'

interface FetchArgs extends RunArgs {
  /** Also fetches the sets that are older than the store's newest. */
  readonly wantsAll?: boolean
}

/** Copies the repository's sets that the store lacks. A dry run only names them. */
export async function fetchBackups(backups: OpenBackups, args: FetchArgs, io: Io): Promise<void> {
  const {
    playbook,
    spec: { restic },
  } = backups
  if (!restic)
    throw new CommandError(
      'usage',
      `${playbook.file} has no 'backup.restic'`,
      'name the repository that has the sets there',
    )
  await copySets(backups, restic, await openRepository(playbook, restic, args, io), args, io)
}

/** Fetches sets before a restore. A store that has some is enough if that fails. */
export async function fetchBackupsIfStoreLacksThem(
  backups: OpenBackups,
  args: RunArgs,
  io: Io,
): Promise<void> {
  const { topology } = backups.playbook
  if (!backups.spec.restic) return
  const stored = await listBackupSummaries(backups.store).catch(ignoreStoreError)
  if (!stored || !mayStoreLackSets(topology, stored, io.clock.now())) return
  await fetchBackups(backups, args, { ...io, out: io.err }).catch((error: unknown) => {
    if (!(error instanceof CommandError) || findNewestStoredMs(topology, stored) === undefined) throw error
    io.err(`warning[${SETS_NOT_FETCHED}] no newer set was fetched: ${error.message}\n`)
  })
}

/** Refuses an agreed plan if a set in the repository has the data that it would begin without. A first installation need not be able to look. */
export async function requireNoBackupInRepository(planned: PlannedRun): Promise<void> {
  const { request, hosts, io } = planned
  if (!hosts.observation.losses?.some(({ data }) => 'mayBeInRepository' in data)) return
  await readBackupsQuietly(request.playbook.path, io, async backups => {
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
        io.err(`warning[${SETS_NOT_FETCHED}] this goes on, although ${doubt}\n`)
      return
    }
    await copySets(backups, restic, listing, args, io)
    await requireGuardsStillAgree(planned, hosts.observation)
  })
}

/** Lists the repository's sets. If need be, plans first mount its folder and install restic on one host. */
async function openRepository(
  playbook: ValidPlaybook,
  restic: ResticSpec,
  args: RunArgs,
  io: Io,
): Promise<RepositoryListing> {
  const list = () =>
    withConnectionToHosts(playbook, restic, io, connection =>
      listRepositorySets(playbook, restic, connection, io),
    )
  const listAfter = async (products: readonly Product[]): Promise<RepositoryListing> => {
    const request: PlanRequest = {
      playbook,
      products,
      by: { verb: 'fetch' },
      skipsUnneededHosts: true,
      excludedHostsHelp: 'fetching the backup sets does not need them',
      requireApproval: report => (args.yes ? undefined : confirmPlan(report, io)),
    }
    const { code } = await planAndRun(request, args, io)
    if (code === exits.ok) return list()
    const exit = code === exits.failed ? 'failed' : 'interrupted'
    throw new CommandError(
      exit,
      'no host was made ready to read the restic repository',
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

async function copySets(
  backups: OpenBackups,
  restic: ResticSpec,
  listing: RepositoryListing,
  { dryRun, wantsAll }: FetchArgs,
  io: Io,
): Promise<void> {
  const { playbook, spec } = backups
  const store = openStoreWithoutCipher(backups, io)
  const stored = await failOnStoreError(listBackupSummaries(store))
  const complete = stored.filter(({ missing }) => missing.length === 0)
  const candidates = listUnfetchedSets(playbook.topology, listing, wantsAll ? [] : complete)
  const wanted = candidates.filter(({ name }) => !complete.some(one => one.name === name))
  const location = formatBackupLocation(spec.store)
  if (dryRun || listing.is !== 'read' || wanted.length === 0) {
    const obstacle = explainUnfetchedSets(playbook.topology, listing, complete)
    if (obstacle !== undefined && !dryRun)
      throw new CommandError('refused', obstacle, `\`runbook explain ${SETS_NOT_FETCHED}\` shows the ways on`)
    io.err(
      `${obstacle ?? `the restic repository has no newer set of ${playbook.topology.name} than ${location}`}\n`,
    )
    return
  }
  await withConnectionToHosts(playbook, restic, io, async connection => {
    // The oldest comes first, so that the rest still counts as newer after an interruption.
    for (const savedSet of wanted) {
      const outcome = fetchSet(savedSet, { store, restic, host: listing.host, connection }).then(
        () => `fetched set ${savedSet.name} into ${location}`,
        (error: unknown) => {
          if (!(error instanceof DamagedFileError)) throw error
          return `warning: ${error.message}`
        },
      )
      io.err(`${await failOnStoreError(outcome)}\n`)
    }
  })
}
