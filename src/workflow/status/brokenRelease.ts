import { resolve } from 'node:path'
import { Quit } from '../../adapters/terminal/exit.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { stacks } from '../../procedures/catalog/stacks.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { isRollbackAdvised } from '../runs/rollbackAdvice.ts'
import { loadRun } from '../runs/runFolder.ts'
import type { Look } from './look.ts'

/** Advises the rollback of the last run if its release is still broken, and `apply` would only try the same release again, or lacks its `--set`. */
export function adviseRollbackOfRelease({ playbook, survey, io }: Look): AdvisedCommand | undefined {
  if (!stacks.healthy(playbook.topology).some(check => lookUpAnswer(check, survey.facts) === false))
    return undefined
  try {
    const run = loadRun(resolve(io.cwd, RUNS_DIR), undefined)
    const isRepeat = run.origin.inputs?.playbook === playbook.digest || run.origin.set !== undefined
    return isRepeat && isRollbackAdvised(run, replayJournal(run))
      ? { verb: 'rollback', subject: run.at.id }
      : undefined
  } catch (error) {
    if (error instanceof Quit) return undefined
    throw error
  }
}
