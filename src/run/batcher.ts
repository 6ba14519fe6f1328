import type { Step, StepId } from '../plan/step.ts'
import { runBatch } from './batch.ts'
import { selectBatch } from './batchable.ts'
import type { Recorder } from './recorder.ts'
import { isGoalKnownToHold } from './runStep.ts'
import type { StepContext } from './stepContext.ts'

/** Sends short steps to their host in batches, and remembers the steps that have to run alone. */
export class Batcher {
  private readonly inFlight = new Set<StepId>()
  private readonly unbatchable = new Set<StepId>()
  /** Steps whose working folders were created on the host in advance. Used only with `--one-by-one`. */
  private readonly prepared = new Set<StepId>()
  private readonly recorder: Recorder
  private readonly context: StepContext
  private readonly isOneByOne: boolean

  constructor(recorder: Recorder, context: StepContext, isOneByOne: boolean) {
    this.recorder = recorder
    this.context = context
    this.isOneByOne = isOneByOne
  }

  isInFlight(id: StepId): boolean {
    return this.inFlight.has(id)
  }

  /** True if an earlier batch has affected how the step will run. No journal holds that. */
  hasAffected(id: StepId): boolean {
    return this.unbatchable.has(id) || this.prepared.has(id)
  }

  /** Selects the batch that begins with a step. Returns [] if the step must run alone. */
  select(first: Step, waiting: Iterable<Step>): readonly Step[] {
    const { cache, runtime } = this.context
    if (isGoalKnownToHold(first, cache)) return []
    const candidates = this.prepared.has(first.id) ? [first] : waiting
    return selectBatch(first, candidates, this.recorder.run, runtime, id => this.unbatchable.has(id))
  }

  /** Runs a batch. Steps that the host has not begun stay in `waiting`. */
  async run(batch: readonly Step[], waiting: Map<StepId, Step>): Promise<void> {
    const steps = this.isOneByOne ? batch.slice(0, 1) : batch
    const later = batch.slice(steps.length)
    for (const { id } of later) this.prepared.add(id)
    for (const { id } of steps) this.inFlight.add(id)
    const getAttempt = (id: StepId): number => this.recorder.run.steps.get(id)?.attempt ?? 0
    for (const id of await runBatch(steps, getAttempt, this.context, later)) this.unbatchable.add(id)
    for (const { id } of steps) {
      this.inFlight.delete(id)
      if (this.recorder.run.steps.get(id)?.state !== 'waiting') waiting.delete(id)
    }
  }
}
