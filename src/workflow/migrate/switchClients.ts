import { connectToRegistry } from '../../adapters/imageCopy/connection.ts'
import { discardBody } from '../../adapters/imageCopy/requests.ts'
import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { factKey } from '../../plan/fact.ts'
import { serviceImagesFact } from '../../products/dtr/serviceImages.ts'
import { RegistryError } from '../../run/images.ts'
import { planAndRun } from '../apply/planAndRun.ts'
import type { RunArgs } from '../apply/planRequest.ts'
import type { MigrationOptions } from '../runs/migrationOptions.ts'
import { checkCustomCertificates } from '../observe/certificates.ts'
import type { Observation } from '../observe/observation.ts'
import type { Destination } from './destination.ts'
import { pickMigrationOptions } from './options.ts'
import type { MigrationPlaybooks } from './playbooks.ts'

/** Arguments for `migrate cutover` and `migrate back`. */
export interface SwitchClientsArgs extends RunArgs, MigrationOptions {
  /** The URL or the playbook of the new registry, as the user typed it. */
  readonly to: string
  readonly way: 'cutover' | 'back'
  readonly yes: boolean
}

/** Switches clients from DTR to the new registry, or back. A run that stops before the switch is rolled back. */
export async function switchClients(
  destination: Destination,
  args: SwitchClientsArgs,
  io: Io,
): Promise<number> {
  const { dtrPlaybook, servers, openRegistry } = destination
  const { way, to } = args
  if (way === 'cutover' && servers !== undefined) {
    if (openRegistry) requireCertificateForDtrName({ dtrPlaybook, ...openRegistry }, to)
    else await requireServesDtrName(destination, io)
  }
  const { code } = await planAndRun(
    {
      playbook: dtrPlaybook,
      command: {
        by: { verb: 'migrate', way, to, options: pickMigrationOptions(args) },
        purpose: 'migrate',
        products: destination.products(way),
      },
      introduce: (_, observation) => warnOfUnreadServiceImages(observation),
      rollsBackIfInterrupted: true,
      requireApproval: report => (args.yes ? undefined : confirmPlan(report, io)),
    },
    { ...args, onFailure: 'rollback' },
    io,
  )
  if (code !== exits.ok || args.dryRun) return code
  const print = args.output === 'json' ? io.err : io.out
  print(describeRemainingWork(destination, args))
  return code
}

function warnOfUnreadServiceImages({ refs, facts }: Observation): string {
  const queries = refs.filter(({ fact }) => fact === serviceImagesFact.name)
  if (queries.every(query => facts.get(factKey(query)) !== undefined)) return ''
  return "warning: the manager did not report which images the swarm's services use, so untagged images may not be copied\n"
}

function describeRemainingWork(
  { dtrPlaybook, servers, openRegistry }: Destination,
  args: SwitchClientsArgs,
): string {
  const { loadBalancer } = dtrPlaybook.topology
  const isBalancerSwitched =
    loadBalancer?.dtr !== undefined && (openRegistry !== undefined || loadBalancer.kind !== 'external')
  const formatReportCommand = (flags = {}) =>
    formatCommand({ verb: 'migrate clients', file: dtrPlaybook.file, flags })
  if (servers && isBalancerSwitched) {
    if (args.way === 'back')
      return `take 'loadBalancer.dtr.servedBy' out of ${dtrPlaybook.file}, if it is there\n`
    const members = Object.entries(servers).map(([name, address]) => `        ${name}: ${address}\n`)
    return `write this into ${dtrPlaybook.file}, or the next apply is refused, because it would send the clients back to DTR (RB1061):\n  loadBalancer:\n    dtr:\n      servedBy:\n${members.join('')}`
  }
  if (args.way === 'back')
    return 'if a client still pushes to the other registry, the same command fetches its images\n'
  return servers
    ? `DTR stays read-only. To see who still reaches it: ${formatReportCommand()}\n`
    : `DTR stays read-only; clients have to use the new name now. To find and change them:\n  ${formatReportCommand({ to: args.to, map: args.map, only: args.only, except: args.except, out: 'clients.yml' })}\n`
}

/** Checks that the new registry can serve DTR's host name: it must have a matching certificate and answer requests. */
async function requireServesDtrName(
  { dtrPlaybook, target, servers = {} }: Destination,
  io: Io,
): Promise<void> {
  const url = dtrPlaybook.topology.dtr?.externalUrl ?? ''
  const registry = {
    url,
    members: Object.values(servers),
    ...(typeof target.ca === 'string' && { ca: target.ca }),
  }
  const connection = await connectToRegistry(registry, { clock: io.clock, maxConnections: 1, waitMs: 5000 })
  const problem = await discardBody(connection.call({ method: 'GET', at: '/v2/' }))
    .then(({ status }) =>
      status === 200 || status === 401 ? undefined : `GET /v2/ gets status ${String(status)}`,
    )
    .catch((error: unknown) => {
      if (error instanceof RegistryError) return error.message
      throw error
    })
    .finally(connection.close)
  if (problem === undefined) return
  const { hostname } = new URL(url)
  throw new CommandError(
    'refused',
    `${new URL(target.url).host} cannot serve clients under the name ${hostname}: ${problem}`,
    `add ${hostname} to its certificate and to the names of its proxy, or leave out --keep-name`,
  )
}

/** Checks that the new registry's certificate covers DTR's host name, which clients keep using after the cutover. */
function requireCertificateForDtrName(
  { dtrPlaybook, registryTopology, spec }: MigrationPlaybooks,
  to: string,
): void {
  const url = dtrPlaybook.topology.dtr?.externalUrl ?? ''
  const name = new URL(url).host
  if (spec.certificates === undefined)
    throw new CommandError(
      'refused',
      `the clients of ${name} use TLS, but the open-source registry has no certificate`,
      `give it 'certificates' in ${to} for ${name}, and apply that`,
    )
  const { loadBalancer: _, ...alone } = registryTopology
  const errors = checkCustomCertificates(
    { ...alone, registry: { ...spec, externalUrl: url } },
    dtrPlaybook.folder,
  ).filter(({ severity, path }) => severity === 'error' && path[0] === 'registry')
  if (errors.length === 0) return
  throw new CommandError(
    'refused',
    `the clients of ${name} would not trust the open-source registry\n${errors.map(({ code, message }) => `  ${code}: ${message}`).join('\n')}`,
    `have a certificate issued for both names, write it into ${to}, and apply that`,
  )
}
