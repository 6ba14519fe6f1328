/** Turns the templates of a loop into one step for each item, once a run has read the list. Pure, so a resume gets the same steps. */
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

/** The items that a run has read, by the id of each template. */
export type Lists = ReadonlyMap<StepId, readonly Json[]>

const MAX_TITLE_CHARS = 200
const keyCache = new WeakMap<readonly Json[], readonly string[]>()

/** Returns the part of its steps' ids that names each item. It depends on the item's content, so it outlasts an edit of the list. */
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

/** Identifies a list across the plans of `resume --edited`. */
export const getListKey = ({ loop }: Step): string => digest([loop?.id ?? '', loop?.list ?? null])

/** Lists the templates that are in the same loop as this one, on its host. */
export const listBody = ({ steps }: Plan, { loop, host }: Step): readonly Step[] =>
  steps.filter(step => isTemplate(step) && step.loop?.id === loop?.id && step.host === host)

/** Returns the plan as it was approved. */
export function withoutListedItems(plan: Plan): Plan {
  if (!plan.steps.some(({ template }) => template)) return plan
  const steps = plan.steps.filter(({ isItem }) => !isItem).map(step => step.template ?? step)
  return withDigestOf(plan, { ...plan, steps })
}

/**
 * Puts the items' steps before the templates of each loop that has its list. Those become empty steps that end with the loop,
 * so later steps keep their needs. The result has the digest of the approved plan.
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
    // Inside the loop, hosts do not wait for each other.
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

/** Each host's list extends the plan again, and the steps of the other hosts must stay the same objects. */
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

/** Replaces `${{ item }}` and `${{ item.KEY }}` in a text for people by the values of these items. */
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
      // The item goes in last, so that nothing in it is replaced.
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
