import type { Op, Step, StepId, Value } from '../plan/step.ts'
import { listCommandValues } from '../plan/unknowns.ts'
import type { Run } from './fold.ts'
import { hasRenewingTimeout } from './runOp.ts'
import type { Runtime } from './runtime.ts'
import { isItemQuery, isTemplate } from '../plan/itemValues.ts'

/**
 * Selects consecutive steps, starting with `first`, to send to a host as one job. Returns [] if `first` must run separately.
 * The steps of a job must not wait for other hosts, and must all have the same `rescue` and `always` steps.
 */
export function selectSequence(
  first: Step,
  waiting: Iterable<Step>,
  run: Run,
  runtime: Pick<Runtime, 'facts'>,
  mustRunAlone: (step: StepId) => boolean,
  maxSteps: number,
): readonly Step[] {
  const sequence: Step[] = []
  const ids = new Set<StepId>()
  let hasReachedFirst = false
  for (const step of waiting) {
    hasReachedFirst ||= step === first
    if (!hasReachedFirst || step.host !== first.host || step.barrier) continue
    const fits =
      run.steps.get(step.id)?.state === 'waiting' &&
      run.steps.get(step.id)?.sent !== true &&
      run.steps.get(step.id)?.kept !== true &&
      !mustRunAlone(step.id) &&
      !isTemplate(step) &&
      !run.detours?.has(step.id) &&
      step.within?.join() === first.within?.join() &&
      step.needs.every(need => ids.has(need) || run.steps.get(need)?.state === 'done') &&
      isEligible(step, runtime)
    if (!fits || sequence.length === maxSteps) break
    sequence.push(step)
    ids.add(step.id)
  }
  return sequence
}

/**
 * True if a host can run the step without further instructions from runbook. Among other things, the step must cause no downtime
 * and be reversible, and the host must be able to evaluate the step's checks in its shell.
 */
function isEligible(step: Step, { facts }: Pick<Runtime, 'facts'>): boolean {
  const { host, goal, requires } = step
  const isSafeToSendAhead =
    goal.length > 0 ? step.inDoubt === 'repeat' : step.opaque === true && step.run.every(op => 'exec' in op)
  return (
    step.lane === undefined &&
    step.retryGroups === undefined &&
    step.risk === 'none' &&
    (step.mayFollow === undefined || step.mayFollow.atOnce === true) &&
    step.cleanup === undefined &&
    step.onlyFor === undefined &&
    step.during.length === 0 &&
    isSafeToSendAhead &&
    step.run.length > 0 &&
    step.run.every(op => isCommandOrFileWriteOnHost(op, step)) &&
    [...goal, ...requires].every(check => {
      const fact = facts.get(check.fact)
      return check.host === host && !fact?.secret && fact?.shellCheck?.(check.args, check.is) !== undefined
    })
  )
}

function isCommandOrFileWriteOnHost(op: Op, step: Step): boolean {
  const { host } = step
  if ('exec' in op) {
    return (
      (op.on ?? host) === host &&
      op.outdatedCode === undefined &&
      op.isSentOnce === undefined &&
      !hasRenewingTimeout(step, op) &&
      listCommandValues(op.exec).every(canResolveWithoutHostQuery)
    )
  }
  return 'write' in op && (op.on ?? host) === host && canResolveWithoutHostQuery(op.content)
}

function canResolveWithoutHostQuery(value: Value): boolean {
  if (typeof value === 'string') return true
  if ('join' in value) return value.join.every(canResolveWithoutHostQuery)
  if ('json' in value) return canResolveWithoutHostQuery(value.json)
  return !('fact' in value) || isItemQuery(value.fact)
}
