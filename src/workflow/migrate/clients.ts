import { dirname, resolve } from 'node:path'
import { Document } from 'yaml'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { formatInventoryFlag, rememberInventoryFlag } from '../../adapters/terminal/inventoryFlag.ts'
import { createLocalFileReader, readText } from '../../playbook/read.ts'
import { readPlaybookFiles } from '../../playbook/bases.ts'
import { mergeBases } from '../../playbook/mergeBases.ts'
import { buildProductsThatOnlyQueryDtr } from '../../procedures/catalog/forMigration.ts'
import {
  buildClientReport,
  buildClientSteps,
  type ClientReport,
  type ClientSearch,
  describeWorkload,
} from '../../procedures/migrate/clients.ts'
import type { DtrTopology } from '../../products/dtr/queries.ts'
import { alignColumns, pluralize } from '../../views/layout.ts'
import { writeOutputFile } from '../plans/planFile.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { readHosts, requireReachable } from '../observe/readHosts.ts'
import { requireDtr } from './access.ts'
import { formatLines } from './copyText.ts'
import type { Destination } from './destination.ts'
import { requireNewFile } from './options.ts'

export interface ClientsArgs {
  readonly since?: string
  readonly kubectlOn?: string
  /** The playbook to write. */
  readonly out?: string
  readonly force?: boolean
  readonly json: boolean
}

/** Playbook sections with connection settings. They are copied into the generated playbook. */
const HOST_SECTIONS = ['ssh', 'hosts', 'hostsFrom']

/** Lists the clients that still use DTR's host name. With `--out`, writes a playbook that points them to the new registry. */
export async function reportClients(
  playbook: ValidPlaybook,
  destination: Destination | undefined,
  args: ClientsArgs,
  io: Io,
): Promise<number> {
  const dtrTopology = requireDtr(playbook)
  const { since = '7d', kubectlOn = dtrTopology.ucp.managers[0] ?? '', out } = args
  const hostNames = Object.keys(playbook.topology.hosts)
  if (!hostNames.includes(kubectlOn))
    throw new CommandError(
      'usage',
      `--kubectl-on '${kubectlOn}' is not a host of ${playbook.file}`,
      `the playbook's hosts are ${hostNames.join(', ')}`,
    )
  if (out !== undefined) {
    if (destination === undefined)
      throw new CommandError(
        'usage',
        '--out also requires --to, which names the registry that clients switch to',
      )
    if (dirname(resolve(io.cwd, out)) !== playbook.folder)
      throw new CommandError(
        'usage',
        `${out} has to be in the folder of ${playbook.file}, because it names the same keys and files`,
      )
    requireNewFile(out, args.force === true && resolve(io.cwd, out) !== playbook.path, io)
  }
  const search = { sinceSeconds: parseDurationFlag(since, '--since'), kubectlHost: kubectlOn }
  const products = buildProductsThatOnlyQueryDtr(search)
  const { sessions, observation } = await readHosts(playbook, products, 'look', io, { purpose: 'migrate' })
  await sessions.closeAll()
  if (observation.facts.size === 0) requireReachable(observation)
  const found = buildClientReport(dtrTopology, search, observation.facts)
  const connectionErrors = [...observation.unreachable].map(([host, { message }]) => `${host}: ${message}`)
  const report = { ...found, unread: [...connectionErrors, ...found.unread] }
  io.out(
    args.json
      ? `${JSON.stringify({ format: 'runbook.clients/1', since, ...report })}\n`
      : formatClientReport(dtrTopology, report, since),
  )
  if (out !== undefined && destination !== undefined)
    writeClientPlaybook(playbook, destination, report, search, out, io)
  return exits.ok
}

function formatClientReport({ topology, dtr }: DtrTopology, report: ClientReport, since: string): string {
  const { requests, connections, workloads, unread } = report
  const withHostName = (address: string): string => {
    const host = Object.values(topology.hosts).find(candidate => candidate.address === address)
    return host === undefined ? address : `${address} (${host.name})`
  }
  const table = (
    title: string,
    head: readonly string[],
    rows: readonly (readonly string[])[],
  ): readonly string[] =>
    rows.length === 0
      ? [`${title}: none`]
      : [`${title}:`, ...alignColumns([head, ...rows]).map(line => `  ${line}`)]
  return formatLines([
    ...table(
      `Requests in DTR's log of the last ${since}`,
      ['address', 'account', 'repository', 'pulls', 'pushes'],
      requests.map(row => [
        withHostName(row.address),
        row.user || '-',
        row.repository,
        String(row.pulls),
        String(row.pushes),
      ]),
    ),
    ...table(
      `Connections in the load balancers' logs of the last ${since}`,
      ['address', 'connections'],
      Object.entries(connections).map(([address, count]) => [withHostName(address), String(count)]),
    ),
    ...table(
      `Workloads with images from ${new URL(dtr.externalUrl).host}`,
      ['workload', 'image'],
      workloads.map(workload => [describeWorkload(workload), workload.image.replace(/@.*/, '')]),
    ),
    ...(unread.length === 0
      ? []
      : ['The lists above may be incomplete, because these sources could not be read:']),
    ...unread.map(reason => `  ${reason}`),
  ])
}

function writeClientPlaybook(
  playbook: ValidPlaybook,
  { target, selection }: Destination,
  report: ClientReport,
  search: ClientSearch,
  out: string,
  io: Io,
): void {
  const dtrTopology = requireDtr(playbook)
  const { host } = new URL(target.url)
  const { ca } = target
  const caFile = typeof ca === 'object' && 'file' in ca ? { source: ca.file } : undefined
  const certificate = typeof ca === 'string' ? { content: ca } : caFile
  const { steps, manual } = buildClientSteps(dtrTopology, report, search, {
    host,
    selection,
    ...(certificate && { ca: certificate }),
  })
  io.err(formatLines(manual.map(line => `by hand: ${line}`)))
  if (steps.length === 0) {
    io.err(`the clients need no changes, so the file ${out} was not written\n`)
    return
  }
  const source = readText(playbook.path)
  const read = createLocalFileReader(playbook.folder)
  const files = typeof source === 'string' && readPlaybookFiles(source, playbook.path, read).files
  // Copy the connection settings into the new playbook. Hosts from an inventory file are left out, since that file is reused.
  const [own] = files || []
  const merged = playbook.topology.inventory === undefined ? files && mergeBases(files, read).root : own?.root
  const sections = Object.entries((merged && merged.value) || {})
  rememberInventoryFlag(out, formatInventoryFlag(playbook.file), io.cwd)
  const document = new Document({
    runbook: 1,
    name: `${playbook.topology.name}-clients`,
    ...Object.fromEntries(sections.filter(([name]) => HOST_SECTIONS.includes(name))),
    steps,
  })
  document.commentBefore = ` Moves the workloads of ${playbook.topology.name} to ${host}, one after another. \`runbook rollback\` moves them back.
 First log in as root on ${dtrTopology.ucp.managers[0] ?? ''}, with an account that may only pull: docker login ${host}
 Kubernetes objects need an image pull secret for ${host}. Change your stack files and manifests, too.`
  writeOutputFile(out, document.toString({ lineWidth: 0 }), io)
  io.err(
    `${out}: ${pluralize(steps.length, 'step')}; read the comment at the top of the file\nnext: ${formatCommand({ verb: 'plan', file: out })}\n`,
  )
}
