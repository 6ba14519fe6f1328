import { resolve } from 'node:path'
import { Quit } from '../../adapters/terminal/exit.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { nameDeployStep } from '../../procedures/apply/stacks/rollout.ts'
import { surveyStacks } from '../../procedures/apply/stacks/survey.ts'
import { stacks } from '../../procedures/catalog/stacks.ts'
import type { Run } from '../../run/fold.ts'
import { replayJournal } from '../runs/openCommands.ts'
import { isRollbackAdvised } from '../runs/rollbackAdvice.ts'
import { loadRun, type StoredRun } from '../runs/runFolder.ts'
import type { Look } from './look.ts'

/** Time after a release during which a crash loop is blamed on the release. */
const RECENT_RELEASE_MS = 3_600_000

/** Advises the rollback of the last run if its release is still broken, and `apply` would only try the same release again, or lacks its `--set`. */
export function adviseRollbackOfRelease(look: Look): AdvisedCommand | undefined {
  const { playbook, survey, io } = look
  if (!stacks.healthy(playbook.topology).some(check => lookUpAnswer(check, survey.facts) === false))
    return undefined
  try {
    const run = loadRun(resolve(io.cwd, RUNS_DIR), undefined)
    const isApplyUseless = run.origin.inputs?.playbook === playbook.digest || run.origin.set !== undefined
    const journal = replayJournal(run)
    return isApplyUseless && (isRollbackAdvised(run, journal) || isRecentReleaseCrashing(run, journal, look))
      ? { verb: 'rollback', subject: run.at.id }
      : undefined
  } catch (error) {
    if (error instanceof Quit) return undefined
    throw error
  }
}

/** True if a release was done a short while ago, and has crashed later than its `monitor` time. */
function isRecentReleaseCrashing(
  { plan, origin }: StoredRun,
  journal: Run,
  { playbook, survey, io }: Look,
): boolean {
  if (origin.by !== undefined || journal.outcome !== 'done') return false
  return surveyStacks(playbook.topology, survey.facts).some(({ spec, manager, services }) => {
    const step = plan.steps.find(({ id }) => id === nameDeployStep(spec, manager))
    const { how, endedAt = '' } = (step?.undoAdvised && journal.steps.get(step.id)) ?? {}
    const isRecent = how === 'changed' && io.clock.now() - Date.parse(endedAt) < RECENT_RELEASE_MS
    return isRecent && services.some(({ progress }) => progress?.state === 'crash-looping')
  })
}
