import type { Handover } from '../../catalog/migrate/handover.ts'
import type { Selection } from '../../catalog/migrate/names.ts'
import { productsForHandover, productsForMigration } from '../../catalog/migrate/products.ts'
import { describeRegistryEndpoint, memberEndpoints } from '../../catalog/migrate/registries.ts'
import type { Product } from '../../catalog/product.ts'
import type { ImageRegistry } from '../../plan/step.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../reach/load.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { parseDurationFlag } from '../terminal/seconds.ts'
import {
  formatFlagName,
  isUrl,
  LOGIN_OPTIONS,
  type MigrationOptions,
  parseRemoteRegistry,
  parseSelection,
} from './options.ts'
import { type MigrationPlaybooks, mergeMigrationPlaybooks } from './playbooks.ts'

/** The registry that `--to` names, by URL or by its playbook. */
export interface Destination {
  /** DTR's playbook, with the hosts of the open registry if that is the destination. */
  readonly old: ValidPlaybook
  readonly target: ImageRegistry
  readonly selection: Selection
  /**
   * Addresses of the servers that take over DTR's host name, by server name.
   * Absent if clients switch to the new registry's own name.
   */
  readonly servers?: Handover['servers']
  readonly openRegistry?: Omit<MigrationPlaybooks, 'old'>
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
  const sides = isUrl(to) ? describeUrl(dtr, to, options, io) : await describePlaybook(dtr, to, options, io)
  const { old, target, selection, servers, openRegistry } = sides
  if (options.keepName === true && selection.map !== undefined)
    throw new Quit(
      'usage',
      'with --keep-name clients keep their image names, so repositories cannot be renamed',
      'leave out --map and the path of the URL, or leave out --keep-name',
    )
  const quietSeconds = parseQuietTime(options)
  return {
    ...sides,
    products: way =>
      openRegistry && servers && old.topology.loadBalancer?.dtr
        ? productsForMigration({ way, ...openRegistry, also: [], ...selection })
        : productsForHandover({ way, target, selection, quietSeconds, ...(servers && { servers }) }),
  }
}

type Sides = Omit<Destination, 'products'>

function describeUrl(old: ValidPlaybook, to: string, options: MigrationOptions, io: Io): Sides {
  const { registry: target, prefix } = parseRemoteRegistry('--to', to, options, io.cwd)
  const { hostname, port, protocol } = new URL(target.url)
  if (options.keepName === true && protocol !== 'https:')
    throw new Quit('usage', "--keep-name needs an https URL, because DTR's clients use TLS")
  return {
    old,
    target,
    selection: parseSelection(options, prefix === '' ? undefined : `*=${prefix}/*`),
    ...(options.keepName === true && { servers: { registry: `${hostname}:${port === '' ? '443' : port}` } }),
  }
}

async function describePlaybook(
  dtr: ValidPlaybook,
  to: string,
  options: MigrationOptions,
  io: Io,
): Promise<Sides> {
  const loginOption = LOGIN_OPTIONS.find(name => options[name] !== undefined)
  if (loginOption !== undefined)
    throw new Quit(
      'usage',
      `${formatFlagName(loginOption)} needs a URL after --to, and '${to}' is read as a playbook`,
      'begin the URL with https://',
    )
  // `--set` values apply only to the DTR playbook.
  const { set: _, ...plain } = io
  const { old, young, spec } = mergeMigrationPlaybooks(dtr, await loadValidPlaybook(to, plain))
  const selection = parseSelection(options)
  return {
    old,
    target: describeRegistryEndpoint(young, spec),
    selection,
    openRegistry: { young, spec },
    ...(selection.map === undefined && { servers: memberEndpoints(young, spec) }),
  }
}
