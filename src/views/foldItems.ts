import { getTemplateId, labelItem } from '../plan/itemValues.ts'
import { fillInItems, listItemIds } from '../plan/listedItems.ts'
import type { Json, Step, StepId } from '../plan/step.ts'
import { getHostOfId } from '../plan/stepId.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'

/**
 * Makes a loop appear as a single step in progress views. The run has a separate step for each item, but the views show the
 * approved plan, which does not. `foldItems` rewrites the events accordingly, and `getTitle` adds item names to the title.
 * @param past the run's earlier events, if the run is being resumed
 */
export function createItemFolder(past: readonly Event[], redact: (text: string) => string) {
  const itemsByStep = new Map<StepId, readonly Json[]>()
  const currentItems = new Map<StepId, readonly Json[]>()
  const headings = new Map<StepId, string>()
  const [started, changed] = [new Set<StepId>(), new Set<StepId>()]
  const fold = (event: Event): readonly Event[] => {
    if (event.kind === 'run-started') started.clear()
    if (event.kind === 'items-listed') {
      for (const id of event.steps) itemsByStep.set(id, event.items)
      for (const [i, id] of listItemIds(event.steps, event.items).entries()) {
        const position = Math.floor(i / event.steps.length)
        itemsByStep.set(id, event.items.slice(position, position + 1))
        headings.set(
          id,
          `item ${position + 1} of ${event.items.length}: ${labelItem(event.items[position] ?? null)}`,
        )
      }
    }
    if (!('step' in event)) return [event]
    if (event.kind === 'step-done') currentItems.delete(event.step)
    const line = headings.get(event.step)
    if (line === undefined)
      return [event.kind === 'step-done' && changed.has(event.step) ? { ...event, how: 'changed' } : event]
    const step = getTemplateId(event.step)
    currentItems.set(step, itemsByStep.get(event.step) ?? [])
    if (event.kind === 'step-done' && event.how !== 'already') changed.add(step)
    // The end of one item is not the end of the loop, so drop the event. The same goes for a failure that `rescue` handles.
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
  const getTitle = ({ id, title }: Step): string => {
    const items = currentItems.get(id) ?? itemsByStep.get(id)
    return items === undefined ? title : escapeToOneLine(redact(fillInItems(title, items)))
  }
  return { foldItems: fold, getTitle }
}
