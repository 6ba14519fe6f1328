import { listContinuableSteps } from '../plan/failing.ts'
import type { Check, Plan, Step, StepId } from '../plan/step.ts'
import { Sequencer } from './sequencer.ts'
import type { Cleanup } from './cleanup.ts'
import type { HeldStep } from './event.ts'
import { presumeHostStartedQueuedStep, type StepRun, type StepState } from './fold.ts'
import type { Recorder } from './recorder.ts'
import { GroupRetrier } from './retryGroups.ts'
import { runStep } from './runStep.ts'
import {
  type InDoubtTracker,
  trackStepsInDoubt,
  areHostsAndLaneFree,
  findQuorumThatStepWouldBreak,
  sortByCriticalPath,
  findLaterSequenceStepsSafeToRestart,
  createGoalPrefetcher,
  listVoterChecks,
} from './schedule.ts'
import type { StepContext, ExecuteOptions } from './stepContext.ts'
import { isTemplate } from '../plan/itemValues.ts'
import { listItems } from './listItems.ts'

/**
 * Starts each step as soon as its dependencies are done, its host and locks are free, and no quorum would break.
 * If more steps are ready than `--parallel` allows, the steps on the critical path start first.
 */
export class Scheduler {
  /** Steps that have not started yet, in priority order. */
  private readonly waiting: Map<StepId, Step>
  private readonly running = new Map<StepId, { readonly step: Step; readonly ended: Promise<void> }>()
  /** Interrupted steps, which may still be running on their hosts and therefore block other steps. */
  private readonly inDoubt: InDoubtTracker
  /** The dependencies of each step, without the steps that were cancelled because their host failed. */
  private readonly reducedNeeds = new Map<StepId, readonly StepId[]>()
  private readonly sequencer: Sequencer
  private readonly retrier: GroupRetrier
  /** The version of the plan that `waiting` is based on. The plan grows when a loop reads its list of items during the run. */
  private plan: Plan
  private readonly recorder: Recorder
  private readonly options: ExecuteOptions
  private readonly context: StepContext
  private readonly cleanup: Cleanup

  constructor(recorder: Recorder, context: StepContext, cleanup: Cleanup, options: ExecuteOptions) {
    const { plan } = recorder
    this.plan = plan
    this.recorder = recorder
    this.options = options
    this.cleanup = cleanup
    const unfinished = sortByCriticalPath(plan.steps).filter(step => this.stateOf(step.id) !== 'done')
    this.waiting = new Map(unfinished.map(step => [step.id, step]))
    this.inDoubt = trackStepsInDoubt(
      unfinished.filter(step => this.stateOf(step.id) === 'in-doubt'),
      this.waiting,
    )
    const checksToPrefetch = createGoalPrefetcher(plan.steps)
    this.context = {
      ...context,
      isRescuing: id => recorder.run.detours?.get(id) === 'run',
      listChecksToPrefetch: step => {
        const isAnyStepActing = [...this.running.keys()].some(id => this.stateOf(id) !== 'waiting')
        return isAnyStepActing ? [] : checksToPrefetch(step, recorder.run, context.cache)
      },
    }
    this.sequencer = new Sequencer(recorder, this.context, options)
    this.retrier = new GroupRetrier(recorder, this.context)
  }

  /** Runs steps until no step is running and no further step can start. Returns the steps that were held back for a quorum. */
  async runSteps(): Promise<readonly HeldStep[]> {
    const { recorder, options, context } = this
    let hasRechecked = false
    options.signal.addEventListener('abort', this.sequencer.stopAll)
    try {
      for (;;) {
        this.addListedItems()
        while (recorder.hasNewFailure && !recorder.isHalted) await this.excludeFailedHosts()
        if (recorder.plan !== this.plan) continue
        if (recorder.isHalted) this.sequencer.stopAll()
        if (options.atRest && this.isAtRest()) options.atRest(recorder.run, context.cache)
        const held = this.startReadySteps()
        if (recorder.plan !== this.plan) continue
        if (this.running.size > 0) {
          hasRechecked = false
          await Promise.race(this.listRunning())
          continue
        }
        const checks = this.listChecksThatCouldRelease(held)
        if (hasRechecked || context.cache.isFresh(checks)) return held
        hasRechecked = true
        await context.cache.ask(checks)
      }
    } finally {
      await Promise.allSettled(this.listRunning())
      options.signal.removeEventListener('abort', this.sequencer.stopAll)
    }
  }

  /** When a loop reads its list during the run, the plan gains steps for the items. Adds those new steps to `waiting`. */
  private addListedItems(): void {
    const { plan, failing } = this.recorder
    if (plan === this.plan) return
    const known = new Set(this.plan.steps.map(({ id }) => id))
    const isWaiting = ({ id }: Step): boolean =>
      this.stateOf(id) !== 'done' && (this.waiting.has(id) || !known.has(id))
    const steps = sortByCriticalPath(plan.steps).filter(isWaiting)
    this.plan = plan
    this.waiting.clear()
    for (const step of steps) this.waiting.set(step.id, step)
    if (failing.hosts().length > 0) this.recorder.hasNewFailure = true
  }

  private listRunning(): readonly Promise<void>[] {
    return [...this.running.values()].map(({ ended }) => ended)
  }

  /** Handles a host failure that the playbook tolerates (`mayFail`), so that the run can continue with the other hosts. */
  private async excludeFailedHosts(): Promise<void> {
    const { steps, quorums } = this.plan
    // Run the failed host's `rescue` and `always` steps before any further step starts.
    if (steps.some(({ cleanup }) => cleanup)) {
      await Promise.all(this.listRunning())
      this.addListedItems()
      await this.cleanup.start(this.recorder.failing.hosts())
    }
    this.dropStepsOfFailedHosts()
    // The failed step may have left a cluster member down, so read the state of all members again.
    if (quorums.length > 0) await this.context.cache.ask(listVoterChecks(quorums))
  }

  /**
   * Some steps are held back because they would break a quorum. Lists the checks to read again before giving up on those steps:
   * the missing cluster members may be back, or the steps may have become unnecessary.
   */
  private listChecksThatCouldRelease(held: readonly HeldStep[]): readonly Check[] {
    const goals = held.flatMap(({ step }) => this.waiting.get(step)?.goal ?? [])
    const quorumsAtRisk = this.plan.quorums.filter(({ name }) => held.some(({ quorum }) => quorum === name))
    return [...listVoterChecks(quorumsAtRisk), ...goals]
  }

  /** Starts every step that may start now. Returns the steps that were held back to protect a quorum. */
  private startReadySteps(): readonly HeldStep[] {
    const { recorder, options, running } = this
    const held: HeldStep[] = []
    for (const step of this.waiting.values()) {
      if (options.signal.aborted || recorder.isHalted || running.size >= options.width) break
      // Do not start a loop's first step twice.
      // It stays in `waiting` while the loop reads its items, and after that read has failed.
      if (this.sequencer.isInFlight(step.id) || running.has(step.id)) continue
      const before = recorder.run.steps.get(step.id)
      const needs = this.reducedNeeds.get(step.id) ?? step.needs
      if (!before || before.state === 'failed' || !needs.every(need => this.stateOf(need) === 'done'))
        continue
      const detour = recorder.run.detours?.get(step.id)
      // `rescue` steps are scheduled like other steps, but are skipped unless a step of their group has failed.
      const hasNoWork = step.barrier ?? step.template ?? (step.cleanup?.part === 'rescue' && detour !== 'run')
      if (!isTemplate(step) && (hasNoWork || detour === 'skip')) {
        recorder.record({
          kind: 'step-done',
          step: step.id,
          how: 'already',
          ...(detour && { skipped: true }),
        })
        this.waiting.delete(step.id)
        continue
      }
      const active = [
        ...[...running.values()].map(entry => entry.step),
        ...this.inDoubt.listPossibleConflicts(step),
      ]
      if (!areHostsAndLaneFree(step, active)) continue
      const hold = findQuorumThatStepWouldBreak(step, active, this.plan, this.context.cache)
      if (hold) held.push(hold)
      else this.start(step, before)
    }
    return held
  }

  private start(step: Step, before: StepRun): void {
    const [first, ...rest] =
      before.state === 'waiting' ? this.sequencer.select(step, this.waiting.values()) : []
    const ended = (first ? this.sequencer.run([first, ...rest], this.waiting) : this.runAlone(step, before))
      .catch((error: unknown) => {
        this.recorder.abort(error)
        throw error
      })
      .finally(() => this.running.delete(step.id))
    this.running.set(step.id, { step, ended })
  }

  private async runAlone(step: Step, before: StepRun): Promise<void> {
    if (isTemplate(step)) return listItems(step, this.recorder, this.context)
    this.waiting.delete(step.id)
    this.inDoubt.resolve(step)
    // If a reboot has left a multi-step job's log incomplete, assume that the host has started this step.
    const progress = before.sent ? presumeHostStartedQueuedStep(before) : before
    await (step.retryGroups ? this.retrier.run(step) : runStep(step, progress, this.context))
    if (this.recorder.run.steps.get(step.id)?.failure?.why === 'exit')
      recordUnstartedSteps(step, this.plan, this.recorder)
  }

  private dropStepsOfFailedHosts(): void {
    this.recorder.hasNewFailure = false
    const remaining = listContinuableSteps(
      this.plan,
      this.recorder.failing.hosts(),
      id => this.stateOf(id) === 'done',
    )
    this.reducedNeeds.clear()
    for (const { id, needs } of remaining) this.reducedNeeds.set(id, needs)
    for (const id of this.waiting.keys())
      if (!this.reducedNeeds.has(id) && !this.sequencer.isInFlight(id)) this.waiting.delete(id)
  }

  /** True if the run is idle between steps, so that a simulation can take a snapshot of it. */
  private isAtRest(): boolean {
    return (
      this.running.size === 0 &&
      !this.recorder.isHalted &&
      this.recorder.failing.hosts().length === 0 &&
      !this.options.signal.aborted &&
      [...this.waiting.keys()].every(id => !this.sequencer.hasAffected(id))
    )
  }

  private stateOf(id: StepId): StepState | undefined {
    return this.recorder.run.steps.get(id)?.state
  }
}

export function recordUnstartedSteps(incomplete: Step, plan: Plan, { run, record }: Recorder): void {
  const steps = findLaterSequenceStepsSafeToRestart(incomplete, plan, run)
  if (steps.length > 0) record({ kind: 'came-back', host: incomplete.host, steps })
}
