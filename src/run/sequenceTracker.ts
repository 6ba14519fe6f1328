import type { SequenceListener } from '../hosts/sequence.ts'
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
}

/** Turns a host's progress reports for a sequence of steps into journal events. */
export class SequenceTracker {
  completedCount = 0
  failure: Failure | undefined
  private isListening = true
  private listenerError: { readonly error: unknown } | undefined
  private readonly steps: readonly TrackedStep[]
  private readonly attempts: (step: StepId) => number
  private readonly context: StepContext

  constructor(steps: readonly Step[], attempts: (step: StepId) => number, context: StepContext) {
    this.steps = steps.map(step => ({ step, lastLines: [] }))
    this.attempts = attempts
    this.context = context
  }

  readonly listener: SequenceListener = {
    already: (index, exits) =>
      this.handle(index, ({ step }) => {
        this.verifyGoal(step, exits)
        this.completeStep(index, step, 'already')
      }),
    begun: index =>
      this.handle(index, ({ step }) => {
        this.context.record({ kind: 'step-started', step: step.id, attempt: this.attempts(step.id) + 1 })
        this.startOp(step, 0)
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

  private endOp({ step, lastLines }: TrackedStep, op: number, exit: Exit): void {
    const { record, cache, runtime } = this.context
    const planned = step.run[op]
    if (planned === undefined || exit.code === undefined) return
    cache.invalidate(step.host)
    const location = { host: step.host, op, shown: showOp(planned) }
    record({ kind: 'op-ended', step: step.id, op, code: exit.code })
    if (exit.code === 0) {
      lastLines.length = 0
      this.startOp(step, op + 1)
      return
    }
    if ('write' in planned)
      for (const line of exit.stderr.split('\n'))
        if (line !== '') recordLastLine(lastLines, runtime.redact.text(line))
    this.failure = { why: 'exit', ...location, code: exit.code, lastLines }
  }

  /**
   * The host has judged the step's checks by matching their output against rough shell patterns. This function parses the same
   * output properly, and throws if a check turns out to fail.
   */
  private verifyGoal(step: Step, exits: readonly Exit[]): void {
    const facts = this.context.cache.store(step.goal.map((ref, i) => ({ ref, exit: exits[i] })))
    const unmet = step.goal.find(check => !checkHolds(check, facts))
    if (unmet === undefined) return
    throw new Error(
      `${step.id}: the check ${factKey(unmet)} passed on the host, but failed when runbook parsed the same output`,
    )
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
