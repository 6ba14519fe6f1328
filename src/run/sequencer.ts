import type { HostName, Step, StepId } from '../plan/step.ts'
import type { Recorder } from './recorder.ts'
import { isGoalKnownToHold } from './runStep.ts'
import { selectSequence } from './selectSequence.ts'
import { runSequence } from './sequence.ts'
import type { ExecuteOptions, StepContext } from './stepContext.ts'

const MAX_STEPS = 256
/**
 * A host's next job may have at most this many times as many steps as its last job reached.
 * This limits the waste when a slow step ends a job early, because the remaining steps must then be sent again.
 */
const GROWTH = 8

/** Sends consecutive steps to their host as one job (a "sequence"), and remembers which steps could not run that way. */
export class Sequencer {
  private readonly inFlight = new Set<StepId>()
  private readonly alone = new Set<StepId>()
  private readonly maxSteps = new Map<HostName, number>()
  private readonly running = new Set<AbortController>()
  /** Counter for sequence names. It starts at the number of past events, so that a resume never reuses a name. */
  private count: number
  private readonly recorder: Recorder
  private readonly context: StepContext
  private readonly isOneByOne: boolean

  constructor(recorder: Recorder, context: StepContext, { oneByOne, past = [] }: ExecuteOptions) {
    this.recorder = recorder
    this.context = context
    this.isOneByOne = oneByOne === true
    this.count = past.length
  }

  isInFlight(id: StepId): boolean {
    return this.inFlight.has(id)
  }

  /**
   * True if the step could not run in a job with other steps, and must run separately. This state is not saved in the journal.
   */
  hasAffected(id: StepId): boolean {
    return this.alone.has(id)
  }

  /** Selects the steps to send to a host as one job, starting with `first`. Returns [] if `first` must run separately. */
  select(first: Step, waiting: Iterable<Step>): readonly Step[] {
    const { cache, runtime } = this.context
    if (isGoalKnownToHold(first, cache)) return []
    const maxSteps = this.isOneByOne ? 1 : (this.maxSteps.get(first.host) ?? MAX_STEPS)
    return selectSequence(first, waiting, this.recorder.run, runtime, id => this.alone.has(id), maxSteps)
  }

  /** Tells all hosts that are running a multi-step job to finish the current step and start no further steps. */
  readonly stopAll = (): void => {
    for (const sequence of this.running) sequence.abort()
  }

  /** Runs the steps on their host as one job. Removes the steps that the host has started from `waiting`. */
  async run(steps: readonly [Step, ...Step[]], waiting: Map<StepId, Step>): Promise<void> {
    const { recorder, context } = this
    const stopper = new AbortController()
    const name = `${context.runId}.sequence-${++this.count}`
    for (const { id } of steps) this.inFlight.add(id)
    this.running.add(stopper)
    const alone = await runSequence({ name, steps, stop: stopper.signal }, recorder, context)
    this.running.delete(stopper)
    if (alone !== undefined) this.alone.add(alone)
    const begun = steps.filter(({ id }) => recorder.run.steps.get(id)?.state !== 'waiting')
    for (const { id } of steps) this.inFlight.delete(id)
    for (const { id } of begun) waiting.delete(id)
    if (begun.length === steps.length) this.maxSteps.delete(steps[0].host)
    else this.maxSteps.set(steps[0].host, Math.min(MAX_STEPS, GROWTH * (begun.length + 1)))
  }
}
