/**
 * Runs the `rescue` and `always` steps of step groups that ended early, because a step failed or the user stopped the run.
 * The list of these steps is written to the journal first, so that a resumed run can finish them. If a group ends normally, the
 * scheduler runs its `always` steps instead.
 */
import { stepIdWithoutHost } from '../plan/stepId.ts'
import type { HostName, Plan, Step, StepId } from '../plan/step.ts'
import { findDueCleanup } from './dueCleanup.ts'
import { listStepsNeedingDecision, listStepsUpToIrreversible } from './keptSteps.ts'
import type { Recorder } from './recorder.ts'
import { runStep } from './runStep.ts'
import { findQuorumThatStepWouldBreak, listVoterChecks } from './schedule.ts'
import { hasFailedRequest } from './sentRequests.ts'
import type { ExecuteOptions, StepContext } from './stepContext.ts'

export class Cleanup {
  private readonly recorder: Recorder
  private readonly context: StepContext
  private readonly options: Pick<ExecuteOptions, 'width' | 'onlyCleansUp' | 'requests'>
  private readonly hostIndexes = new WeakMap<Plan, ReadonlyMap<HostName, readonly Step[]>>()

  constructor(recorder: Recorder, context: StepContext, options: ExecuteOptions) {
    this.recorder = recorder
    // `rescue` and `always` steps must work even after the user has stopped the run, so give them a signal that is never aborted.
    this.context = { ...context, stop: new AbortController().signal }
    this.options = options
  }

  private get plan(): Plan {
    return this.recorder.plan
  }

  private get stepsByHost(): ReadonlyMap<HostName, readonly Step[]> {
    return this.hostIndexes.getOrInsertComputed(this.plan, ({ steps }) =>
      Map.groupBy(steps, ({ host }) => host),
    )
  }

  /**
   * Runs the pending `rescue` and `always` steps on the given hosts, or on all hosts. Call this only while no step is running.
   */
  async start(hosts?: readonly HostName[]): Promise<void> {
    const { run, record } = this.recorder
    const isChosen = (host: HostName) => (hosts?.includes(host) ?? true) && !this.mayHostBeBusy(host)
    const due = findDueCleanup(this.plan, run, isChosen)
    const started = new Set(run.cleanup?.steps)
    const steps = due.steps.map(({ id }) => id).filter(id => !started.has(id))
    if (steps.length === 0) return
    record({ kind: 'cleanup-started', steps, repeat: due.repeat.map(({ id }) => id) })
    await this.runSteps(steps)
  }

  /**
   * On a resume, finishes the interrupted `rescue` and `always` steps, and then resets their groups to run again.
   * Halts the run if the operator still has to decide whether to repeat an HTTP request or an irreversible step.
   * @param assumed the step that the operator has just declared done or not done, with `--assume`
   */
  async resume(assumed: StepId | undefined): Promise<void> {
    const { recorder } = this
    const { cleanup } = recorder.run
    if (cleanup === undefined) return
    const { decisions = new Map<StepId, boolean>() } = this.options.requests ?? {}
    const listToDecide = (steps: readonly Step[]) => {
      const open = new Set(listStepsNeedingDecision(this.plan, recorder.run))
      return steps.filter(step => open.has(step)).map(({ id }) => id)
    }
    // Find the steps that the operator has chosen to repeat or skip, before the `rescue` and `always` steps run.
    // Those steps may send new HTTP requests, which the operator has not decided about.
    const decided = new Set(listToDecide(this.plan.steps).filter(id => decisions.has(id)))
    await this.runSteps(cleanup.steps)
    if (recorder.isHalted || this.options.onlyCleansUp) return
    const [repeat, failedHosts] = [new Set(cleanup.repeat), recorder.failing.hosts()]
    const steps = this.plan.steps.filter(
      ({ id, host }) =>
        repeat.has(id) && (id !== assumed || decisions.has(id)) && !failedHosts.includes(host),
    )
    const toDecide = listToDecide(steps)
    const passed = new Set(listStepsUpToIrreversible(this.plan, recorder.run, decisions).map(({ id }) => id))
    for (const id of toDecide) if (decisions.get(id)) passed.add(id)
    const kept = steps.map(({ id }) => id).filter(id => passed.has(id))
    if (toDecide.every(id => decided.has(id)))
      recorder.record({
        kind: 'steps-reopened',
        steps: steps.map(({ id }) => id),
        ...(kept.length > 0 && { kept }),
      })
    else recorder.isHalted = true
  }

  /** Runs the steps in plan order. A step runs on all of its hosts in parallel, unless it takes a cluster member down. */
  private async runSteps(ids: readonly StepId[]): Promise<void> {
    const wanted = new Set(ids)
    const rounds: [Step, ...Step[]][] = []
    for (const step of this.plan.steps.filter(({ id }) => wanted.has(id))) {
      const round = rounds.at(-1)
      const fits =
        round && round.length < this.options.width && stepIdWithoutHost(round[0]) === stepIdWithoutHost(step)
      if (fits && step.during.length === 0) round.push(step)
      else rounds.push([step])
    }
    for (const round of rounds) await Promise.all(round.map(step => this.tryStep(step)))
  }

  private async tryStep(step: Step): Promise<void> {
    const { plan, context } = this
    const before = this.recorder.run.steps.get(step.id)
    if (!before || before.state === 'done' || before.failure) return
    if (!this.isNextInItsCleanup(step) || this.mayHostBeBusy(step.host, step)) return
    if (step.during.length > 0) {
      await context.cache.ask(listVoterChecks(plan.quorums))
      if (findQuorumThatStepWouldBreak(step, [], plan, context.cache)) return
    }
    await runStep(step, before, context)
  }

  /**
   * True if it is this `rescue` or `always` step's turn on its host. A `rescue` step never runs after its group's `always` steps.
   */
  private isNextInItsCleanup(step: Step): boolean {
    const isDone = ({ id }: Step): boolean => this.recorder.run.steps.get(id)?.state === 'done'
    const groupCleanup =
      this.stepsByHost.get(step.host)?.filter(({ cleanup }) => cleanup?.group === step.cleanup?.group) ?? []
    const index = groupCleanup.indexOf(step)
    const isInSameBlock = ({ cleanup }: Step): boolean => cleanup?.part === step.cleanup?.part
    const isTooLate = groupCleanup.slice(index).some(isDone)
    return !isTooLate && groupCleanup.slice(0, index).filter(isInSameBlock).every(isDone)
  }

  /**
   * True if an earlier command may still be running on the host. Commands that timed out or were aborted do not count, because
   * the host has killed them.
   */
  private mayHostBeBusy(host: HostName, except?: Step): boolean {
    if (this.options.onlyCleansUp) return false
    return (this.stepsByHost.get(host) ?? []).some(step => {
      const { state, open: startedOp, failure } = this.recorder.run.steps.get(step.id) ?? {}
      const wasKilled = failure?.why === 'timeout' || (failure?.why === 'in-doubt' && failure.aborted)
      if (hasFailedRequest(step, this.recorder.run)) return false
      return step !== except && state === 'in-doubt' && startedOp !== undefined && !wasKilled
    })
  }
}
