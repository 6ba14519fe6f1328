/**
 * Decides when a step must wait until all hosts have finished the previous step. Normally, each host works through consecutive
 * steps at its own pace. These dependencies are added last, because restarting cluster members one at a time has priority.
 */
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Step } from '../../plan/step.ts'
import { CONDITION_FACT } from '../../steps/language/data.ts'
import { createBarrierStep } from './barrier.ts'
import { orderCopiesWithSourceHosts } from './copyOrder.ts'
import type { ExpandedEntry } from './expansion.ts'
import { idsOf, type Placement, StepGraph, type Stretch } from './place.ts'

const findLoop = ({ steps }: ExpandedEntry): string | undefined => steps[0]?.loop?.id

function mustWaitForAllHosts(entry: ExpandedEntry, previous: ExpandedEntry, stretch: Stretch): boolean {
  // If a loop's list is read during the run, each host has its own items. So hosts cannot wait for each other inside the loop,
  // and the whole loop counts as one step.
  const loop = findLoop(entry)
  if (loop !== undefined && loop === findLoop(previous)) return false
  const body = loop === undefined ? [entry] : stretch.filter(one => findLoop(one) === loop)
  const { lockstep } = entry.groups.findLast(group => group.lockstep !== undefined) ?? {}
  if (lockstep !== undefined) return lockstep !== 'never'
  const mayHaveOtherHosts = (findRuntimeCondition(entry) ?? findRuntimeCondition(previous)) !== undefined
  const isIrreversible = body.some(({ steps }) => steps.some(({ risk }) => risk === 'irreversible'))
  const followsCheck = previous.steps.some(({ kind }) => kind === 'step.waitFor' || kind === 'step.assert')
  return mayHaveOtherHosts || isIrreversible || followsCheck
}

function findRuntimeCondition({ steps }: ExpandedEntry): string | undefined {
  return steps.find(({ onlyFor }) => onlyFor?.some(({ fact }) => fact === CONDITION_FACT))?.given?.condition
}

/**
 * True for a `rescue` or `always` step, and for a step that drains a host or puts it back. Such steps never wait for other hosts,
 * because another host's failure must not leave this host out of service.
 */
const keepsOwnPace = ({ steps: [step] }: ExpandedEntry): boolean =>
  step?.cleanup !== undefined || step?.kind === 'steps.drain'

const listLastOfEachHost = (steps: readonly Step[]): readonly Step[] => [
  ...new Map(steps.map(step => [step.host, step])).values(),
]

export function addWaitsAcrossHosts(
  steps: readonly Step[],
  stretches: readonly Stretch[],
  hasCustomServices: boolean,
): Placement {
  const graph = new StepGraph(steps)
  const mayHostsTakeTurns = hasCustomServices || steps.some(({ interrupts }) => interrupts !== undefined)
  const findings: Finding[] = []
  for (const stretch of stretches) {
    const entries = stretch.filter(entry => !keepsOwnPace(entry))
    for (const [i, entry] of entries.entries()) {
      const previous = entries[i - 1]
      if (!previous || !mustWaitForAllHosts(entry, previous, stretch)) continue
      const earlier = stretch.slice(0, stretch.indexOf(entry))
      const starts = idsOf(listLastOfEachHost(entry.steps.toReversed()))
      const ends = idsOf(listLastOfEachHost(earlier.at(-1)?.steps ?? []))
      if (mayHostsTakeTurns && graph.runsBefore(starts, ends)) {
        for (const start of starts) waitAsFarAsTurnsAllow(start, earlier, graph)
        findings.push(...checkConditionsAreEqual(entry, previous))
        continue
      }
      const createBarrier = () => createBarrierStep('before', entry, ends)
      const needs = graph.joinWithBarrierIfMany(ends, starts.length, createBarrier)
      for (const start of starts) graph.addDependencies(start, needs)
    }
    findings.push(...orderCopiesWithSourceHosts(stretch, graph))
  }
  return { steps: graph.steps(), findings }
}

/** Makes the step `start` wait for the `earlier` steps, except where that would create a dependency cycle. */
function waitAsFarAsTurnsAllow(start: Step['id'], earlier: Stretch, graph: StepGraph): void {
  const dependents = graph.transitiveDependents([start])
  const possible = earlier.flatMap(({ steps }) => steps).filter(({ id }) => !dependents.has(id))
  graph.addDependencies(start, idsOf(listLastOfEachHost(possible)))
}

/**
 * Reports that two steps may run out of order, because `entry` cannot wait until all hosts have finished `previous`.
 * This matters only if their run-time `when` conditions differ.
 * The steps may then run on different hosts and depend on each other, as in a switchover from a primary to a standby.
 */
function checkConditionsAreEqual(entry: ExpandedEntry, previous: ExpandedEntry): readonly Finding[] {
  if (findRuntimeCondition(entry) === findRuntimeCondition(previous)) return []
  const message = `'${entry.name}' may run on one host before '${previous.name}' has run on another, because members go down one at a time`
  const help =
    "if that order matters, choose the steps' hosts with 'hosts', or with a fact that has no 'after'; otherwise accept RB1255"
  return [createFinding('RB1255', entry.path, message, help)]
}
