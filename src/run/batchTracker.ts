import type { BatchListener } from '../hosts/batch.ts'
import { checkHolds } from '../plan/check.ts'
import type { Exit } from '../plan/exit.ts'
import { factKey } from '../plan/fact.ts'
import { showOp } from '../plan/show.ts'
import type { Step, StepId } from '../plan/step.ts'
import type { Failure } from './event.ts'
import { LAST_LINES, maskAndSplitLine } from './outputLines.ts'
import type { StepContext } from './stepContext.ts'

interface TrackedStep {
  readonly step: Step
  readonly lastLines: string[]
  hasStarted: boolean
  endedOpCount: number
}

/** Turns a host's progress reports for a batch of steps into journal events. */
export class BatchTracker {
  completedCount = 0
  failure: Failure | undefined
  private isListening = true
  private listenerError: { readonly error: unknown } | undefined
  private readonly steps: readonly TrackedStep[]
  private readonly attempts: (step: StepId) => number
  private readonly context: StepContext

  constructor(steps: readonly Step[], attempts: (step: StepId) => number, context: StepContext) {
    this.steps = steps.map(step => ({ step, lastLines: [], hasStarted: false, endedOpCount: 0 }))
    this.attempts = attempts
    this.context = context
  }

  readonly listener: BatchListener = {
    already: (index, exits, wasConnectionLost) =>
      this.handle(index, tracked => {
        this.verifyGoal(tracked.step, exits)
        // The host says that the step needs no change. After a reconnect, report the step as changed anyway, because it may have
        // made its change just before the connection dropped.
        if (wasConnectionLost) this.startStep(tracked)
        this.completeStep(index, tracked.step, tracked.hasStarted ? 'changed' : 'already')
      }),
    begun: index =>
      this.handle(index, tracked => {
        this.startStep(tracked)
        this.startOp(tracked.step, 0)
      }),
    line: (index, stream, text) => this.handle(index, tracked => this.recordOutput(tracked, stream, text)),
    ended: (index, op, exit) => this.handle(index, tracked => this.endOp(tracked, op, exit)),
    done: (index, exits) =>
      this.handle(index, ({ step }) => {
        this.verifyGoal(step, exits)
        this.completeStep(index, step, 'changed')
      }),
  }

  stop(): void {
    this.isListening = false
    if (this.listenerError !== undefined) throw this.listenerError.error
  }

  hasStarted(index: number): boolean {
    return this.steps[index]?.hasStarted === true
  }

  opProgress(index: number): { readonly ended: readonly number[]; readonly open?: number } {
    const count = this.steps[index]?.endedOpCount ?? 0
    const ended = Array.from({ length: count }, (_, i) => i)
    return count < (this.steps[index]?.step.run.length ?? 0) ? { ended, open: count } : { ended }
  }

  private handle(index: number, onReport: (tracked: TrackedStep) => void): void {
    const tracked = this.steps[index]
    if (!this.isListening || tracked === undefined) return
    try {
      onReport(tracked)
    } catch (error) {
      // Save the error for stop() to rethrow. Throwing here would crash the code that reads the SSH session.
      this.isListening = false
      this.listenerError = { error }
    }
  }

  private startStep(tracked: TrackedStep): void {
    if (tracked.hasStarted) return
    tracked.hasStarted = true
    const { id } = tracked.step
    this.context.record({ kind: 'step-started', step: id, attempt: this.attempts(id) + 1 })
  }

  private startOp({ id, host, run }: Step, op: number): void {
    const planned = run[op]
    if (planned === undefined) return
    this.context.cache.invalidate(host)
    this.context.record({ kind: 'op-started', step: id, op, host, shown: showOp(planned) })
  }

  private recordOutput({ step, lastLines }: TrackedStep, stream: 'out' | 'err', text: string): void {
    for (const line of maskAndSplitLine(text, this.context.runtime.redact)) {
      recordLastLine(lastLines, line)
      this.context.record({ kind: 'output', step: step.id, host: step.host, stream, line })
    }
  }

  private endOp(tracked: TrackedStep, op: number, exit: Exit): void {
    const { step, lastLines } = tracked
    const { record, cache, runtime } = this.context
    const planned = step.run[op]
    // Ignore results that were already recorded: after a reconnect, the host repeats the results of earlier operations.
    if (planned === undefined || op < tracked.endedOpCount || exit.code === undefined) return
    cache.invalidate(step.host)
    const location = { host: step.host, op, shown: showOp(planned) }
    if (exit.timedOut) {
      const afterSeconds = 'exec' in planned ? planned.timeoutSeconds : 0
      this.failure = { why: 'timeout', ...location, afterSeconds, lastLines }
      return
    }
    record({ kind: 'op-ended', step: step.id, op, code: exit.code })
    if (exit.code === 0) {
      tracked.endedOpCount = op + 1
      this.startOp(step, op + 1)
      return
    }
    if ('write' in planned)
      for (const line of exit.stderr.split('\n'))
        if (line !== '') recordLastLine(lastLines, runtime.redact.text(line))
    this.failure = { why: 'exit', ...location, code: exit.code, lastLines }
  }

  /** Re-evaluates a step's success checks locally, because the host only did a rough match with shell patterns. */
  private verifyGoal(step: Step, exits: readonly Exit[]): void {
    const facts = this.context.cache.store(step.goal.map((ref, i) => ({ ref, exit: exits[i] })))
    const unmet = step.goal.find(check => !checkHolds(check, facts))
    if (unmet === undefined) return
    throw new Error(`${step.id}: its host took ${factKey(unmet)} for true, and its parser does not`)
  }

  private completeStep(index: number, step: Step, how: 'already' | 'changed'): void {
    this.completedCount = index + 1
    this.context.record({ kind: 'step-done', step: step.id, how })
  }
}

function recordLastLine(lastLines: string[], line: string): void {
  lastLines.push(line)
  if (lastLines.length > LAST_LINES) lastLines.shift()
}
