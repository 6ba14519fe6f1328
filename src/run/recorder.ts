import { FailedHosts } from '../plan/failing.ts'
import type { Plan, StepId } from '../plan/step.ts'
import type { Event, Failure } from './event.ts'
import { applyEventInPlace, type Run } from './fold.ts'
import type { UntimedEvent } from './stepContext.ts'
import type { Runtime } from './runtime.ts'
import { withListedItems } from '../plan/listedItems.ts'
import { planRescue } from './rescue.ts'

/** Records the events of a run, keeps the run's state up to date, and aborts the run if recording fails. */
export class Recorder {
  run: Run
  /** The plan, including the steps that were added for the items of loops whose lists are read during the run. */
  plan: Plan
  /** True after a step failure that the plan does not tolerate. No further step may start. */
  isHalted = false
  /** The hosts that have failed without stopping the run, because the playbook allows that with `mayFail`. */
  readonly failing = new FailedHosts()
  /** Set when a step fails. The scheduler then drops the failed host's remaining steps, and resets this flag. */
  hasNewFailure = false
  private fatal: { readonly error: unknown } | undefined
  /**
   * The `reject` function of each pending `unlessBroken` call, to be called on a fatal error. Racing every call against one
   * long-lived error promise would be simpler, but `Promise.race` would then leak memory on each call.
   */
  private readonly pendingWaits = new Set<(error: unknown) => void>()
  private readonly runtime: Runtime
  private readonly emit: (event: Event) => void

  constructor(plan: Plan, run: Run, runtime: Runtime, emit: (event: Event) => void) {
    this.plan = withListedItems(plan, run.lists)
    this.run = run
    this.runtime = runtime
    this.emit = emit
  }

  readonly record = (untimed: UntimedEvent): void => {
    if (this.fatal) throw this.fatal.error
    try {
      const at = new Date(this.runtime.clock.now()).toISOString()
      const event = this.runtime.redact.event({ at, ...this.withRescue(untimed) })
      const { lists } = this.run
      this.run = applyEventInPlace(this.run, event)
      if (this.run.lists !== lists) this.plan = withListedItems(this.plan, this.run.lists)
      if (event.kind === 'step-failed' && !event.rescue) this.noteFailure(event.step, event.failure)
      this.emit(event)
    } catch (error) {
      this.abort(error)
      throw error
    }
  }

  /** Awaits a promise, but rejects as soon as the run is aborted by a fatal error. */
  readonly unlessBroken = async <T>(promise: Promise<T>): Promise<T> => {
    const { promise: aborted, reject: rejectWait } = Promise.withResolvers<never>()
    this.pendingWaits.add(rejectWait)
    if (this.fatal) rejectWait(this.fatal.error)
    try {
      return await Promise.race([promise, aborted])
    } finally {
      this.pendingWaits.delete(rejectWait)
    }
  }

  abort(error: unknown): void {
    this.fatal ??= { error }
    for (const rejectWait of this.pendingWaits) rejectWait(this.fatal.error)
  }

  noteFailuresOfKilledCleanup(): void {
    for (const [id, { failure }] of this.run.steps) if (failure) this.noteFailure(id, failure)
  }

  private withRescue(event: UntimedEvent): UntimedEvent {
    if (event.kind !== 'step-failed') return event
    const step = this.plan.steps.find(({ id }) => id === event.step)
    const rescue = step && planRescue(this.plan, this.run, step, event.failure)
    return rescue ? { ...event, rescue } : event
  }

  private noteFailure(stepId: StepId, failure: Failure): void {
    const step = this.plan.steps.find(({ id }) => id === stepId)
    // A prompt applies to all hosts. If it was declined or not answered, halt the run even with `mayFail`.
    const lacksConsent = 'unanswered' in failure || 'declined' in failure
    if (step === undefined || lacksConsent || !this.failing.tolerates(step)) this.isHalted = true
    this.hasNewFailure = true
  }
}
