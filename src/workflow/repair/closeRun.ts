// The repair stage that closes an unfinished run.
// The run's remaining steps are dropped, since the cluster may have changed after they were planned.
import { resolve } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import type { Repair } from '../../compile/repair.ts'
import type { HostName } from '../../plan/step.ts'
import { findDueCleanup } from '../../run/dueCleanup.ts'
import { loadToolsToRun } from '../../steps/language/interpreters.ts'
import { disconnectAfter } from '../observe/hostSessions.ts'
import { concludeRun } from '../runs/conclude.ts'
import { confirmFetchedWork } from '../runs/fetchedWork.ts'
import { connectToPlaybookHosts, loadOrFetchRun } from '../runs/fetchRun.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { connectToContinueRun } from '../runs/reconnect.ts'
import { findReplacingRun, loadRun, type StoredRun } from '../runs/runFolder.ts'
import { listHostsToLock, runLocked } from '../runs/runLocked.ts'
import { requireNoRunningCommands } from '../runs/runningCommands.ts'
import type { RepairArgs, StageCommands } from './request.ts'

/** Waits for a run's commands to end, finishes its cleanups, and unlocks its hosts. Returns the run. */
export async function closeRun(
  { run: id, fromHost }: Extract<Repair, { verb: 'closeRun' }>,
  silentHosts: readonly HostName[],
  args: RepairArgs,
  { abandon }: StageCommands,
  io: Io,
): Promise<StoredRun> {
  const runsDir = resolve(io.cwd, args.runsDir)
  const selector = fromHost === undefined ? { run: id } : { run: args.file, fromHost }
  const stored = await loadOrFetchRun('abandon', selector, runsDir, io)
  await disconnectAfter(await connectToPlaybookHosts(args.file, io), ({ sessions }) =>
    requireNoRunningCommands(stored, sessions, { announceWait: io.err }),
  )
  if (findReplacingRun(stored.at) === undefined) await finishCleanups(stored, silentHosts, args, io)
  const run = loadRun(runsDir, stored.at.id)
  await abandon({ run: run.at.id, runsDir, yes: true, nesting: args.nesting }, { ...io, out: io.err })
  // All steps may have succeeded, with runbook being killed just before it verified the result. Verify the result now.
  if (replayJournal(run).outcome === 'done') await concludeRun(run, args, io)
  return run
}

async function finishCleanups(run: StoredRun, silentHosts: readonly HostName[], args: RepairArgs, io: Io) {
  const { at, plan, origin, past } = run
  const journal = replayJournal(run)
  const begun = plan.steps.filter(
    ({ id }) => journal.cleanup?.steps.includes(id) && journal.steps.get(id)?.state !== 'done',
  )
  const due = [...new Set([...begun, ...findDueCleanup(plan, journal).steps])]
  if (due.every(({ host }) => silentHosts.includes(host))) return
  await confirmFetchedWork(run, due, args.yes, io)
  await loadToolsToRun(plan)
  const without = { left: [], ...plan.without, hosts: [...(plan.without?.hosts ?? []), ...silentHosts] }
  const reachable = { ...plan, without }
  await using connection = await connectToContinueRun(origin, reachable, io)
  const { runtime, sessions } = connection
  await runLocked({
    ...{ plan, at, past, runtime, sessions, io },
    ...{ output: args.output, nesting: args.nesting, parallel: args.parallel },
    onlyCleansUp: true,
    observed: { facts: new Map(), refs: [] },
    next: { done: '', resume: args.nesting?.insteadOfResume ?? '' },
    lockedHosts: listHostsToLock(reachable),
    ...(origin.winds && { continues: origin.winds }),
    lockTimeout: args.lockTimeout,
    despiteFreeze: args.despiteFreeze,
  })
}
