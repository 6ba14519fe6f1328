// A restore verifies its result at the very end, so an interrupted restore has skipped that check.
// When `runbook repair` finishes the work of such a restore, it runs the check instead.
import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { concludeRun, releaseRestoredSet } from '../runs/conclude.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { isRunOfPlaybook, listRunIds, loadRun, type StoredRun } from '../runs/runFolder.ts'

interface RunsOfPlaybook {
  readonly file: string
  readonly runsDir: string
}

/**
 * Completes the final checks of a restore that was interrupted just before or during a repair.
 * Call this before the repair, and call the returned function afterwards.
 * That function verifies the restored data, and allows the backup to be pruned again.
 */
export function watchForStoppedRestore(args: RunsOfPlaybook, io: Io): () => Promise<void> {
  const runsDir = resolve(io.cwd, args.runsDir)
  const listIds = () => ifReadable(() => listRunIds(runsDir)) ?? []
  const earlierIds = listIds().slice(0, -1)
  const isWholeRestore = ({ origin: { by } }: StoredRun): boolean =>
    by?.verb === 'restore' && !by.only && by.from === undefined
  return async () => {
    const ids = listIds().filter(id => !earlierIds.includes(id))
    const runs = ids
      .flatMap(id => ifReadable(() => loadRun(runsDir, id)) ?? [])
      .filter(({ origin }) => isRunOfPlaybook(origin, resolve(io.cwd, args.file)))
    const stopped = runs.filter(run => replayJournal(run).outcome !== 'done')
    const restore = runs.findLast(isWholeRestore)
    if (restore && stopped.includes(restore)) await concludeRun(restore, { nesting: { isStage: true } }, io)
    for (const run of stopped) await releaseRestoredSet(run, io)
  }
}

/** Ignores runs that cannot be read, such as another user's or a damaged one, so that they do not stop the repair. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof CommandError) return undefined
    throw error
  }
}
