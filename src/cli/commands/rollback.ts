import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../../adapters/terminal/options.ts'
import { withRunOfInventory } from '../../workflow/runs/inventoryOfRun.ts'
import { releaseRun } from '../../workflow/runs/lock.ts'
import { type RollbackArgs, undoRun } from '../../workflow/runs/rollback.ts'
import { loadRun } from '../../workflow/runs/runFolder.ts'
import { readVerdictAfterRun } from '../../workflow/status/verdictAfterRun.ts'
import { reportingRisks, reportRisksOfRun } from '../../workflow/apply/reportRisks.ts'

interface StackFlags {
  readonly stack?: string
  /** The number of the release to return to. */
  readonly to?: string
  readonly playbook?: string
  readonly dryRun?: boolean
}

/** Undoes a run's changes in reverse order, back to its last irreversible step. With `--stack`, applies an earlier release. */
export async function rollback(args: RollbackArgs & StackFlags, io: Io): Promise<number> {
  const { stack, to, playbook = DEFAULT_PLAYBOOK, dryRun = false, ...flags } = args
  if (stack !== undefined) {
    const isPlaybookNamed = playbook === DEFAULT_PLAYBOOK && /\.ya?ml$/.test(args.run ?? '')
    if (args.run !== undefined && !isPlaybookNamed)
      throw new CommandError(
        'usage',
        'rollback takes a run or --stack, but not both',
        'name the playbook with -f',
      )
    if (to !== undefined && !/^[1-9]\d*$/.test(to))
      throw new CommandError(
        'usage',
        `--to cannot be '${to}'`,
        'it takes the number of a release, as history --stack lists them',
      )
    const { apply } = await import('./apply.ts')
    const only = `${stack}@${to ?? 'previous'}`
    const applyArgs = { ...flags, file: args.run ?? playbook, dryRun, only, toleratesRisks: true }
    return reportingRisks('the rollback', applyArgs, io, apply)
  }
  if (to !== undefined || dryRun || playbook !== DEFAULT_PLAYBOOK || io.set?.length)
    throw new CommandError(
      'usage',
      '--to, --playbook, --set and --dry-run need --stack',
      "the rollback of a run uses the run's saved plan",
    )
  const chosen = withRunOfInventory(args, io.cwd)
  const { code, undone: undoneSteps } = await undoRun({ ...chosen, readVerdictAfterRun }, io)
  const run = loadRun(resolve(io.cwd, args.runsDir), chosen.run)
  // Release the run's host locks even if there was nothing to undo.
  if (undoneSteps === 0) await releaseRun(run, 'ok', io)
  return reportRisksOfRun(code, 'the rollback', run, io)
}
