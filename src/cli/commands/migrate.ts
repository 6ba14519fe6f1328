import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatFlagName, formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { quote } from '../../plan/quote.ts'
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

export interface MigrateArgs extends RunArgs, MigrationOptions, ClientsArgs {
  /** Playbook of the DTR to migrate from. With `--from`, it is the playbook of the destination registry instead. */
  readonly file: string
  /** Destination of the migration: a registry URL, or the path of a playbook for the open-source registry. */
  readonly to?: string
  /** The URL of a registry. */
  readonly from?: string
  readonly cutover: boolean
  readonly back: boolean
  readonly clients?: boolean
  readonly quick?: boolean
  readonly exportSettings?: string
  readonly importSettings?: string
  readonly yes: boolean
}

const EXCLUSIVE_FLAGS = [
  ['cutover', 'back', 'quick', 'clients', 'exportSettings', 'importSettings'],
  ['from', 'to'],
  ['from', 'clients', 'exportSettings', 'importSettings'],
  ['from', 'keepName'],
  ['json', 'exportSettings', 'importSettings'],
] as const

/** Migrates DTR's images, settings and clients to another registry, or copies images into the open-source registry. */
export async function migrate(args: MigrateArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  requireCompatibleMigrateFlags(args)
  const { file, to, from } = args
  const playbook = await loadPlaybookToApply(file, io)
  if (from !== undefined) return copyImagesBetweenRegistries(from, playbook, args, io)
  const dtrUrl = requireDtr(playbook).dtr.externalUrl
  if (to === undefined) {
    if (args.clients === true) return reportClients(playbook, undefined, args, io)
    const example = `${formatCommand({ verb: 'migrate', file })} --to https://HOST, or --to REGISTRY.yml for the open-source registry`
    throw new CommandError('usage', '--to is missing: it must name the registry to migrate to', example)
  }
  const destination = await loadDestination(playbook, to, args, io)
  const command = formatCommand({ verb: 'migrate', file, flags: { to, ...pickRepeatedOptions(args) } })
  if (args.clients === true) return reportClients(playbook, destination, args, io)
  if (args.cutover || args.back)
    return switchClients(destination, { ...args, to, way: args.cutover ? 'cutover' : 'back' }, io)
  if (args.importSettings !== undefined) {
    const projects = loadSettingsFile(args.importSettings, io.cwd)
    const harbor = await loadRegistryCredentials(destination.target, playbook, io)
    return importSettings(harbor, projects, { ...args, dtrUrl }, io)
  }
  if (args.exportSettings !== undefined) {
    requireNewFile(args.exportSettings, args.force === true, io)
    const { dtr } = await loadDtrAccess(playbook, buildProductsThatOnlyQueryDtr(), io)
    await exportSettings(dtr, destination.selection, args.exportSettings, io)
    io.err(
      `review the exported settings file, then import it\nnext: ${command} --import-settings ${quote(args.exportSettings)}\n`,
    )
    return exits.ok
  }
  const next = `you can repeat this copy at any time, until you switch clients to the new registry with --cutover\nnext: ${command} --cutover\n`
  return copyImagesFromDtr(destination, next, args, io)
}

function requireCompatibleMigrateFlags(args: MigrateArgs): void {
  for (const group of EXCLUSIVE_FLAGS) {
    const given = group.filter(name => args[name] !== undefined && args[name] !== false).map(formatFlagName)
    if (given.length > 1)
      throw new CommandError('usage', `${given.join(' and ')} cannot be combined`, 'give only one of them')
  }
  const clientsOnlyFlag = (['out', 'since', 'kubectlOn'] as const).find(name => args[name] !== undefined)
  if (clientsOnlyFlag !== undefined && args.clients !== true)
    throw new CommandError('usage', `${formatFlagName(clientsOnlyFlag)} needs --clients`)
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
  const isSwitch = args.cutover || args.back
  const request = {
    ...selection,
    also: [],
    ...(args.back
      ? { copy: openRegistry, into: other, reverse: true as const }
      : { copy: other, into: openRegistry }),
    ...(args.back && { except: [...selection.except, `*${TEST_IMAGE_REPOSITORY}`] }),
    ...(isSwitch && {
      isSwitch: true as const,
      keepNewer: true as const,
      quietSeconds: parseQuietTime(args),
    }),
  }
  const text =
    'not copied: accounts, rights, policies, and images without a tag that no signature, referrer, list or --only NAME@DIGEST names\n'
  const next = `repeat this command as often as you like before the cutover\nnext: ${formatCommand({ verb: 'migrate', file: args.file, flags: { from, ...pickRepeatedOptions(args) } })} --cutover\n`
  return compareAndCopy(request, { data: { left: [], untold: [] }, text }, next, args, io)
}
