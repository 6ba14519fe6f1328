import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatFlagName, formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { refusePullRequestTargetJob } from '../../adapters/terminal/trusted.ts'
import { buildProductsThatOnlyQueryDtr } from '../../procedures/catalog/forMigration.ts'
import { buildRegistryEndpoint, TEST_IMAGE_REPOSITORY } from '../../procedures/migrate/registries.ts'
import { requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { RunArgs } from '../../workflow/apply/planRequest.ts'
import {
  loadDtrAccess,
  loadRegistryCredentials,
  failOnRegistryError,
  requireDtr,
} from '../../workflow/migrate/access.ts'
import { type ClientsArgs, reportClients } from '../../workflow/migrate/clients.ts'
import { compareAndCopy } from '../../workflow/migrate/copyPasses.ts'
import { type Destination, loadDestination, parseQuietTime } from '../../workflow/migrate/destination.ts'
import { describeUnmigratedData, listUnmigratedData } from '../../workflow/migrate/leftBehind.ts'
import {
  parseRemoteRegistry,
  parseSelection,
  requireNewFile,
  pickRepeatedOptions,
} from '../../workflow/migrate/options.ts'
import { requireNonMirrorRegistrySection } from '../../workflow/migrate/playbooks.ts'
import { exportSettings, importSettings } from '../../workflow/migrate/settings.ts'
import { loadSettingsFile } from '../../workflow/migrate/settingsFile.ts'
import { switchClients } from '../../workflow/migrate/switchClients.ts'
import type { MigrationOptions } from '../../workflow/runs/migrationOptions.ts'
import { loadPlaybookToApply, type ValidPlaybook } from '../../workflow/observe/load.ts'

interface DestinationArgs extends MigrationOptions {
  /** The playbook of the DTR to migrate from. With `--from`, the playbook of the destination registry. */
  readonly file: string
  /** Destination of the migration: a registry URL, or the path of a playbook for the open-source registry. */
  readonly to?: string
}

interface MigrateArgs extends DestinationArgs, RunArgs {
  readonly way: 'copy' | 'cutover' | 'back'
  /** The URL of a registry. */
  readonly from?: string
  readonly quick?: boolean
  readonly yes: boolean
  readonly json: boolean
}

/**
 * Implements `runbook migrate`. Copies images from DTR (Docker Trusted Registry) to another registry, or switches DTR's clients
 * between the two. With `--from`, copies images from any registry into the playbook's open-source registry instead.
 */
export async function migrateImages(args: MigrateArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const { file, from, way } = args
  const conflict = from !== undefined && (['to', 'keepName'] as const).find(name => args[name])
  if (conflict) {
    const message = `--from and ${formatFlagName(conflict)} cannot be combined`
    throw new CommandError('usage', message, 'give only one of them')
  }
  if (from !== undefined)
    return copyImagesBetweenRegistries(from, await loadPlaybookToApply(file, io), args, io)
  const { to, destination } = await requireDestination(`migrate ${way}`, args, io)
  if (way !== 'copy') return switchClients(destination, { ...args, to, way }, io)
  const cutover = formatCommand({
    verb: 'migrate cutover',
    file,
    flags: { to, ...pickRepeatedOptions(args) },
  })
  const next = `you can repeat this copy at any time, until you switch clients to the new registry\nnext: ${cutover}\n`
  return copyImagesFromDtr(destination, next, args, io)
}

export async function migrateClients(args: DestinationArgs & ClientsArgs, io: Io): Promise<number> {
  const playbook = await loadPlaybookToApply(args.file, io)
  requireDtr(playbook)
  const destination = args.to === undefined ? undefined : await loadDestination(playbook, args.to, args, io)
  return reportClients(playbook, destination, args, io)
}

export async function migrateSettingsOut(
  args: DestinationArgs & { readonly settings: string; readonly force: boolean },
  io: Io,
): Promise<number> {
  refusePullRequestTargetJob(io.env)
  const { file, settings } = args
  const { to, playbook, destination } = await requireDestination('migrate settings export', args, io)
  requireNewFile(settings, args.force, io)
  const { dtr } = await loadDtrAccess(playbook, buildProductsThatOnlyQueryDtr(), io)
  await exportSettings(dtr, destination.selection, settings, io)
  const { map, only, except, ...login } = pickRepeatedOptions(args)
  const next = formatCommand({ verb: 'migrate settings import', file, flags: { to, ...login, settings } })
  io.err(`review the exported settings file, then import it\nnext: ${next}\n`)
  return exits.ok
}

export async function migrateSettingsIn(
  args: DestinationArgs & { readonly settings: string; readonly dryRun: boolean; readonly yes: boolean },
  io: Io,
): Promise<number> {
  if (!args.dryRun) refusePullRequestTargetJob(io.env)
  const { playbook, dtrUrl, destination } = await requireDestination('migrate settings import', args, io)
  const projects = loadSettingsFile(args.settings, io.cwd)
  const harbor = await loadRegistryCredentials(destination.target, playbook, io)
  return importSettings(harbor, projects, { ...args, dtrUrl }, io)
}

async function requireDestination(verb: string, args: DestinationArgs, io: Io) {
  const { file, to } = args
  const playbook = await loadPlaybookToApply(file, io)
  const dtrUrl = requireDtr(playbook).dtr.externalUrl
  if (to === undefined) {
    const example = `${formatCommand({ verb, file })} --to https://HOST, or --to REGISTRY.yml for the open-source registry`
    throw new CommandError('usage', '--to is missing: it must name the registry to migrate to', example)
  }
  return { to, playbook, dtrUrl, destination: await loadDestination(playbook, to, args, io) }
}

async function copyImagesFromDtr(
  destination: Destination,
  next: string,
  args: MigrateArgs,
  io: Io,
): Promise<number> {
  const { dtrPlaybook, target, selection, openRegistry } = destination
  const targetRegistry = await loadRegistryCredentials(target, dtrPlaybook, io)
  const { dtr, used: imagesInUse } = await loadDtrAccess(dtrPlaybook, destination.products('copy'), io)
  const unmigratedData = await failOnRegistryError(listUnmigratedData(dtr, io.clock))
  const text = describeUnmigratedData(unmigratedData, imagesInUse, openRegistry?.spec)
  return compareAndCopy(
    { copy: dtr, into: targetRegistry, also: imagesInUse ?? [], ...selection },
    { data: unmigratedData, text },
    next,
    args,
    io,
  )
}

/** Copies images between any registry and the open-source registry. Needs no plan or lock, as it reconfigures no host. */
async function copyImagesBetweenRegistries(
  from: string,
  playbook: ValidPlaybook,
  args: MigrateArgs,
  io: Io,
): Promise<number> {
  const spec = requireNonMirrorRegistrySection(playbook)
  const { registry, prefix } = parseRemoteRegistry('--from', from, args, io.cwd)
  const selection = parseSelection(args, prefix === '' ? undefined : `${prefix}/*=*`)
  const other = await loadRegistryCredentials(registry, playbook, io)
  const endpoint = buildRegistryEndpoint(playbook.topology, spec)
  const openRegistry = await loadRegistryCredentials(endpoint, playbook, io)
  const [isSwitch, isBack] = [args.way !== 'copy', args.way === 'back']
  const request = {
    ...selection,
    also: [],
    ...(isBack
      ? { copy: openRegistry, into: other, reverse: true as const }
      : { copy: other, into: openRegistry }),
    ...(isBack && { except: [...selection.except, `*${TEST_IMAGE_REPOSITORY}`] }),
    ...(isSwitch && {
      isSwitch: true as const,
      keepNewer: true as const,
      quietSeconds: parseQuietTime(args),
    }),
  }
  const text =
    'not copied: accounts, rights, policies, and untagged images (unless a signature, referrer, list or --only NAME@DIGEST names them)\n'
  const next = `repeat this command as often as you like before the cutover\nnext: ${formatCommand({ verb: 'migrate cutover', file: args.file, flags: { from, ...pickRepeatedOptions(args) } })}\n`
  return compareAndCopy(request, { data: { left: [], untold: [] }, text }, next, args, io)
}
