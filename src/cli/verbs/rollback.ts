import { resolve } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import { releaseRun } from '../../workflow/runs/lock.ts'
import { type RollbackArgs, undoRun } from '../../workflow/runs/rollback.ts'
import { loadRun } from '../../workflow/runs/runFolder.ts'

/** Undoes a run's changes in reverse order, back to its last irreversible step. */
export async function rollback(args: RollbackArgs, io: Io): Promise<number> {
  const { code, undone: undoneSteps } = await undoRun(args, io)
  // Release the run's host locks even if there was nothing to undo.
  if (undoneSteps === 0) await releaseRun(loadRun(resolve(io.cwd, args.runsDir), args.run), 'ok', io)
  return code
}
