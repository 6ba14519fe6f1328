import { existsSync } from 'node:fs'
import { planDigest } from '../../plan/canonical.ts'
import { showOp } from '../../plan/show.ts'
import type { HostName, Plan, Step } from '../../plan/step.ts'
import { foldAll, fresh, type Run } from '../../run/fold.ts'
import { readJournal } from '../../run/journal.ts'
import { jobName } from '../../run/runOp.ts'
import type { Kept, RunFolder } from './runFolder.ts'

/** A command of a run that may still be running on its host. */
export interface AtWork {
  readonly step: Step
  readonly host: HostName
  readonly job: string
  readonly shown: string
}

export function runOf({ at, plan, past }: Pick<Kept, 'at' | 'plan' | 'past'>): Run {
  return foldAll(fresh(at.id, plan, planDigest(plan)), past.events)
}

/**
 * Lists the commands that started and have no recorded end. Excludes batched commands that the host never reported
 * on.
 */
export function openCommands(kept: Pick<Kept, 'at' | 'plan' | 'past'>): readonly AtWork[] {
  const { steps } = runOf(kept)
  return unheardCommands(kept).filter(({ step, op }) => steps.get(step.id)?.open === op)
}

/** Lists the open commands, plus all later commands that their hosts may have started on their own. */
export function unheardCommands(
  kept: Pick<Kept, 'at' | 'plan' | 'past'>,
): readonly (AtWork & { readonly op: number })[] {
  const { steps } = runOf(kept)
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
export function isUnsettled({ at, plan }: { readonly at: RunFolder; readonly plan: Plan }): boolean {
  if (!existsSync(at.journal)) return false
  try {
    const { steps } = runOf({ at, plan, past: readJournal(at.journal) })
    return [...steps.values()].some(
      ({ state, sent }) => state === 'running' || state === 'in-doubt' || sent === true,
    )
  } catch {
    return true
  }
}
