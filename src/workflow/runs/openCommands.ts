import { existsSync } from 'node:fs'
import { planDigest } from '../../plan/canonical.ts'
import { showOp } from '../../plan/show.ts'
import type { HostName, Plan, Step } from '../../plan/step.ts'
import { applyEvents, createRunState, type Run } from '../../run/fold.ts'
import { readJournal } from '../../run/journal.ts'
import { jobName } from '../../run/runOp.ts'
import type { StoredRun, RunFolder } from './runFolder.ts'

/** A command of a run that may still be running on its host. */
export interface OpenCommand {
  readonly step: Step
  readonly host: HostName
  readonly job: string
  readonly shown: string
}

export function replayJournal({ at, plan, past }: Pick<StoredRun, 'at' | 'plan' | 'past'>): Run {
  return applyEvents(createRunState(at.id, plan, planDigest(plan)), past.events)
}

/**
 * Lists the commands that started and have no recorded end. Excludes batched commands that the host never reported
 * on.
 */
export function listOpenCommands(kept: Pick<StoredRun, 'at' | 'plan' | 'past'>): readonly OpenCommand[] {
  const { steps } = replayJournal(kept)
  return listPossiblyStartedCommands(kept).filter(({ step, op }) => steps.get(step.id)?.open === op)
}

/**
 * Lists the unfinished commands, plus all later commands of the same batches, which the hosts may have started on
 * their own.
 */
export function listPossiblyStartedCommands(
  kept: Pick<StoredRun, 'at' | 'plan' | 'past'>,
): readonly (OpenCommand & { readonly op: number })[] {
  const { steps } = replayJournal(kept)
  return kept.plan.steps.flatMap(step => {
    const { open, sent, attempt = 0 } = steps.get(step.id) ?? {}
    const first = sent ? 0 : (open ?? Infinity)
    return step.run.flatMap((planned, op) => {
      if (op < first || !('exec' in planned)) return []
      const job = jobName(kept.at.id, step, sent ? attempt + 1 : attempt, op)
      return [{ step, op, host: planned.on ?? step.host, job, shown: showOp(planned) }]
    })
  })
}

/** True if an op of the run may still be running, or if the journal is unreadable. */
export function hasUnresolvedSteps({ at, plan }: { readonly at: RunFolder; readonly plan: Plan }): boolean {
  if (!existsSync(at.journal)) return false
  try {
    const { steps } = replayJournal({ at, plan, past: readJournal(at.journal) })
    return [...steps.values()].some(
      ({ state, sent }) => state === 'running' || state === 'in-doubt' || sent === true,
    )
  } catch {
    return true
  }
}
