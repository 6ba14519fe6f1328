import type { Command, Op, Step, StepId, Value } from '../plan/step.ts'
import type { Run } from './fold.ts'
import type { World } from './world.ts'

/** Longest timeout of a batched command. Longer commands run as separate jobs, which survive a lost connection. */
export const SHORT_COMMAND_SECONDS = 30
/** Maximum steps per batch. Limits how many steps have an unknown outcome after a crash, and how long stopping takes. */
const MAX_BATCH_STEPS = 100

/**
 * Returns `first` and the following steps of the same host that can be sent in one batch, in plan order.
 * Returns an empty list if `first` must run individually.
 *
 * A step qualifies if the host can evaluate all its checks, its commands are short and local, and no quorum or
 * lock depends on its timing.
 * A step without checks qualifies too, because hosts never start the same named job twice.
 */
export function selectBatch(
  first: Step,
  waiting: Iterable<Step>,
  run: Run,
  world: Pick<World, 'facts'>,
  mustRunAlone: (step: StepId) => boolean,
): readonly Step[] {
  const batch: Step[] = []
  const ids = new Set<StepId>()
  let hasReachedFirst = false
  for (const step of waiting) {
    hasReachedFirst ||= step === first
    if (!hasReachedFirst || step.host !== first.host || step.barrier) continue
    const fits =
      run.steps.get(step.id)?.state === 'waiting' &&
      !mustRunAlone(step.id) &&
      step.needs.every(need => ids.has(need) || run.steps.get(need)?.state === 'done') &&
      isBatchable(step, world)
    if (!fits || batch.length === MAX_BATCH_STEPS) break
    batch.push(step)
    ids.add(step.id)
  }
  return batch
}

function isBatchable(step: Step, { facts }: Pick<World, 'facts'>): boolean {
  const { host, goal, requires } = step
  return (
    step.lane === undefined &&
    step.retries === undefined &&
    step.onlyFor === undefined &&
    step.during.length === 0 &&
    (goal.length > 0
      ? step.inDoubt === 'repeat'
      : step.opaque === true && step.run.every(op => 'exec' in op)) &&
    step.run.length > 0 &&
    step.run.every(op => isShortLocalOp(op, host)) &&
    [...goal, ...requires].every(check => {
      const fact = facts.get(check.fact)
      return check.host === host && !fact?.secret && fact?.shellCheck?.(check.args, check.is) !== undefined
    })
  )
}

function isShortLocalOp(op: Op, host: string): boolean {
  if ('exec' in op) {
    return (
      (op.on ?? host) === host &&
      op.timeoutSeconds <= SHORT_COMMAND_SECONDS &&
      op.failsOn === undefined &&
      listCommandValues(op.exec).every(isResolvableLocally)
    )
  }
  return 'write' in op && (op.on ?? host) === host && isResolvableLocally(op.content)
}

function listCommandValues({ argv, stdin, env }: Command): readonly Value[] {
  return [...argv, ...(stdin === undefined ? [] : [stdin]), ...Object.values(env ?? {})]
}

/** True if the value can be resolved without querying a host. */
function isResolvableLocally(value: Value): boolean {
  if (typeof value === 'string') return true
  if ('join' in value) return value.join.every(isResolvableLocally)
  if ('json' in value) return isResolvableLocally(value.json)
  return !('fact' in value)
}
