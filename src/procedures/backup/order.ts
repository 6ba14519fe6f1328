// The order of a backup's steps.
import type { Step, StepId } from '../../plan/step.ts'

/** A stage of a backup: a single step, or several steps that are ordered only by their own `needs`. */
export type Stage = Step | readonly Step[]

/** Maximum number of copies under way. Each holds two parts of an upload in memory, and all share the link to the store. */
const MAX_CONCURRENT_COPIES = 4

/** Lets each stage begin when all steps of the stage before it are done. */
export function chainStages(after: readonly StepId[], stages: readonly Stage[]): readonly Step[] {
  let previous = after
  return stages.flatMap(stage => {
    const steps = [stage].flat()
    const chained = steps.map(step => (step.needs.length > 0 ? step : { ...step, needs: previous }))
    const needed = new Set(steps.flatMap(({ needs }) => needs))
    if (steps.length > 0) previous = steps.map(({ id }) => id).filter(id => !needed.has(id))
    return chained
  })
}

/**
 * Lets copies on different nodes run at the same time. Each node's copies wait in one queue, which nodes beyond the limit share.
 * A stack begins only when all its queues are free, so no other stack's copy comes between two of its own.
 */
export function queueCopiesByNode(copiesByStack: readonly (readonly Step[])[]): readonly Step[] {
  const nodes = [...new Set(copiesByStack.flat().map(({ host }) => host))]
  const findQueue = ({ host }: Step): number => nodes.indexOf(host) % MAX_CONCURRENT_COPIES
  const lastByQueue = new Map<number, StepId>()
  const queued: Step[] = []
  for (const copies of copiesByStack) {
    const copiesOfEarlierStacks = [...new Set(copies.flatMap(copy => lastByQueue.get(findQueue(copy)) ?? []))]
    for (const copy of copies) {
      const previous = lastByQueue.get(findQueue(copy))
      const followsCopyOfSameStack = previous !== undefined && !copiesOfEarlierStacks.includes(previous)
      queued.push({ ...copy, needs: followsCopyOfSameStack ? [previous] : copiesOfEarlierStacks })
      lastByQueue.set(findQueue(copy), copy.id)
    }
  }
  return queued
}
