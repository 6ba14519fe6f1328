/**
 * Decides how a run goes on after a failure in a group with `continueAfterRescue`. Pure.
 * The decision is part of the failure's event. The scheduler then skips the rest of the group, and runs its `rescue` like other steps.
 */
import type { HostName, Plan, Step, StepId } from '../plan/step.ts'
import { getWork } from '../plan/failing.ts'
import { type Failure, isKnownToHaveFailed, type Rescue } from './event.ts'
import type { Run } from './fold.ts'

/** Returns undefined if the failure is one of the run. */
export function planRescue({ steps }: Plan, run: Run, failed: Step, failure: Failure): Rescue | undefined {
  if (!failed.within || failed.cleanup || !isKnownToHaveFailed(failure)) return undefined
  const continuing = new Set(steps.filter(step => step.cleanup?.continues).map(step => step.cleanup?.group))
  const group = failed.within.findLast(name => continuing.has(name))
  if (group === undefined) return undefined
  const members = steps.filter(({ within, cleanup }) => within?.includes(group) || cleanup?.group === group)
  const body = members.filter(({ cleanup }) => !cleanup)
  const isOpen = (step: Step): boolean => step !== failed && run.steps.get(step.id)?.state !== 'done'
  const lost = listStepsCutOff(body.filter(isOpen), body, failed)
  const hasNotBegun = ({ id }: Step): boolean =>
    run.steps.get(id)?.state === 'waiting' && !run.steps.get(id)?.sent
  // A member that stays down could cost a later step its quorum.
  const takesMemberDown = body.some(({ during, interrupts }) => during.length > 0 || interrupts !== undefined)
  if (takesMemberDown || ![...lost].every(step => step === failed || hasNotBegun(step))) return undefined

  const bodies = new Map<string | undefined, Step[]>()
  for (const step of body) for (const name of step.within ?? []) bodies.getOrInsert(name, []).push(step)
  const [skips, due]: [StepId[], StepId[]] = [[...lost].filter(isOpen).map(({ id }) => id), []]
  for (const step of members.filter(one => one.cleanup && hasNotBegun(one))) {
    const { id, host, cleanup } = step
    const guarded = bodies.get(cleanup?.group) ?? []
    // A host that has only cleanup steps, such as a load balancer, follows the other hosts.
    const own = guarded.some(one => one.host === host) ? guarded.filter(one => one.host === host) : guarded
    if (!own.some(one => lost.has(one))) continue
    const hasBegun = own.some(one => one === failed || !lost.has(one))
    if (!hasBegun) skips.push(id)
    else if (cleanup?.part === 'rescue') due.push(id)
  }
  const isRescued = members.some(({ id, cleanup }) => cleanup?.group === group && due.includes(id))
  return isRescued ? { skips, steps: due } : undefined
}

/** Another host's group is cut short too, if it waits for work that only the failed host does, as in a switchover. */
function listStepsCutOff(open: readonly Step[], body: readonly Step[], failed: Step): ReadonlySet<Step> {
  const places = new Set(body.map(step => `${getWork(step)} ${step.host}`))
  const lost = new Map([[failed.id, failed]])
  const hosts = new Set<HostName>([failed.host])
  for (const step of open) {
    const awaited = step.needs.flatMap(id => lost.get(id) ?? [])
    if (awaited.some(one => !places.has(`${getWork(one)} ${step.host}`))) hosts.add(step.host)
    if (hosts.has(step.host)) lost.set(step.id, step)
  }
  return new Set(lost.values())
}

/** True if a `rescue` has been decided, and has neither ended nor become part of a cleanup. */
export function hasOpenRescue({ detours, steps, cleanup }: Run): boolean {
  const cleanedUp = new Set(cleanup?.repeat)
  return [...(detours?.keys() ?? [])].some(id => steps.get(id)?.state !== 'done' && !cleanedUp.has(id))
}
