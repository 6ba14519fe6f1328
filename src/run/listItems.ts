/**
 * Handles a `forEach` loop whose list is not known until the run. Reads the list, and writes it to the journal before any item
 * runs.
 */
import { checkHolds } from '../plan/check.ts'
import { getOwn } from '../plan/collections.ts'
import { getMember } from '../plan/effects.ts'
import { getListKey, listBody, listItemIds } from '../plan/listedItems.ts'
import type { Json, Step } from '../plan/step.ts'
import type { Recorder } from './recorder.ts'
import { createHostQueryReader, type StepContext, StepFailed, toFailure } from './stepContext.ts'
import { readChecksIntoCache } from './waitFor.ts'

/**
 * Reads a loop's items, and writes them to the journal.
 * @param first the loop's first step on one host. If the items cannot be used, this step is recorded as failed.
 */
export async function listItems(first: Step, recorder: Recorder, context: StepContext): Promise<void> {
  const { plan, run, record } = recorder
  const continues = first.loop?.repeats ? undefined : plan.continues
  try {
    const isSkipped = run.detours?.get(first.id) === 'skip'
    const items = isSkipped
      ? []
      : await readItems(first, getOwn(continues?.lists ?? {}, getListKey(first)), context)
    const steps = listBody(plan, first).map(({ id }) => id)
    const finishedBefore = new Set(continues?.finished)
    const finished = listItemIds(steps, items).filter(id => finishedBefore.has(id))
    record({ kind: 'items-listed', step: first.id, steps, items, ...(finished.length > 0 && { finished }) })
  } catch (error) {
    record({ kind: 'step-failed', step: first.id, failure: toFailure(error, first) })
  }
}

/**
 * Reads a loop's items from the host.
 * @param kept the items as JSON, if an earlier run has already read them. The host is then not asked again.
 */
async function readItems({ loop, host }: Step, kept: string | undefined, context: StepContext) {
  if (loop === undefined) return []
  const { over, list, skipIf, maxItems } = loop
  const refuse = (problem: string, help: string): never => {
    const detail = `${over} on ${host} ${problem}, so no item was started`
    throw new StepFailed({ why: 'interrupted', host, detail, help, refused: true })
  }
  if (skipIf && checkHolds(skipIf, await readChecksIntoCache([skipIf], context))) return []
  const answer = kept ?? (await createHostQueryReader(context)(list, over))
  const items = (typeof answer === 'string' ? JSON.parse(answer) : answer) as readonly Json[]
  const thenResume = 'then run `runbook resume --edited`'
  const problem = getMember(answer, 'problem')
  if (typeof problem === 'string')
    refuse(`cannot be evaluated (${problem})`, `correct 'forEach' or 'when', ${thenResume}`)
  if (items.length > maxItems)
    refuse(
      `has ${items.length} items, and the plan allows ${maxItems}`,
      `if that number is expected, write 'maxItems: ${items.length}' beside 'forEach', ${thenResume}`,
    )
  const text = JSON.stringify(items)
  if (context.runtime.redact.text(text) !== text)
    refuse(
      'contains a secret, which must not be stored in the journal',
      `leave it out of the list, ${thenResume}`,
    )
  if (/(?<!\\)(?:\\\\)*\\u0000/.test(text))
    refuse(
      'contains a NUL character, which cannot be passed to a command',
      `print one item per line, ${thenResume}`,
    )
  return items
}
