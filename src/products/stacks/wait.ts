import { stepDefaults } from '../../os/steps.ts'
import { objectOrEmpty } from '../../os/text.ts'
import type { Op, Step } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { buildStackUpdateOp } from './changes.ts'
import { stackScriptOp } from './deployOps.ts'
import { reportScript, sendScript } from './scripts.ts'
import { buildReadyCheck, type tasksQuery } from './tasks.ts'

type TasksQuery = ReturnType<typeof tasksQuery>

export const stackStepDefaults = { ...stepDefaults, section: 'Stacks', needs: [], withinSeconds: 30 } as const

/** Builds a step that waits until a stack's tasks are running again, since an earlier step may have moved or stopped them. */
export function buildWaitStep({ name, timeoutSeconds }: StackSpec, query: TasksQuery): Step {
  return {
    ...stackStepDefaults,
    id: `stack.wait@${query.host}:${name}`,
    kind: 'stack.wait',
    title: `Wait for the tasks of stack ${name}`,
    host: query.host,
    run: [{ await: [{ ...query, is: { ready: true } }], withinSeconds: timeoutSeconds }],
    goal: [buildReadyCheck(query)],
    takes: { p50Seconds: 10, p90Seconds: 180 },
  }
}

/**
 * Adds `hasRunBefore` to the query during a restore. Restored services are then monitored for a shorter time
 * than brand-new services.
 */
function withHistory({ hasRunBefore }: StackSpec, query: TasksQuery): TasksQuery {
  return hasRunBefore ? { ...query, args: { ...objectOrEmpty(query.args), hasRunBefore } } : query
}

export function buildSettleOp(spec: StackSpec, query: TasksQuery): Op {
  const settled = { ...withHistory(spec, query), is: { settled: true } }
  return { await: [settled], withinSeconds: spec.timeoutSeconds }
}

/** Waits until a release's tasks are either running or have failed. Then forces any stuck rolling updates to finish. */
export function buildFinishStuckUpdatesOps(spec: StackSpec, query: TasksQuery): readonly Op[] {
  return [buildSettleOp(spec, query), buildStackUpdateOp(query, { change: 'unjam' }, { script: sendScript })]
}

/**
 * Waits until a release's tasks are running or a service has failed. On failure, reports the task's error and its last log lines.
 */
export function buildReleaseWaitOps(spec: StackSpec, query: TasksQuery): readonly Op[] {
  const stdin = { join: [{ fact: withHistory(spec, query), pick: 'failure' }, '\n'] }
  const failWithLogsOnError = stackScriptOp(reportScript, 'report', [spec.name], { stdin })
  return [buildSettleOp(spec, query), failWithLogsOnError]
}
