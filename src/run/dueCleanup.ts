/** Decides which `rescue` and `always` steps must run after a run has failed or was stopped. Has no side effects. */
import { isTemplate } from '../plan/itemValues.ts'
import type { HostName, Plan, Step, StepId } from '../plan/step.ts'
import type { Run } from './fold.ts'

export interface DueCleanup {
  /** The `rescue` and `always` steps that still have to run, in plan order. */
  readonly steps: readonly Step[]
  /** The steps that a resume must repeat, because the cleanup undoes their work. */
  readonly repeat: readonly Step[]
}

/**
 * Finds the cleanup steps that must run. `always` steps run on each host that started the group.
 * `rescue` steps run on each host that started the group but did not finish it.
 * Some hosts, such as load balancers, have only cleanup steps. They count as started as soon as any other host has started.
 */
export function findDueCleanup(
  plan: Plan,
  run: Run,
  isChosen: (host: HostName) => boolean = () => true,
): DueCleanup {
  const cleanups = Map.groupBy(
    // Skip the steps of a loop that has not read its items yet. Such a loop has nothing to clean up.
    plan.steps.filter(step => step.cleanup && !isTemplate(step)),
    ({ cleanup }) => cleanup?.group ?? '',
  )
  const blocking = listStepsThatHoldUpTheirDependents(plan, run)
  const memberships = plan.steps.flatMap(step => (step.within ?? []).map(group => ({ group, step })))
  const bodies = Map.groupBy(memberships, ({ group }) => group)
  const [due, repeat] = [new Set<Step>(), new Set<Step>()]
  for (const [group, cleanupSteps] of cleanups) {
    const body = (bodies.get(group) ?? []).map(({ step }) => step)
    const bodyByHost = Map.groupBy(body, ({ host }) => host)
    const cleanupByHost = Map.groupBy(cleanupSteps, ({ host }) => host)
    for (const [host, steps] of cleanupByHost) {
      const ownBody = bodyByHost.get(host)
      if (!isChosen(host) || !(ownBody ?? body).some(({ id }) => hasBegun(id, run))) continue
      const isBeingRescued = steps.some(
        ({ id }) => run.detours?.get(id) === 'run' && run.steps.get(id)?.state !== 'done',
      )
      const isCutShort = isBeingRescued || steps[0]?.needs.some(need => blocking.has(need)) === true
      const open = steps.filter(
        ({ id, cleanup }) =>
          run.steps.get(id)?.state !== 'done' && (isCutShort || cleanup?.part === 'always'),
      )
      for (const step of open) due.add(step)
      if (!isCutShort || open.length === 0) continue
      for (const step of [...steps, ...(ownBody ?? [])]) repeat.add(step)
      for (const step of body) if (!cleanupByHost.has(step.host)) repeat.add(step)
    }
  }
  return {
    steps: plan.steps.filter(step => due.has(step)),
    repeat: plan.steps.filter(step => repeat.has(step) || (step.barrier && repeat.size > 0)),
  }
}

function hasBegun(id: StepId, run: Run): boolean {
  const step = run.steps.get(id)
  if (step?.skipped && run.detours?.has(id)) return false
  return step !== undefined && (step.state !== 'waiting' || (step.touched && !step.reopened))
}

function listStepsThatHoldUpTheirDependents({ steps }: Plan, run: Run): ReadonlySet<StepId> {
  const blocking = new Set<StepId>()
  for (const { id, needs, cleanup, barrier } of steps) {
    const { state, failure } = run.steps.get(id) ?? {}
    const isHeldUpItself = needs.some(need => blocking.has(need))
    const merelyAwaitsItsTurn = (cleanup || barrier) && !failure && !isHeldUpItself
    if (state !== 'done' && !merelyAwaitsItsTurn) blocking.add(id)
  }
  return blocking
}
