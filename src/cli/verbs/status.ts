import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { handleInterrupts } from '../../adapters/terminal/signals.ts'
import { findOverdueDrills } from '../../drills/overdue.ts'
import { products } from '../../procedures/catalog/products.ts'
import {
  renderStatusJson,
  type StatusReport,
  renderStatusText,
  renderNextCommands,
} from '../../views/status.ts'
import {
  statusExitCode,
  listExpectedStatusQueries,
  reportStatus,
} from '../../workflow/status/statusReport.ts'
import { watchStatus } from '../../workflow/status/watch.ts'
import { loadValidPlaybook } from '../../workflow/survey/load.ts'
import { readHosts, guardPlan } from '../../workflow/survey/readHosts.ts'
import { type Survey, surveyHosts } from '../../workflow/survey/survey.ts'
import { createNewPlanTrial } from './replan.ts'

export interface StatusArgs {
  readonly file: string
  readonly json: boolean
  readonly watch?: boolean
  readonly every?: string
  /** Folder of past drills, used to report overdue drills. */
  readonly drillsDir?: string
  /** Skips the health check that pushes a test layer to the registry, so that `status` writes nothing. */
  readonly withoutPush?: true
}

/** Prints the cluster's current health, including unreachable hosts. The exit code reflects the health. */
export async function status(args: StatusArgs, io: Io): Promise<number> {
  const everySeconds = parseDurationFlag(args.every ?? '10s', '--every')
  const playbook = await loadValidPlaybook(args.file, io)
  const { digest } = playbook
  const topology = { ...playbook.topology, ...(args.withoutPush && { withoutPush: true as const }) }
  const overdue = findOverdueDrills(playbook.path, topology.hosts, args.drillsDir ?? '.runbook/drills', io)
  const prefetch = listExpectedStatusQueries(topology)
  const firstRead = await readHosts(playbook, products, 'look', io, { prefetch })
  const { world, sessions } = firstRead
  let unusedFirstSurvey: Survey | undefined = firstRead.seen
  const collectReport = async (): Promise<StatusReport> => {
    const survey =
      unusedFirstSurvey ??
      (await guardPlan(
        await surveyHosts(topology, digest, products, world, sessions, [], prefetch),
        playbook,
        'apply',
        firstRead,
        io,
      ))
    unusedFirstSurvey = undefined
    return reportStatus({ ...playbook, topology }, survey, firstRead, io, overdue, createNewPlanTrial(io))
  }
  try {
    if (args.watch === true) {
      const interrupt = handleInterrupts(
        () => undefined,
        () => undefined,
      )
      const outputClosed = new AbortController()
      process.stdout.once('error', () => outputClosed.abort())
      const signal = AbortSignal.any([interrupt.signal, outputClosed.signal])
      try {
        return statusExitCode(await watchStatus(collectReport, { everySeconds, json: args.json, signal }, io))
      } finally {
        interrupt.release()
      }
    }
    const report = await collectReport()
    io.out(args.json ? renderStatusJson(report) : renderStatusText(report, io.outPaint))
    if (!args.json) io.err(renderNextCommands(report))
    return statusExitCode(report)
  } finally {
    await sessions.closeAll()
  }
}
