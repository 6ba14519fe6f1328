import { resolve } from 'node:path'
import { products } from '../../catalog/index.ts'
import { statusDocument, type StatusReport, statusText } from '../../views/status.ts'
import { overdueDrills } from '../../drills/overdue.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { loadValidPlaybook } from '../../workflow/reach/load.ts'
import { readHosts } from '../../workflow/reach/readHosts.ts'
import { withRestorable } from '../../workflow/reach/restorable.ts'
import { adviseRestore } from '../../workflow/review/restoreAdvice.ts'
import { addUnfinishedRun } from '../../workflow/review/unfinishedRun.ts'
import { RUNS_DIR } from '../../workflow/terminal/options.ts'
import { secondsOf } from '../../workflow/terminal/seconds.ts'
import { onInterrupt } from '../../workflow/terminal/signals.ts'
import { exitOfStatus, reportOf } from '../../workflow/review/statusReport.ts'
import { type Survey, survey } from '../../workflow/reach/survey.ts'
import { watch } from '../../workflow/review/watch.ts'

export interface StatusArgs {
  readonly file: string
  readonly json: boolean
  /** Refreshes the status repeatedly until Ctrl-C. */
  readonly watch?: boolean
  /** Interval between refreshes, such as '10s'. */
  readonly every?: string
  /** Folder of past drills, used to report overdue drills. */
  readonly drillsDir?: string
  /** Skips the test push to the open-source registry. */
  readonly withoutPush?: true
}

/** Prints the cluster's current health, including unreachable hosts. The exit code reflects the health. */
export async function status(args: StatusArgs, io: Io): Promise<number> {
  const everySeconds = secondsOf(args.every ?? '10s', '--every')
  const playbook = await loadValidPlaybook(args.file, io)
  const { digest } = playbook
  const topology = { ...playbook.topology, ...(args.withoutPush && { withoutPush: true as const }) }
  const overdue = overdueDrills(playbook.path, topology.hosts, args.drillsDir ?? '.runbook/drills', io)
  const first = await readHosts(playbook, products, 'look', io)
  const { world, sessions } = first
  let seen: Survey | undefined = first.seen
  const collectReport = async (): Promise<StatusReport> => {
    const now =
      seen ??
      (await withRestorable(playbook, await survey(topology, digest, products, world, sessions), first, io))
    seen = undefined
    const report = await reportOf(topology, now, args.file, world, sessions, overdue)
    return addUnfinishedRun(adviseRestore(report, now.restorable), now, args.file, resolve(io.cwd, RUNS_DIR))
  }
  try {
    if (args.watch === true) {
      const interrupt = onInterrupt(
        () => undefined,
        () => undefined,
      )
      const outputClosed = new AbortController()
      process.stdout.once('error', () => {
        outputClosed.abort()
      })
      const signal = AbortSignal.any([interrupt.signal, outputClosed.signal])
      try {
        return exitOfStatus(await watch(collectReport, { everySeconds, json: args.json, signal }, io))
      } finally {
        interrupt.release()
      }
    }
    const report = await collectReport()
    io.out(args.json ? statusDocument(report) : statusText(report, io.outPaint))
    if (!args.json) for (const command of report.next) io.err(`next: ${command}\n`)
    return exitOfStatus(report)
  } finally {
    await sessions.closeAll()
  }
}
