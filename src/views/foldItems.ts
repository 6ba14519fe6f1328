import { getTemplateId, labelItem } from '../plan/itemValues.ts'
import { listItemIds } from '../plan/listedItems.ts'
import type { StepId } from '../plan/step.ts'
import { getHostOfId } from '../plan/stepId.ts'
import type { Event } from '../run/event.ts'

/**
 * Returns a function that translates the events of a loop's items to those of its templates, since views show the approved plan.
 * @param past the events before a resume
 */
export function createItemFolder(past: readonly Event[]): (event: Event) => readonly Event[] {
  const headings = new Map<StepId, string>()
  const [started, changed] = [new Set<StepId>(), new Set<StepId>()]
  const fold = (event: Event): readonly Event[] => {
    if (event.kind === 'run-started') started.clear()
    if (event.kind === 'items-listed')
      for (const [i, id] of listItemIds(event.steps, event.items).entries()) {
        const position = Math.floor(i / event.steps.length)
        headings.set(
          id,
          `item ${position + 1} of ${event.items.length}: ${labelItem(event.items[position] ?? null)}`,
        )
      }
    if (!('step' in event)) return [event]
    const line = headings.get(event.step)
    if (line === undefined)
      return [event.kind === 'step-done' && changed.has(event.step) ? { ...event, how: 'changed' } : event]
    const step = getTemplateId(event.step)
    if (event.kind === 'step-done' && event.how !== 'already') changed.add(step)
    // A rescued item does not end its loop.
    if (event.kind === 'step-done' || (event.kind === 'step-failed' && event.rescue)) return []
    if (event.kind !== 'step-started') return [{ ...event, step }]
    const heading: Event = {
      at: event.at,
      kind: 'output',
      step,
      host: getHostOfId(step),
      stream: 'err',
      line,
    }
    if (started.has(step)) return [heading]
    started.add(step)
    return [{ ...event, step, attempt: 1 }, heading]
  }
  if (past.some(({ kind }) => kind === 'items-listed')) past.forEach(fold)
  return fold
}
