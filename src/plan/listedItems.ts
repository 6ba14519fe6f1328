/**
 * Expands a loop into separate steps for each item, once the run has read the items. The expansion is deterministic, so a resumed
 * run gets the same steps.
 */
import { canonicalJson, digest, sha256Hex, withDigestOf } from './canonical.ts'
import { joinFirstNames } from './collections.ts'
import {
  ITEM_ID_SEPARATOR,
  ITEM_NAME_PREFIX,
  isTemplate,
  labelItem,
  pickByPath,
  serializeAsData,
} from './itemValues.ts'
import type { Json, Plan, Step, StepId } from './step.ts'

/** The items of each loop, keyed by the ids of the loop's template steps. */
export type Lists = ReadonlyMap<StepId, readonly Json[]>

const MAX_TITLE_CHARS = 200
const keyCache = new WeakMap<readonly Json[], readonly string[]>()

/** Returns a step id suffix for each loop item. The suffix depends on the item's content, so it survives edits to the list. */
export function listItemKeys(items: readonly Json[]): readonly string[] {
  return keyCache.getOrInsertComputed(items, () => {
    const counts = new Map<string, number>()
    return items.map(item => {
      const json = canonicalJson(item)
      const count = (counts.get(json) ?? 0) + 1
      counts.set(json, count)
      const words =
        labelItem(item)
          .slice(-24)
          .toLowerCase()
          .match(/[a-z0-9]+/g) ?? []
      return [...words, sha256Hex(`${count} ${json}`).slice(0, 12)].join('-')
    })
  })
}

export const listItemIds = (templates: readonly StepId[], items: readonly Json[]): readonly StepId[] =>
  listItemKeys(items).flatMap(key => templates.map(id => id + ITEM_ID_SEPARATOR + key))

/** Returns a key for a loop's list of items that stays the same after `runbook resume --edited`. */
export const getListKey = ({ loop }: Step): string => digest([loop?.id ?? '', loop?.list ?? null])

/** Lists the steps in the body of this step's loop, on the same host. */
export const listBody = ({ steps }: Plan, { loop, host }: Step): readonly Step[] =>
  steps.filter(step => isTemplate(step) && step.loop?.id === loop?.id && step.host === host)

/** Undoes the expansion of loops, which gives the plan that was approved. */
export function withoutListedItems(plan: Plan): Plan {
  if (!plan.steps.some(({ template }) => template)) return plan
  const steps = plan.steps.filter(({ isItem }) => !isItem).map(step => step.template ?? step)
  return withDigestOf(plan, { ...plan, steps })
}

/**
 * Expands each loop whose items are known into separate steps for each item. The loop's original steps remain as no-ops after the
 * last item, so that later steps can still depend on them. The plan's digest does not change.
 */
export function withListedItems(given: Plan, lists: Lists | undefined): Plan {
  const plan = withoutListedItems(given)
  if (!lists?.size) return plan
  const earlier = new Map<StepId, Step>()
  const lastIds = new Map<StepId, readonly StepId[]>()
  const steps = plan.steps.flatMap(step => {
    const items = isTemplate(step) ? lists.get(step.id) : undefined
    earlier.set(step.id, step)
    if (items === undefined) return step
    const known = lastIds.get(step.id)
    if (known) return buildEndOfLoop(step, known)
    const body = listBody(plan, step)
    // Keep only the dependencies on steps before the loop, because hosts do not wait for each other inside a loop.
    const isBeforeLoop = (id: StepId): boolean =>
      earlier.has(id) && earlier.get(id)?.loop?.id !== step.loop?.id
    const needs = [...new Set([...step.needs, ...body.flatMap(one => one.needs).filter(isBeforeLoop)])]
    const copies = copyCache.getOrInsert(items, new WeakMap())
    const itemSteps = copies.getOrInsertComputed(step, () => copyForEachItem(body, items, needs))
    const last = itemSteps.slice(-1).map(({ id }) => id)
    for (const { id } of body) lastIds.set(id, last)
    return [...itemSteps, buildEndOfLoop(step, last)]
  })
  return withDigestOf(plan, { ...plan, steps })
}

/**
 * Caches each loop's expanded steps. The plan is expanded again for each host, and existing step objects must keep their
 * identity.
 */
const copyCache = new WeakMap<readonly Json[], WeakMap<Step, readonly Step[]>>()

function buildEndOfLoop(template: Step, lastItemStep: readonly StepId[]): Step {
  const { id, kind, title, section, host, needs, loop, mayFail } = template
  const within = template.within?.filter(group => !group.startsWith(ITEM_NAME_PREFIX)) ?? []
  return {
    ...{ id, kind, title, section, host, template, needs: [...needs, ...lastItemStep] },
    ...{ requires: [], during: [], goal: [], run: [], withinSeconds: 0, risk: 'none', inDoubt: 'repeat' },
    takes: { p50Seconds: 0, p90Seconds: 0 },
    ...(loop && { loop }),
    ...(mayFail && { mayFail }),
    ...(within.length > 0 && { within }),
  }
}

const MAX_NAMED_ITEMS = 3

/** Fills in `${{ item }}` and `${{ item.KEY }}` in a display text, such as a step's title. */
export function fillInItems(text: string, items: readonly Json[]): string {
  return text.replaceAll(/\$\{\{ item\.?([\w.]*) \}\}/g, (written, path: string) => {
    const labels = items.map(item => labelItem(pickByPath(item, path) ?? written).slice(0, MAX_TITLE_CHARS))
    return labels.length === 0 ? '(no items)' : joinFirstNames(labels, MAX_NAMED_ITEMS)
  })
}

function copyForEachItem(body: readonly Step[], items: readonly Json[], firstNeeds: readonly StepId[]) {
  const texts = body.map(({ loop: _shared, ...step }) => JSON.stringify(step))
  const keys = listItemKeys(items)
  let needs = firstNeeds
  return items.flatMap((item, position) => {
    const key = keys[position] ?? ''
    const fill = (text: string): string => fillInItems(text, [item])
    return body.map(({ id, loop }, i): Step => {
      // Insert the item last, so that the other replacement cannot alter the item's content.
      const text = (texts[i] ?? '')
        .replaceAll(ITEM_NAME_PREFIX, `${key}:`)
        .replaceAll('"loopItemJson":null', () => `"loopItemJson":${JSON.stringify(serializeAsData(item))}`)
      const copy = JSON.parse(text) as Step
      const step: Step = {
        ...copy,
        id: id + ITEM_ID_SEPARATOR + key,
        title: fill(copy.title),
        ...(copy.notes && { notes: copy.notes.map(fill) }),
        run: copy.run.map(op => ('ask' in op ? { ...op, ask: fill(op.ask) } : op)),
        ...(loop && { loop }),
        needs,
        isItem: true,
      }
      needs = [step.id]
      return step
    })
  })
}
