/**
 * Refuses steps that may take a cluster member down inside a loop whose list is read during the run. To restart members one at a
 * time, the planner has to know all restarts in advance.
 */
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Step } from '../../plan/step.ts'
import type { Disruption } from '../../steps/kinds/disruptions.ts'
import type { ExpandedEntry } from './expansion.ts'

/**
 * Treats a step as a reboot if we cannot know which systemd unit or package it affects.
 * That happens if the name comes from a loop whose list is read during the run.
 */
export function widenDisruptions({ loop }: Step, disruptions: readonly Disruption[]): readonly Disruption[] {
  const mayHitAnything = ({ on, effect }: Disruption): boolean =>
    loop !== undefined && JSON.stringify(on).includes('$') && effect !== 'start' && effect !== 'reload'
  return disruptions.map(one => (mayHitAnything(one) ? { on: 'host', effect: 'restart' } : one))
}

export function refuseOutagesInLoops(
  steps: readonly Step[],
  expanded: readonly ExpandedEntry[],
): readonly Finding[] {
  const outages = new Map(steps.filter(step => step.loop && step.interrupts).map(step => [step.id, step]))
  return expanded.flatMap(({ spec, path, steps: own }) => {
    const outage = own.map(({ id }) => outages.get(id)).find(step => step !== undefined)
    if (outage === undefined) return []
    const message = `'${spec.name}' may take a member down on ${outage.host}, and is in a loop over a runtime value`
    return createFinding(
      'RB0921',
      path,
      message,
      "move it out of the loop, or loop over a fact that has no 'after'",
    )
  })
}
