import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { handleInterrupts } from '../../adapters/terminal/signals.ts'
import { reportActiveDrillFaults } from '../../drills/activeFaults.ts'
import { findOverdueDrills } from '../../drills/overdue.ts'
import { products } from '../../procedures/catalog/products.ts'
import { renderStatusJson, type StatusReport } from '../../views/status.ts'
import {
  renderPluginResult,
  renderStatusForPlugin,
  renderStatusMetrics,
} from '../../views/statusMonitoring.ts'
import { renderStatusScreen } from '../../views/statusScreen.ts'
import {
  listExpectedStatusQueries,
  observeAgain,
  observeCluster,
} from '../../workflow/status/observeCluster.ts'
import { withAdviceOnOpenRun } from '../../workflow/status/openRun.ts'
import { readForStatus } from '../../workflow/status/readForStatus.ts'
import { reportStatus, statusExitCode } from '../../workflow/status/statusReport.ts'
import { watchStatus } from '../../workflow/status/watch.ts'
import { loadPlaybookForStatus } from '../../workflow/observe/load.ts'
import { readHosts } from '../../workflow/observe/readHosts.ts'
import type { Observation } from '../../workflow/observe/observation.ts'

export interface StatusArgs {
  readonly file: string
  readonly json: boolean
  readonly format?: string
  readonly verbose?: boolean
  readonly check?: boolean
  readonly watch?: boolean
  readonly every?: string
  /** Folder of past drills, used to report overdue drills. */
  readonly drillsDir?: string
  /** Skips the health check that pushes a test layer to the registry, so that `status` writes nothing. */
  readonly withoutPush?: true
}

/** Reports whether the cluster is serving clients and whether its data is intact, and suggests how to fix any problems. */
export async function status(args: StatusArgs, io: Io): Promise<number> {
  const format = args.json ? 'json' : (args.format ?? 'text')
  if ((args.check && format !== 'text') || (args.watch && (args.check || format === 'prometheus')))
    throw new CommandError(
      'usage',
      '--check and --format prometheus cannot be combined with --watch or another format',
    )
  if (args.check) return checkAsMonitoringPlugin(args, io)
  const everySeconds = parseDurationFlag(args.every ?? '10s', '--every')
  const screen = { command: formatCommand({ verb: 'status', file: args.file }), verbose: args.verbose }
  return withStatusReportCollector(args, io, async (collectReport, hosts) => {
    if (args.watch) {
      const doNothing = (): void => undefined
      using interrupt = handleInterrupts(doNothing, doNothing)
      const outputClosed = new AbortController()
      process.stdout.once('error', () => outputClosed.abort())
      const signal = AbortSignal.any([interrupt.signal, outputClosed.signal])
      const options = { everySeconds, json: format === 'json', screen, signal }
      return statusExitCode(await watchStatus(collectReport, options, io))
    }
    const report = await collectReport()
    if (format === 'prometheus') {
      io.out(renderStatusMetrics(report, hosts))
      return exits.ok
    }
    if (format === 'json') io.out(renderStatusJson(report))
    else
      for (const line of renderStatusScreen(report, { ...screen, mayWatch: io.interactive }, io.outStyle))
        io[line.startsWith('next: ') ? 'err' : 'out'](`${line}\n`)
    return statusExitCode(report)
  })
}

/**
 * Prints the status as one line, in the format of a monitoring plugin. Any error that prevents the check is reported as UNKNOWN.
 */
async function checkAsMonitoringPlugin(args: StatusArgs, io: Io): Promise<number> {
  const { line, code } = await withStatusReportCollector(args, io, collectReport => collectReport()).then(
    renderStatusForPlugin,
    (error: unknown) =>
      renderPluginResult('cannot tell', error instanceof Error ? error.message : String(error)),
  )
  io.out(line)
  return code
}

/** Connects to the hosts and calls `use` with a function that collects a fresh status report. Disconnects when `use` finishes. */
async function withStatusReportCollector<T>(
  args: StatusArgs,
  io: Io,
  use: (collectReport: () => Promise<StatusReport>, hosts: readonly string[]) => Promise<T>,
): Promise<T> {
  const written = await loadPlaybookForStatus(args.file, io)
  const options = args.withoutPush && { withoutPush: true as const }
  const { drillsDir = '.runbook/drills' } = args
  const overdue = findOverdueDrills(written.path, written.topology.hosts, drillsDir, io)
  const prefetch = listExpectedStatusQueries({ ...written.topology, ...options })
  const { playbook: loaded, hosts: opened } = await readForStatus(written, one =>
    readHosts(one, products, 'look', io, { prefetch, isUrgent: true }),
  )
  await using firstRead = opened
  const topology = { ...loaded.topology, ...options }
  const playbook = { ...loaded, topology }
  const { observation } = firstRead
  let unusedFirstObservation: Observation | undefined = observation
  const collectReport = async (): Promise<StatusReport> => {
    const observed = unusedFirstObservation ?? (await observeAgain(playbook, firstRead, io))
    unusedFirstObservation = undefined
    const context = await observeCluster(playbook, observed, firstRead, io)
    const report = await withAdviceOnOpenRun(await reportStatus(context, { overdue }), playbook, io.cwd)
    return { ...report, ...reportActiveDrillFaults(context) }
  }
  const hosts = [...new Set(observation.refs.map(({ host }) => host))].sort()
  return await use(collectReport, hosts)
}
