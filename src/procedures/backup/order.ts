// The order of a backup's steps.
import type { Step, StepId } from '../../plan/step.ts'

/** One phase of a backup: a single step, or a group of steps that run in parallel unless they depend on each other. */
export type Stage = Step | readonly Step[]

/**
 * Maximum number of volumes that are copied at once.
 * Each copy holds two chunks of its upload in memory, and all copies share the network connection to the backup store.
 */
const MAX_CONCURRENT_COPIES = 4

/** Adds dependencies so that the phases of a backup run one after another. */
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
 * Orders the volume backups so that nodes work in parallel, each on one volume at a time. At most `MAX_CONCURRENT_COPIES` backups
 * run at once. A stack waits until all its nodes are free, so that no other stack's backup runs in between.
 */
export function queueVolumeBackupsByNode(backupsByStack: readonly (readonly Step[])[]): readonly Step[] {
  const nodes = [...new Set(backupsByStack.flat().map(({ host }) => host))]
  const queueOf = ({ host }: Step): number => nodes.indexOf(host) % MAX_CONCURRENT_COPIES
  const lastInQueue = new Map<number, StepId>()
  const queued: Step[] = []
  for (const backups of backupsByStack) {
    const stepsOfEarlierStacks = [...new Set(backups.flatMap(step => lastInQueue.get(queueOf(step)) ?? []))]
    for (const [i, step] of backups.entries()) {
      const previousOfSameStack = backups.slice(0, i).findLast(other => queueOf(other) === queueOf(step))
      const waitsFor = previousOfSameStack ? [previousOfSameStack.id] : stepsOfEarlierStacks
      queued.push({ ...step, needs: waitsFor })
      lastInQueue.set(queueOf(step), step.id)
    }
  }
  return queued
}
