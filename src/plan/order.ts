import type { HostName, Op, Step, StepId } from './step.ts'

/**
 * Sorts steps topologically by `needs`, staying as close to the given order as possible.
 * @throws Error on a duplicate id, an unknown dependency or a cycle, each of which is a bug in the catalog
 */
export function sortByDependencies(steps: readonly Step[]): readonly Step[] {
  const byId = new Map<StepId, Step>()
  for (const step of steps) {
    if (byId.has(step.id)) throw new Error(`two steps have the id ${step.id}`)
    byId.set(step.id, step)
  }
  const sorted: Step[] = []
  const done = new Set<StepId>()
  const visiting = new Set<StepId>()
  const visit = (step: Step): void => {
    if (done.has(step.id)) return
    if (visiting.has(step.id))
      throw new Error(`the steps have a circular dependency: ${[...visiting, step.id].join(' → ')}`)
    visiting.add(step.id)
    for (const need of step.needs) {
      const needed = byId.get(need)
      if (!needed) throw new Error(`${step.id} needs ${need}, but the plan has no such step`)
      visit(needed)
    }
    visiting.delete(step.id)
    done.add(step.id)
    sorted.push(step)
  }
  for (const step of steps) visit(step)
  return sorted
}

export function canRunConcurrently(step: Step, other: Step): boolean {
  return step.beside?.includes(other.id) === true || other.beside?.includes(step.id) === true
}

export function listStepHosts(step: Step): readonly HostName[] {
  return [step.host, ...step.run.flatMap(op => getOpHost(op) ?? [])]
}

export function listAffectedHosts(step: Step): readonly HostName[] {
  return [...listStepHosts(step), ...step.goal.map(check => check.host)]
}

/** Returns the host on which an operation runs, if the operation overrides its step's host. */
function getOpHost(op: Op): HostName | undefined {
  return 'await' in op || 'ask' in op ? undefined : op.on
}

/** Lists what a running step locks: its hosts and its optional named lock (`lane`). Steps that only wait lock nothing. */
export function listExclusiveResources(step: Step): readonly string[] {
  if (step.barrier) return []
  const resources = [`host ${step.host}`]
  for (const op of step.run) {
    const resource = `host ${getOpHost(op) ?? step.host}`
    if (!resources.includes(resource)) resources.push(resource)
  }
  if (step.lane !== undefined) resources.push(`lane ${step.lane}`)
  return resources
}
