import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatFlagName } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import type { Product } from '../../compile/product.ts'
import type { ImageRegistry } from '../../plan/step.ts'
import { productsForHandover, productsForOpenRegistryCutover } from '../../procedures/catalog/forMigration.ts'
import type { Handover } from '../../procedures/migrate/handover.ts'
import { buildRegistryEndpoint, mapRegistryHostsToEndpoints } from '../../procedures/migrate/registries.ts'
import type { Selection } from '../../products/repositoryNames.ts'
import type { MigrationOptions } from '../runs/migrationOptions.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import {
  isUrl,
  LOGIN_OPTIONS,
  parseRemoteRegistry,
  parseSelection,
  readCaCertificatesFromPemFile,
} from './options.ts'
import { type MigrationPlaybooks, mergeMigrationPlaybooks } from './playbooks.ts'

/** The registry to migrate to. The `--to` flag gives either its URL or its playbook. */
export interface Destination {
  /** The playbook of the old DTR registry. If the new registry has a playbook too, its hosts are merged in. */
  readonly dtrPlaybook: ValidPlaybook
  readonly target: ImageRegistry
  readonly selection: Selection
  /** Addresses of the new registry's servers, if they take over the old DTR registry's host name. Absent otherwise. */
  readonly servers?: Handover['servers']
  readonly openRegistry?: Omit<MigrationPlaybooks, 'dtrPlaybook'>
  readonly products: (way: Handover['way']) => readonly Product[]
}

export function parseQuietTime({ quietTime = '60s' }: MigrationOptions): number {
  return parseDurationFlag(quietTime, '--quiet-time')
}

export async function loadDestination(
  dtr: ValidPlaybook,
  to: string,
  options: MigrationOptions,
  io: Io,
): Promise<Destination> {
  const details = isUrl(to)
    ? parseMigrationTargetFromUrl(dtr, to, options, io)
    : await loadPlaybookDestination(dtr, to, options, io)
  const { dtrPlaybook, target, selection, servers, openRegistry } = details
  if (options.keepName === true && selection.map !== undefined)
    throw new CommandError(
      'usage',
      'with --keep-name clients keep their image names, so repositories cannot be renamed',
      'leave out --map and the path of the URL, or leave out --keep-name',
    )
  const quietSeconds = parseQuietTime(options)
  return {
    ...details,
    products: way =>
      openRegistry && servers && dtrPlaybook.topology.loadBalancer?.dtr
        ? productsForOpenRegistryCutover({ way, ...openRegistry, also: [], ...selection })
        : productsForHandover({ way, target, selection, quietSeconds, ...(servers && { servers }) }),
  }
}

type DestinationDetails = Omit<Destination, 'products'>

function parseMigrationTargetFromUrl(
  dtrPlaybook: ValidPlaybook,
  to: string,
  options: MigrationOptions,
  io: Io,
): DestinationDetails {
  const { registry: target, prefix } = parseRemoteRegistry('--to', to, options, io.cwd)
  const { hostname, port, protocol } = new URL(target.url)
  if (options.keepName === true && protocol !== 'https:')
    throw new CommandError('usage', "--keep-name needs an https URL, because DTR's clients use TLS")
  return {
    dtrPlaybook,
    target,
    selection: parseSelection(options, prefix === '' ? undefined : `*=${prefix}/*`),
    ...(options.keepName === true && { servers: { registry: `${hostname}:${port === '' ? '443' : port}` } }),
  }
}

async function loadPlaybookDestination(
  dtr: ValidPlaybook,
  to: string,
  options: MigrationOptions,
  io: Io,
): Promise<DestinationDetails> {
  const loginOption = LOGIN_OPTIONS.find(name => options[name] !== undefined)
  if (loginOption !== undefined)
    throw new CommandError(
      'usage',
      `${formatFlagName(loginOption)} needs a URL after --to, and '${to}' is read as a playbook`,
      'begin the URL with https://',
    )
  // Load the new registry's playbook without the `--set` values, which are meant for the DTR playbook only.
  const { set: _, ...plain } = io
  const { dtrPlaybook, registryTopology, spec } = mergeMigrationPlaybooks(
    dtr,
    await loadValidPlaybook(to, plain),
  )
  const selection = {
    ...parseSelection(options),
    ...(options.ca !== undefined && { storageCa: readCaCertificatesFromPemFile(options.ca, io.cwd) }),
  }
  return {
    dtrPlaybook,
    target: buildRegistryEndpoint(registryTopology, spec),
    selection,
    openRegistry: { registryTopology, spec },
    ...(selection.map === undefined && { servers: mapRegistryHostsToEndpoints(registryTopology, spec) }),
  }
}
