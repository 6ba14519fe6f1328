import { createFinding, type Finding } from '../../findings/finding.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { StepGraph, Stretch } from './place.ts'

/** Returns the host that a `copy` step reads its file from, or undefined if the step does not read from another host. */
function findSourceHost({ host, run }: Step): HostName | undefined {
  const source = run.find(op => 'relay' in op)?.on
  return source === host ? undefined : source
}

export function listSourceHosts(entries: Stretch): readonly HostName[] {
  return [...new Set(entries.flatMap(({ steps }) => steps.flatMap(step => findSourceHost(step) ?? [])))]
}

/**
 * Synchronizes a `copy` step with the host that it reads from. On that host, the previous step may create the file and the next
 * step may delete it. So the copy must run between those two steps.
 * @param stretch consecutive steps with the same hosts. Steps with different hosts already wait for each other.
 */
export function orderCopiesWithSourceHosts(stretch: Stretch, graph: StepGraph): readonly Finding[] {
  const findings: Finding[] = []
  for (const [i, { steps, name, path }] of stretch.entries()) {
    const hasKeptPlace = steps.map(copy => {
      const source = findSourceHost(copy)
      if (source === undefined) return true
      const earlier = stretch[i - 1]?.steps.findLast(({ host }) => host === source)
      const later = stretch[i + 1]?.steps.find(({ host }) => host === source)
      return [tryToOrder(earlier, copy, graph), tryToOrder(copy, later, graph)].every(Boolean)
    })
    if (hasKeptPlace.every(Boolean)) continue
    const message = `'${name}' cannot keep its order among the steps of its source host, because members are restarted one at a time`
    findings.push(createFinding('RB1255', path, message, 'copy the file before the stop, or after the start'))
  }
  return findings
}

/** Makes `second` wait for `first`. Returns false if that would create a dependency cycle. */
function tryToOrder(first: Step | undefined, second: Step | undefined, graph: StepGraph): boolean {
  if (!first || !second) return true
  if (graph.runsBefore([second.id], [first.id])) return false
  graph.addDependencies(second.id, [first.id])
  return true
}
