/**
 * If a step fails in a group with `continueAfterRescue`, the run skips the rest of the group, runs the group's `rescue` steps,
 * and continues. This file decides which steps to skip and which to run, and has no side effects. The decision is stored in the
 * failure's journal event, and the scheduler carries it out.
 */
import type { HostName, Plan, Step, StepId } from '../plan/step.ts'
import { getWork } from '../plan/failing.ts'
import { type Failure, isKnownToHaveFailed, type Rescue } from './event.ts'
import type { Run } from './fold.ts'

/** Returns the steps to skip and the `rescue` steps to run after a failure, or undefined if the run cannot continue that way. */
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
  // Do not continue if the group takes a cluster member down. The member might stay down, and a later step could then break the
  // quorum.
  const takesMemberDown = body.some(({ during, interrupts }) => during.length > 0 || interrupts !== undefined)
  if (takesMemberDown || ![...lost].every(step => step === failed || hasNotBegun(step))) return undefined

  const bodies = new Map<string | undefined, Step[]>()
  for (const step of body) for (const name of step.within ?? []) bodies.getOrInsert(name, []).push(step)
  const [skips, due]: [StepId[], StepId[]] = [[...lost].filter(isOpen).map(({ id }) => id), []]
  for (const step of members.filter(one => one.cleanup && hasNotBegun(one))) {
    const { id, host, cleanup } = step
    const guarded = bodies.get(cleanup?.group) ?? []
    // Some hosts, such as load balancers, have only `rescue` or `always` steps in the group.
    // Whether those steps must run depends on how far the other hosts got.
    const own = guarded.some(one => one.host === host) ? guarded.filter(one => one.host === host) : guarded
    if (!own.some(one => lost.has(one))) continue
    const hasBegun = own.some(one => one === failed || !lost.has(one))
    if (!hasBegun) skips.push(id)
    else if (cleanup?.part === 'rescue') due.push(id)
  }
  const isRescued = members.some(({ id, cleanup }) => cleanup?.group === group && due.includes(id))
  return isRescued ? { skips, steps: due } : undefined
}

/**
 * Returns the failed step, and the group's steps that can no longer run because of it. Steps on other hosts can be affected too.
 * For example, in a switchover the standby waits for the primary.
 */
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

/**
 * True if the run has not finished handling a failure in a group with `continueAfterRescue`.
 * Steps that a resume will repeat anyway are ignored.
 */
export function hasOpenRescue({ detours, steps, cleanup }: Run): boolean {
  const cleanedUp = new Set(cleanup?.repeat)
  return [...(detours?.keys() ?? [])].some(id => steps.get(id)?.state !== 'done' && !cleanedUp.has(id))
}
