import { resolve } from 'node:path'
import { exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { rememberFlagsOfRun, withRunOfInventory } from '../../workflow/runs/inventoryOfRun.ts'
import { describeCleanup, adviseCleanupOfRestoreTrial } from '../../workflow/runs/describeCleanup.ts'
import type { DisplayFlags } from '../../workflow/runs/display.ts'
import { loadOrFetchRun } from '../../workflow/runs/fetchRun.ts'
import { releaseRun } from '../../workflow/runs/lock.ts'
import { replayJournal } from '../../workflow/runs/openCommands.ts'
import { getRunAddress } from '../../workflow/runs/outdated.ts'
import { discardRun, formatRunArgument, type StoredRun } from '../../workflow/runs/runFolder.ts'
import { markAbandoned } from '../../workflow/runs/abandoned.ts'
import { markAbandonedOnHosts } from '../../workflow/runs/openApplies.ts'
import { connectToRunHosts } from '../../workflow/runs/reconnect.ts'
import { listHostsToLock } from '../../workflow/runs/runLocked.ts'
import { isPlaybookAction } from '../../plan/effects.ts'
import type { Unreachable } from '../../hosts/session.ts'
import { getWithoutAndOnlyFlagValues } from '../../workflow/observe/onlyFlag.ts'
import { requireConfirmation } from './confirm.ts'

interface AbandonArgs extends Pick<DisplayFlags, 'nesting'> {
  readonly run?: string
  /** The host from which to download the run's data. When this is set, `run` holds a playbook's path, not a run id. */
  readonly fromHost?: string
  readonly runsDir: string
  readonly yes: boolean
}

/** Abandons a stopped run and releases its locks. Changes are not undone, and commands still running on hosts continue. */
export const abandon = (args: AbandonArgs, io: Io): Promise<number> =>
  giveUpRun(args.fromHost === undefined ? withRunOfInventory(args, io.cwd) : args, 'user', io)

/**
 * Abandons a stopped run on behalf of `runbook repair`. The user has not asked to start over, so a later `runbook apply` still
 * refuses to repeat the run's finished steps (error RB0969).
 */
export const closeRun = (args: AbandonArgs, io: Io): Promise<number> => giveUpRun(args, 'repair', io)

/** Records on the hosts that the run was abandoned, so that `runbook apply` may repeat its steps from any computer. */
async function allowNewApply(run: StoredRun, unreachable: readonly Unreachable[], io: Io): Promise<void> {
  const { origin, plan, past } = run
  if (origin.by !== undefined || past.events.length === 0 || !plan.steps.some(isPlaybookAction)) return
  const hosts = listHostsToLock(plan).filter(name => !unreachable.some(({ host }) => host === name))
  await using connection = await connectToRunHosts(origin, plan, io)
  await markAbandonedOnHosts(run, hosts, connection.sessions)
}

async function giveUpRun(args: AbandonArgs, by: 'user' | 'repair', io: Io): Promise<number> {
  const storedRun = await loadOrFetchRun('abandon', args, resolve(io.cwd, args.runsDir), io)
  const { at: runFolder, origin, plan } = storedRun
  rememberFlagsOfRun(origin)
  if (!args.yes) await requireConfirmation(`Abandon run ${runFolder.id}? Nothing it did is undone.`, io)
  const { freed: freedHosts, unreachable } = await releaseRun(storedRun, 'abandoned', io)
  markAbandoned(runFolder, by)
  if (by === 'user') await allowNewApply(storedRun, unreachable, io)
  if (unreachable.length === 0) discardRun(runFolder)
  const unlocked = freedHosts === 1 ? '; 1 host is unlocked' : `; ${freedHosts} hosts are unlocked`
  io.out(`${runFolder.id} is abandoned${freedHosts === 0 ? '' : unlocked}\n`)
  if (plan.steps.some(({ cleanup }) => cleanup)) {
    const run = replayJournal(storedRun)
    for (const line of [...describeCleanup(plan, run), ...adviseCleanupOfRestoreTrial(plan, run)])
      io.err(`${line}\n`)
  }
  for (const failure of unreachable)
    io.err(
      `could not reach ${failure.host} to release its lock; if that host comes back, abandon the run again\n`,
    )
  if (!args.nesting?.isStage) io.err(`next: ${suggestNextCommand(storedRun, io.cwd)}\n`)
  return unreachable.length > 0 ? exits.unreachable : exits.ok
}

function suggestNextCommand(run: StoredRun, cwd: string): string {
  const { at, origin, plan, past } = run
  const isApply = origin.by === undefined
  // For a one-off task (`procedure: true`), suggest the run's report, because `runbook status` cannot show its progress. A run
  // that logged no events has no report.
  if (isApply && plan.procedure && past.events.length > 0)
    return `runbook report ${formatRunArgument(at, cwd)}`
  // After `runbook apply --only …`, suggest `runbook plan`, because `runbook status` does not support `--only`.
  const flags = isApply && plan.only ? getWithoutAndOnlyFlagValues(plan) : undefined
  const { file } = getRunAddress(run, cwd)
  return formatCommand(flags ? { verb: 'plan', file, flags } : { verb: 'status', file })
}
