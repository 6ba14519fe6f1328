import { countPendingSteps } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { compilePlan, withoutVolatileOrSecretFacts } from '../../compile/compile.ts'
import type { Product } from '../../compile/product.ts'
import { withRunBegun, withRunDone } from '../../diagnosis/record.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { diffFacts, type FactChange } from '../../plan/factChanges.ts'
import { type WorkChange, comparePendingWork } from '../../plan/pendingWork.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { Plan, Command } from '../../plan/step.ts'
import { planWithoutHosts } from '../../plan/without.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { limitLines } from '../../views/lists.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { JournaledRun } from './job.ts'
import { listLocksInSnapshot, listRunsLeftOnFormerHosts } from './lock.ts'
import { runPlanWithJournal } from './runJournaled.ts'
import { createRecordUpdater } from './updateRecord.ts'

import { listHostsToLock, type LockedRun, runLocked } from './runLocked.ts'
import type { Observation } from '../observe/observation.ts'
import { showCommand } from '../../plan/show.ts'
import { sanitizeOutput } from '../../views/clean.ts'

const WORK_CHANGES: { readonly [how in WorkChange['how']]: string } = {
  undone: 'the plan showed this step as done, but it would run now',
  added: 'this step is needed now, and was not in the plan',
  dropped: 'this step is no longer part of the plan',
  changed: 'this step has changed',
  reordered: 'this step would now have to wait for another step',
}

interface LockAndRunOptions extends Partial<
  Pick<LockedRun, 'lockTimeout' | 'despiteFreeze' | 'continues' | 'onFailure'>
> {
  /** The software modules (such as Docker, UCP and DTR) that contributed steps to the plan. */
  readonly products: readonly Product[]
}

/** The options for starting a new run, as opposed to resuming a run. */
export type NewJob = JournaledRun &
  Pick<LockedRun, 'beforeSteps' | 'recording' | 'hasUnansweredQueries'> & {
    /** Repeats the plan's safety checks on the host state that was read after locking. Throws if a check fails. */
    readonly guardAgain?: (read: Pick<Observation, 'plan' | 'facts' | 'unanswered'>) => Promise<void>
  }

/** Locks the hosts, verifies that they still match the new plan, and runs it. Returns the exit code. */
export async function lockAndRun(
  { topology, digest }: Pick<ValidPlaybook, 'topology' | 'digest'>,
  { plan, forecasts }: Pick<PlanReport, 'plan' | 'forecasts'>,
  { lockTimeout, despiteFreeze, continues, onFailure, products }: LockAndRunOptions,
  job: NewJob,
): Promise<number> {
  job.runtime.memory?.endLook()
  // A plan with nothing to do normally needs no locks. But if it replaces an interrupted run, it must take over the locks that
  // the interrupted run left behind, in order to release them.
  const needsLocks = countPendingSteps({ forecasts }) > 0 || continues !== undefined
  if (!needsLocks) return runWithoutChanges(job)
  return runLocked({
    ...job,
    lockedHosts: listHostsToLock(plan),
    leftOverRuns: listRunsLeftOnFormerHosts(topology, job.observed.before),
    ...(continues && { continues }),
    ...(onFailure && { onFailure }),
    lockTimeout,
    despiteFreeze,
    async requireStillFits(current, unanswered) {
      const facts = withUnstableFactsAsPlanned(current, job)
      const recompiled = compilePlan(topology, digest, products, facts)
      const changes = await listStepsChangedSinceApproval({ plan, forecasts }, recompiled, facts, job)
      if (changes.length === 0) return job.guardAgain?.({ plan: recompiled, facts, unanswered })
      throw createStalePlanError(changes, withoutVolatileOrSecretFacts(products, job.observed.facts), facts)
    },
  })
}

async function runWithoutChanges(job: NewJob): Promise<number> {
  await job.beforeSteps?.()
  const code = await runPlanWithJournal(job)
  if (code === exits.ok) await recordRunWithoutChanges(job)
  return code
}

async function listStepsChangedSinceApproval(
  approved: Pick<PlanReport, 'plan' | 'forecasts'>,
  compiledUnderLock: Plan,
  facts: Facts,
  { observed, runtime, sessions }: NewJob,
): Promise<readonly WorkChange[]> {
  const newPlan = planWithoutHosts(compiledUnderLock, approved.plan.without?.hosts ?? [], facts).plan
  // The recompiled plan may have queries that were not sent yet. Send them, to learn which of its steps have nothing to do.
  const sentKeys = new Set([...observed.refs, ...listPlanQueries(approved.plan)].map(factKey))
  const newQueries = listPlanQueries(newPlan).filter(query => !sentKeys.has(factKey(query)))
  const { facts: newFacts } = await readFactsFromHosts(newQueries, runtime, sessions)
  return comparePendingWork(approved.plan, approved.forecasts, newPlan, new Map([...facts, ...newFacts]))
}

function createStalePlanError(changes: readonly WorkChange[], before: Facts, current: Facts): CommandError {
  // Compare only the facts that were read both before and after locking.
  const after = new Map([...current].filter(([key]) => before.has(key)))
  const factChanges = diffFacts(before, after)
  const hosts = [...new Set(factChanges.map(({ host }) => host))]
  const ownFacts = factChanges.filter(({ question }) => question.startsWith('step.answer '))
  const lines = [
    'the cluster changed after the plan was made, before its hosts were locked',
    ...(hosts.length === 0 ? [] : [`  hosts that changed: ${hosts.join(', ')}`]),
    ...limitLines(ownFacts.map(describeChangedOutput)),
    ...limitLines(changes.map(({ how, step }) => `  ${WORK_CHANGES[how]}: ${step.title} (${step.id})`)),
  ]
  const ofClocks = ownFacts.some(({ question }) => /\bdate\b/.test(question))
  const advice = ofClocks
    ? 'for a timestamp, write ${{ startTime() }} in place of a fact'
    : 'run the same command again to see the new plan'
  return new CommandError('stale', lines.join('\n'), `nothing was changed by this run; ${advice}`)
}

/** Describes how the output of a command under the playbook's `facts:` has changed. */
function describeChangedOutput({ host, question, was, is }: FactChange): string {
  const { argv } = JSON.parse(question.slice(question.indexOf(' '))) as Command
  return sanitizeOutput(`  the fact '${showCommand({ argv })}' on ${host} was ${was}, and is ${is}`)
}

/**
 * Updates the last applied configuration that the hosts store, after a `runbook apply` that had nothing to do.
 * Such a run takes no locks, so the update is skipped if another run has locked the hosts.
 */
async function recordRunWithoutChanges(job: NewJob): Promise<void> {
  const { plan, at, observed, recording, sessions, io } = job
  const playbookVersion = recording?.playbookVersion
  const coversWholePlaybook = playbookVersion?.isWhole === true
  const isAnyHostLocked = listLocksInSnapshot(observed.before).length > 0
  if (!recording || !coversWholePlaybook || isAnyHostLocked) return
  const updateRecord = createRecordUpdater(plan.name, recording.copies, sessions, io)
  await updateRecord((old, nowMs) => withRunDone(withRunBegun(old, playbookVersion, nowMs), at.id, nowMs))
}

/** For this long after planning, changes in fast-changing host facts do not make the plan stale. */
const FRESH_PLAN_MS = 60_000

/**
 * Keeps the planning-time values of facts that flip back and forth while the hosts retry something.
 * Their new values would make a recent plan look stale at random.
 */
function withUnstableFactsAsPlanned(current: Facts, { observed: atPlanning, runtime }: JournaledRun): Facts {
  const plannedAtMs = atPlanning.before?.atMs ?? 0
  if (runtime.clock.now() - plannedAtMs > FRESH_PLAN_MS) return current
  const unstableQueries = atPlanning.refs.filter(ref => runtime.facts.get(ref.fact)?.flickers)
  const unstableKeys = new Set(unstableQueries.map(factKey))
  const plannedAnswers = [...atPlanning.facts].filter(([key]) => unstableKeys.has(key) && current.has(key))
  return new Map([...current, ...plannedAnswers])
}
