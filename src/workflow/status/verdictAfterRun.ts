import type { Io } from '../../adapters/terminal/io.ts'
import { handleInterrupts } from '../../adapters/terminal/signals.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import { listEndpoints } from '../../procedures/catalog/endpoints.ts'
import { isRunOfCopy, tryLoadPlaybookOfRun } from '../runs/outdated.ts'
import type { StartedRun } from '../runs/runFolder.ts'
import type { ValidPlaybook } from '../observe/load.ts'

const MAX_NAMES_IN_VERDICT = 3
const NOTICE_AFTER_MS = 2000
/**
 * Timeout for the health check after a failed run. It is short, because the hosts stay locked and the summary waits meanwhile.
 */
const GIVE_UP_AFTER_MS = 20_000

/** Returns the first line of `status` after a run has ended early, or undefined if that fails, takes long or is interrupted. */
export async function readVerdictAfterRun(run: StartedRun, io: Io): Promise<string | undefined> {
  return isRunOfCopy(run)
    ? undefined
    : readVerdictInTime(quiet => tryLoadPlaybookOfRun(run, quiet), io, run.at.id)
}

type LoadPlaybook = (quiet: Io) => Promise<ValidPlaybook | undefined>

/**
 * Returns the first line of `runbook status` for a playbook, or undefined after an error, a timeout or Ctrl-C.
 * @param ownRun the id of the calling run, whose host locks are ignored
 */
export async function readVerdictInTime(
  load: LoadPlaybook,
  io: Io,
  ownRun?: string,
): Promise<string | undefined> {
  const { promise: givenUp, resolve } = Promise.withResolvers<undefined>()
  const giveUp = () => resolve(undefined)
  using _interrupt = handleInterrupts(giveUp, giveUp)
  const announce = () =>
    io.terminal && io.err('checking that the cluster serves its clients; Ctrl-C skips this check\n')
  using _notice = setTimeout(announce, NOTICE_AFTER_MS)
  using _limit = setTimeout(giveUp, GIVE_UP_AFTER_MS)
  // Ignore errors, so that they do not hide the run's summary. A later `runbook status` shows them.
  return await Promise.race([readVerdict(load, io, ownRun).catch(() => undefined), givenUp])
}

async function readVerdict(
  load: LoadPlaybook,
  io: Io,
  ownRun: string | undefined,
): Promise<string | undefined> {
  const quiet: Io = {
    ...io,
    err: () => undefined,
    interactive: false,
    env: { ...io.env, RUNBOOK_NO_INPUT: '1' },
  }
  const playbook = await load(quiet)
  // A playbook with only custom steps has no clients to report on.
  if (!playbook || listEndpoints(playbook.topology).length === 0) return undefined
  const { inspectCluster } = await import('./observeCluster.ts')
  const { reportStatus } = await import('./statusReport.ts')
  const { formatHeadline } = await import('../../views/statusVerdict.ts')
  const report = await inspectCluster(playbook, quiet, context =>
    reportStatus(context, ownRun === undefined ? {} : { ownRun }),
  )
  return escapeToOneLine(formatHeadline(report, MAX_NAMES_IN_VERDICT))
}
