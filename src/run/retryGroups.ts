/** Restarts a group that has `retries` on a host where one of its steps has failed. */
import { isSentOnce } from '../plan/httpRequest.ts'
import type { Plan, RetryGroup, Step } from '../plan/step.ts'
import { type Failure, isKnownToHaveFailed } from './event.ts'
import type { Recorder } from './recorder.ts'
import { pauseBeforeRetry, runStep } from './runStep.ts'
import type { StepContext } from './stepContext.ts'

/**
 * True if a group's retry may repeat this step. Prompts are not repeated. Neither are irreversible steps, steps that take a
 * cluster member down, and requests such as a POST, because the user approved the plan with each of them happening once.
 */
function isRepeatable({ risk, during, lane, interrupts, run }: Step): boolean {
  const takesMemberDown = during.length > 0 || lane !== undefined || interrupts !== undefined
  return risk !== 'irreversible' && !takesMemberDown && !run.some(op => 'ask' in op || isSentOnce(op))
}

/**
 * Lists the steps to repeat when a group is retried after the step `last` has failed.
 * If the group has steps that must not be repeated, the retry starts after the last such step.
 */
function listStepsToRepeat({ steps }: Plan, last: Step, { group }: RetryGroup): readonly Step[] {
  const members = steps
    .slice(0, steps.indexOf(last) + 1)
    .filter(({ host, retryGroups }) => host === last.host && retryGroups?.some(one => one.group === group))
  return members.slice(members.findLastIndex(step => !isRepeatable(step)) + 1)
}

export class GroupRetrier {
  /** Number of retries so far, by group and host. */
  private readonly counts = new Map<string, number>()
  private readonly recorder: Recorder
  private readonly context: StepContext

  constructor(recorder: Recorder, context: StepContext) {
    this.recorder = recorder
    this.context = context
  }

  /**
   * Runs a step. If it fails and an enclosing group has `retries` left, runs that group again instead of recording the failure.
   */
  async run(step: Step): Promise<void> {
    const { recorder, context } = this
    let queue: readonly Step[] = [step]
    for (let [next] = queue; next !== undefined; [next] = queue) {
      const group = this.findGroupWithRetryLeft(next)
      const failure = await this.runAndHoldBackFailure(next, group !== undefined)
      if (failure && group) {
        const hasPaused = await pauseBeforeRetry(group, context)
        if (!hasPaused || recorder.isHalted) {
          recorder.record({ kind: 'step-failed', step: next.id, failure })
          return
        }
        queue = [...this.reopenGroup(next, group), ...queue.slice(1)]
        continue
      }
      const { state, rescued } = recorder.run.steps.get(next.id) ?? {}
      if (state !== 'done' || rescued || recorder.isHalted || context.stop.aborted) return
      queue = queue.slice(1)
    }
  }

  private findGroupWithRetryLeft(step: Step): RetryGroup | undefined {
    if (!isRepeatable(step)) return undefined
    return step.retryGroups?.findLast(
      ({ group, retries }) => (this.counts.get(`${group}@${step.host}`) ?? 0) < retries,
    )
  }

  private async runAndHoldBackFailure(step: Step, mayRetry: boolean): Promise<Failure | undefined> {
    const { recorder, context } = this
    const before = recorder.run.steps.get(step.id)
    let failure: Failure | undefined
    const record: StepContext['record'] = event => {
      if (mayRetry && event.kind === 'step-failed' && isKnownToHaveFailed(event.failure))
        failure = event.failure
      else recorder.record(event)
    }
    if (before) await runStep(step, before, { ...context, record })
    return failure
  }

  private reopenGroup(failed: Step, group: RetryGroup): readonly Step[] {
    const { id, host } = failed
    const key = `${group.group}@${host}`
    const count = (this.counts.get(key) ?? 0) + 1
    this.counts.set(key, count)
    const steps = listStepsToRepeat(this.recorder.plan, failed, group)
    const line = `failed; retrying the group (${count} of ${group.retries}), starting at '${steps[0]?.title}'`
    if (this.recorder.run.steps.get(id)?.state === 'running')
      this.recorder.record({ kind: 'output', step: id, host, stream: 'err', line })
    this.recorder.record({ kind: 'steps-reopened', steps: steps.map(step => step.id) })
    return steps
  }
}
