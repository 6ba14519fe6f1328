/**
 * Supports `forEach` loops whose items are unknown until run time, for example because they come from an earlier step's output.
 * The loop's steps are planned just once, with a placeholder for `item`.
 */
import { getProperty } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { visitNestedObjects } from '../../plan/collections.ts'
import type { Fact } from '../../plan/fact.ts'
import { ITEM_PLACEHOLDER, isItemQuery, referToItem } from '../../plan/itemValues.ts'
import { showValue } from '../../plan/show.ts'
import type { Json } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import { groupsInSameFile, listGroupEntries, listStepEntries, type StepEntry } from '../entries.ts'
import { LateValueError, StepError } from '../errors.ts'
import { DeferredValue, fromCel, isDeferred, isKnownOnlyAtRunTime, LATER_FACT } from './data.ts'
import { withLargeIntegersAsText } from './largeIntegers.ts'
import { isSingleExpression, type ValueReader } from './reader.ts'
import {
  buildSkipCheck,
  collectRuntimeFactQueries,
  conditionFact,
  evaluateCondition,
  evaluateDeferred,
  readExpressions,
} from './runtimeCondition.ts'
import type { DeferredCondition, Scope } from './scope.ts'

const DEFAULT_MAX_ITEMS = 100

export const itemsFact: Fact = {
  name: 'step.items',
  subject: (_, host) => `the items of a 'forEach' on ${host}`,
  about:
    "The items of a `forEach` over a runtime value, args {all: [{when, seen}]}: the list's expression, then any condition that selects items. {problem} if they cannot be evaluated.",
  scope: 'cluster',
  probe(args) {
    const markAsList = (_: string, value: { fact?: unknown; args?: object } | null) =>
      value?.fact === LATER_FACT ? { ...value, args: { ...value.args, isList: true } } : value
    return conditionFact.probe(JSON.parse(JSON.stringify(args, markAsList)) as Json)
  },
  parse({ code, stdout }, args) {
    const [expression, filter] = code === 0 ? readExpressions(stdout, args) : []
    if (expression === undefined) return undefined
    try {
      return evaluateItems(expression, filter)
    } catch (error) {
      // Report this as an error in the playbook, because the query to the host has succeeded.
      return { problem: error instanceof Error ? error.message : String(error) }
    }
  },
}

function evaluateItems(expression: DeferredCondition, filter: DeferredCondition | undefined): Json {
  const list = fromCel(withLargeIntegersAsText(evaluateDeferred(expression)), expression.when, []) as Json
  if (typeof list !== 'object' || list === null)
    throw new Error('the value to loop over is neither a list nor a map')
  visitNestedObjects(list, object => {
    if (object instanceof DeferredValue)
      throw new Error('the items contain a secret, which must not be stored in the journal')
  })
  const items = isObject(list) ? Object.entries(list).map(([key, value]) => ({ key, value })) : list
  return (items as readonly Json[]).filter(
    item => !filter || evaluateCondition({ ...filter, seen: { ...filter.seen, item } }),
  )
}

/** Returns the expression of a `forEach` whose list is known only during the run. */
export function findRuntimeList(forEach: Json, read: ValueReader): DeferredCondition | undefined {
  if (typeof forEach !== 'string' || !isSingleExpression(forEach, ['forEach'])) return undefined
  const source = forEach.slice('${{'.length, -'}}'.length).trim()
  try {
    const list = read.plain(forEach, ['forEach'])
    if (!isDeferred(list) || !isKnownOnlyAtRunTime(list.value)) return undefined
    if (getProperty(getProperty(getProperty(list.value as Json, 'fact'), 'args'), 'format') === 'text') {
      const help = `write \${{ lines(${source}) }}, or give the fact 'format: json'`
      throw new StepError(
        'RB0905',
        ['forEach'],
        `'forEach' needs a list or a map, but '${source}' is a text`,
        help,
      )
    }
  } catch (error) {
    if (!(error instanceof LateValueError)) throw error
  }
  return read.deferConditionToRunTime(source, ['forEach'])
}

/**
 * Sets up a `forEach` loop whose items are unknown until run time. Returns the variables for the loop's body, and the placeholder
 * label that the step names show in place of a real item.
 */
export function enterRuntimeLoop(
  entry: StepEntry,
  id: string,
  list: DeferredCondition,
  outer: Scope,
  createReader: (scope: Scope) => ValueReader,
): { readonly scope: Scope; readonly label: string } {
  const { name, when = '', maxItems = DEFAULT_MAX_ITEMS } = entry.spec
  requireLoopableSteps(entry, outer)
  const host = outer.host.name
  const scope = { ...outer, item: new DeferredValue('item', referToItem(host)) }
  const [read, readInside] = [createReader(outer), createReader(scope)]
  const selectsItems = /\bitem\b/.test(when)
  const guards = [...groupsInSameFile(entry.groups), ...(selectsItems ? [] : [entry.spec])].flatMap(
    spec => (spec.when === undefined ? undefined : read.deferConditionToRunTime(spec.when, ['when'])) ?? [],
  )
  guards.push(...(outer.later ?? []))
  const filter = selectsItems ? toFilter(readInside.deferConditionToRunTime(when, ['when'])) : undefined
  const loop = {
    id,
    over: filter ? `${list.when} where ${filter.when}` : list.when,
    list: { fact: itemsFact.name, host, args: { all: filter ? [list, filter] : [list] } },
    ...(guards.length > 0 && { skipIf: buildSkipCheck(host, guards) }),
    maxItems,
  }
  const title = showValue(readInside.value(name, ['name']))
  const label = !/\bitem\b/.test(name)
    ? ITEM_PLACEHOLDER
    : title.includes('${{ item')
      ? title
      : `${title} ${ITEM_PLACEHOLDER}`
  return { scope: { ...scope, loop, ...(filter && { loopFilter: filter.when }) }, label }
}

/**
 * Converts a loop's `when` condition to a filter on the whole list, which saves a round trip to the host per item.
 * Returns undefined if the condition needs a secret, or any run-time value besides `item`.
 */
function toFilter(condition: DeferredCondition | undefined): DeferredCondition | undefined {
  if (!condition || !collectRuntimeFactQueries(condition.seen).every(isItemQuery)) return undefined
  const { item: _, ...seen } = condition.seen
  return JSON.stringify(seen).includes('"secret":') ? undefined : { when: condition.when, seen }
}

function requireLoopableSteps({ spec, groups }: StepEntry, outer: Scope): void {
  const refuse = (problem: string, help: string): never => {
    throw new StepError('RB0921', ['forEach'], `a loop over a runtime value ${problem}`, help)
  }
  if (outer.loop)
    refuse('cannot be nested in another such loop', 'let a command print one list of all combinations')
  if ([...groups, spec].some(({ cleanup }) => cleanup))
    refuse("cannot be under 'rescue' or 'always'", "pass the list to one command, in its 'stdin'")
  if (groups.some(({ retries }) => retries !== undefined))
    refuse(
      "cannot be in a group with 'retries'",
      "write 'retries' beside 'forEach', where it applies to each item",
    )
  const isQuestion = ({ actions }: StepSpec) =>
    actions.some(({ kind }) => kind === 'pause' || kind === 'manual')
  for (const { spec: step } of [...listGroupEntries([spec]), ...listStepEntries([spec])]) {
    if (step.hosts.length !== spec.hosts.length || (step !== spec && step.atOnce !== undefined))
      refuse(
        `runs separately on each host, so step '${step.name}' cannot select its own hosts`,
        "write 'hosts', 'once' or 'atOnce' beside 'forEach'",
      )
    if (isQuestion(step) && step.hosts.length > 1)
      refuse(
        `runs separately on each host, but step '${step.name}' asks once for all hosts`,
        "use 'confirm', or give the loop one host",
      )
    if (step.onChange !== undefined)
      refuse(
        `cannot have 'onChange' on '${step.name}', which would run for the first item only`,
        'put that step after the loop',
      )
  }
}
