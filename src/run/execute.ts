import { planDigest } from '../plan/canonical.ts'
import { listMissingHosts } from '../plan/only.ts'
import { listStepHosts } from '../plan/order.ts'
import type { HostName, Plan, Step } from '../plan/step.ts'
import { Cleanup } from './cleanup.ts'
import type { Event, Outcome } from './event.ts'
import { createFactCache } from './factCache.ts'
import { applyEvents, createRunState, type Run, isStopFailure, isWaitingForAnswer } from './fold.ts'
import { recordUnheardSteps } from './recall.ts'
import { Recorder } from './recorder.ts'
import { recordUnstartedSteps, Scheduler } from './scheduler.ts'
import type { StepContext, ExecuteOptions } from './stepContext.ts'
import { openSessions, type Runtime } from './runtime.ts'
import { withStartTime } from '../plan/startTime.ts'
import { withoutListedItems } from '../plan/listedItems.ts'

/**
 * Executes a plan and returns the final state of the run. Host failures are recorded as events, not thrown.
 * @throws errors from `options.emit`, such as an unwritable journal
 */
export async function executePlan(
  approved: Plan,
  dependencies: Runtime,
  options: ExecuteOptions,
): Promise<Run> {
  const timed = withStartTime(withoutListedItems(approved), options.runId)
  const runtime: Runtime = { ...dependencies, run: options.runId, firstRun: timed.continues?.first }
  const recorder = new Recorder(timed, restoreRun(approved, options), runtime, options.emit)
  const { plan } = recorder
  const sessions = options.sessions ?? openSessions(runtime.hosts, runtime.connect)
  const cache = createFactCache(options.observed.facts, options.observed.refs, runtime, sessions)
  const context: StepContext = {
    runtime,
    sessions,
    cache,
    runId: options.runId,
    continued: new Set(options.continued).difference(listForgetfulHosts(options.past ?? [])),
    listChecksToPrefetch: () => [],
    record: recorder.record,
    findAnswer: id => recorder.run.answers?.get(id),
    stop: options.signal,
    unlessBroken: recorder.unlessBroken,
  }
  try {
    recordRunStarted(plan, recorder, options)
    recordAssumedStepOutcome(plan, recorder, options)
    recordDecisionsOnFailedRequests(recorder, options)
    await recordUnheardSteps(plan, options.past ?? [], recorder, context)
    recorder.noteFailuresOfKilledCleanup()
    const cleanup = new Cleanup(recorder, context, options)
    await cleanup.resume(options.assume?.step)
    const blockedSteps = options.onlyCleansUp
      ? []
      : await new Scheduler(recorder, context, cleanup, options).runSteps()
    if (options.signal.aborted || !isWaitingForAnswer(recorder.run)) await cleanup.start()
    const outcome = determineRunOutcome(recorder.run)
    const shownAs = outcome === 'failed' && findHarmlessEnding(recorder.run)
    const held = blockedSteps.length > 0 && { held: blockedSteps }
    recorder.record({ kind: 'run-ended', outcome, ...(shownAs && { shownAs }), ...held })
    return recorder.run
  } finally {
    if (!options.sessions) await sessions.closeAll()
  }
}

function restoreRun(plan: Plan, { runId, before, past = [] }: ExecuteOptions): Run {
  return applyEvents(before ?? createRunState(runId, plan, planDigest(plan)), past)
}

function recordRunStarted(plan: Plan, { run, record }: Recorder, options: ExecuteOptions): void {
  const missingHosts = listMissingHosts(plan)
  const overrides = plan.quorums.flatMap(({ name, mayBreak: reason }) =>
    reason === undefined ? [] : [{ quorum: name, reason }],
  )
  const forgetful = listHostsInDoubt(plan, run).filter(host => !options.continued?.has(host))
  record({
    kind: 'run-started',
    run: run.id,
    plan: run.plan,
    name: plan.name,
    steps: plan.steps.length,
    resumed: (options.past ?? []).length > 0 || options.before !== undefined,
    ...(forgetful.length > 0 && { forgetful }),
    ...(missingHosts.length > 0 && { without: missingHosts }),
    ...(plan.only && { only: plan.only.chosen }),
    ...(overrides.length > 0 && { overrides }),
    ...(options.waivers && { waivers: options.waivers }),
  })
}

function listHostsInDoubt({ steps }: Plan, run: Run): readonly HostName[] {
  const isInDoubt = ({ id }: Step): boolean => {
    const { state, open, sent } = run.steps.get(id) ?? {}
    return sent === true || (open !== undefined && (state === 'running' || state === 'in-doubt'))
  }
  return [...new Set(steps.filter(isInDoubt).flatMap(listStepHosts))]
}

/**
 * Lists the hosts that may have forgotten which commands they ran, for example after a reboot.
 * We read this from the journal, because an earlier resume has replaced the locks that showed the problem.
 */
function listForgetfulHosts(past: readonly Event[]): ReadonlySet<HostName> {
  return new Set(
    past.filter(event => event.kind === 'run-started').flatMap(({ forgetful = [] }) => forgetful),
  )
}

function recordAssumedStepOutcome(plan: Plan, recorder: Recorder, { assume }: ExecuteOptions): void {
  if (!assume) return
  recorder.record({ kind: 'assumed', ...assume })
  const step = plan.steps.find(({ id }) => id === assume.step)
  if (step && !assume.done) recordUnstartedSteps(step, plan, recorder)
}

function recordDecisionsOnFailedRequests({ run, record }: Recorder, { requests }: ExecuteOptions): void {
  if (!requests) return
  for (const [step, done] of requests.decisions)
    if (run.steps.get(step)?.state === 'in-doubt') record({ kind: 'assumed', step, done, by: requests.by })
}

function findHarmlessEnding(run: Run): 'waiting' | 'stopped' | undefined {
  if (run.steps.values().every(({ failure }) => !failure || isStopFailure(failure))) return 'stopped'
  return isWaitingForAnswer(run) ? 'waiting' : undefined
}

function determineRunOutcome(run: Run): Outcome {
  const steps = [...run.steps.values()]
  if (steps.some(step => step.state === 'in-doubt' && step.failure)) return 'in-doubt'
  if (steps.some(step => step.state === 'failed')) return 'failed'
  return steps.every(step => step.state === 'done') ? 'done' : 'stopped'
}
