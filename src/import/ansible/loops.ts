import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import { isDeferred } from '../../steps/language/data.ts'
import {
  type CelValue,
  createCall,
  createCelTernary,
  createLiteral,
  fromPlaybookValue,
  getDefinedCondition,
  replaceLoopItem,
  requireOperand,
  stringifyValue,
  usesLoopItem,
} from './celValue.ts'
import { translateCondition } from './cel.ts'
import { buildCelMapOrFilter } from './listFilters.ts'
import type { InheritedContext } from './keywords.ts'
import { convertLoopList } from './loopLists.ts'
import type { VariableMap } from './samples.ts'
import { listLoopItems, type Scope } from './scope.ts'
import { omitUndefined } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { asMap, type VariableValue } from './variables.ts'
import { isLinesOfFact } from './facts.ts'

export interface Loop {
  readonly forEach: Json
  readonly scope: Scope
  /** CEL expression that is appended to the step name to tell loop iterations apart, such as 'item.port'. */
  readonly label?: string
  readonly isReadDuringRun?: true
  /**
   * In a nested loop, rewrites `item` to `item.outer`, so that an expression from the enclosing loop still works in this loop.
   */
  readonly renameItemToOuterItem: (cel: string) => string
}

export function findLoopKey(task: VariableMap): string | undefined {
  const [key, secondKey] = Object.keys(task).filter(name => name === 'loop' || name.startsWith('with_'))
  if (secondKey !== undefined)
    throw new UnsupportedError(`the task has two loops, '${key ?? ''}' and '${secondKey}'`)
  return key
}

/** Converts an Ansible task's loop, if it has one. The list is evaluated only where the `guard` condition holds. */
export function convertLoop(task: VariableMap, scope: Scope, guard: () => string): Loop | undefined {
  const key = findLoopKey(task)
  if (key === undefined) return undefined
  const loopControl = asMap(task['loop_control'])
  const { loop_var: variable = 'item', index_var: indexVariable, label, pause, ...more } = loopControl
  const [unsupported] = Object.keys(more)
  if (unsupported !== undefined) throw new UnsupportedError(`'loop_control: ${unsupported}'`)
  if (pause !== undefined) scope.warn("the loop's 'pause' between items is ignored")
  const given = convertLoopList(key, task[key] ?? null, scope)
  const isNested = scope.fields.loopVars.size > 0
  const isIndexed = isNested || indexVariable !== undefined
  const { facts } = scope.fields.store
  const isCommand = Object.keys(task).some(name => /(?:^|\.)(?:command|shell)$/.test(name))
  if (isCommand && !isIndexed && isLinesOfFact(given) && facts.usesSavedResult(given)) {
    scope.warn(
      "each line stays one argument, even with spaces; more than 100 lines fail the run unless you raise 'maxItems'",
    )
    const loopVars = new Map([[stringifyValue(variable), { cel: 'item', kind: 'text' } as const]])
    const itemScope = scope.bindToEachItem('item', fromPlaybookValue(given).cel).with({ loopVars })
    return { forEach: given, scope: itemScope, renameItemToOuterItem: outer => outer, isReadDuringRun: true }
  }
  facts.rejectEarlyUse(JSON.stringify(given))
  const list = isIndexed ? buildIndexedLoopItems(given, key === 'with_dict', isNested) : given
  const { cel } = fromPlaybookValue(list)
  const samples = scope.onAllHosts().evaluatePerHost(cel)
  const isSafe = samples.every(({ value }) => typeof value === 'object' && value !== null)
  const condition = isSafe ? 'true' : guard()
  const forEach =
    condition === 'true'
      ? list
      : `\${{ ${createCelTernary(condition, fromPlaybookValue(list), createLiteral([])).cel} }}`
  const renameItemToOuterItem = (outer: string): string =>
    isNested ? replaceLoopItem(outer, 'item.outer') : outer
  const loopVars = new Map<string, VariableValue>()
  for (const [name, value] of listVariablesOfEnclosingLoops(scope))
    loopVars.set(name, rewriteEachCelExpression(value, renameItemToOuterItem))
  loopVars.set(stringifyValue(variable), { cel: isIndexed ? 'item.entry' : 'item' })
  if (indexVariable !== undefined)
    loopVars.set(stringifyValue(indexVariable), { cel: 'item.index', kind: 'number' })
  const chosen = chooseLabel(scope.listValues(fromPlaybookValue(given).cel).map(listLoopItems))
  const itemLabel = isIndexed ? replaceLoopItem(chosen ?? 'label(item)', 'item.entry') : chosen
  return {
    forEach,
    scope: scope.bindToEachItem('item', cel).with({ loopVars }),
    renameItemToOuterItem,
    ...(itemLabel !== undefined && { label: itemLabel }),
  }
}

/**
 * Wraps each loop item in a map that also holds its index and the outer loop's item.
 * This is needed because runbook has just one loop variable, `item`.
 */
function buildIndexedLoopItems(list: Json, isMap: boolean, isNested: boolean): string {
  const items = createCall(isMap ? 'entries' : 'items', [fromPlaybookValue(list)]).cel
  const outerItemField = isNested ? ', "outer": item' : ''
  const indexedItem = `{"entry": all[at], "index": dyn(at)${outerItemField}}`
  const celLet = (name: string, value: string, body: string): string => `[${value}].map(${name}, ${body})[0]`
  return `\${{ ${celLet('all', items, `range(0, size(all)).map(at, ${indexedItem})`)} }}`
}

function listVariablesOfEnclosingLoops(scope: Scope): readonly (readonly [string, VariableValue])[] {
  const { store, loopVars } = scope.fields
  const dependsOnLoopItem = (value: VariableValue): boolean =>
    'cel' in value && [value.cel, getDefinedCondition(value)].some(usesLoopItem)
  const setFactsFromLoopItem = [...store.setByTasks].filter(([, value]) => dependsOnLoopItem(value))
  return [...setFactsFromLoopItem, ...loopVars]
}

function rewriteEachCelExpression(value: VariableValue, rewrite: (cel: string) => string): VariableValue {
  if ('whyUnusable' in value) return value
  const { cel, definedIf, optional, condition } = value
  const celExpressions = omitUndefined({ cel, definedIf, optional, condition })
  return { ...value, ...mapValues(celExpressions, rewrite) }
}

export function inheritIntoLoop(outer: InheritedContext, loop: Loop, outerWhen: string): InheritedContext {
  const isNested = outer.scope.fields.loopVars.size > 0
  if (!isNested) return { ...outer, scope: loop.scope }
  const userOrEnvUsesOuterItem = /\bitem\b/.test(JSON.stringify([outer.user, outer.env]))
  if (userOrEnvUsesOuterItem)
    throw new UnsupportedError(
      "a nested loop is not supported if 'become_user' or 'environment' uses the outer loop's item",
    )
  const allOuterConditions = (): string => loop.renameItemToOuterItem(outerWhen)
  return { ...outer, scope: loop.scope, when: [allOuterConditions] }
}

/** Translates a task's loop to two CEL lists: the items that pass its `when` condition, and the result for each of these items. */
export function translateLoopToCel(
  task: VariableMap,
  scope: Scope,
  translateBody: (itemScope: Scope) => CelValue,
): { readonly items: string; readonly values: string } {
  const key = findLoopKey(task) ?? 'loop'
  const list = fromPlaybookValue(convertLoopList(key, task[key] ?? null, scope))
  const variable = stringifyValue(asMap(task['loop_control'])['loop_var'] ?? 'item')
  const allItems = key === 'with_dict' ? createCall('entries', [list]) : list
  const buildCelMacro = (macro: 'filter' | 'map', input: CelValue, toCel: (itemScope: Scope) => string) =>
    buildCelMapOrFilter(input, macro, scope, (item, inner) => toCel(inner.withLocal(variable, item)))
  const items = buildCelMacro('filter', allItems, itemScope => translateCondition(task['when'], itemScope))
  const values = buildCelMacro('map', items, itemScope => requireOperand(translateBody(itemScope)).cel)
  return { items: items.cel, values: values.cel }
}

/** Picks an expression that tells loop items apart in step names. Returns undefined if runbook's default label already does. */
function chooseLabel(lists: readonly (readonly Json[])[]): string | undefined {
  const isDistinct = (pick: (item: Json) => Json | undefined): boolean =>
    lists.every(items => {
      const labels = items.map(pick).map(label => (typeof label === 'object' ? '' : stringifyValue(label)))
      const slugs = labels.map(label =>
        label
          .toLowerCase()
          .replaceAll(/[^a-z0-9]+/g, ' ')
          .trim(),
      )
      return (
        labels.every(label => /^.{1,80}$/.test(label)) &&
        !slugs.includes('') &&
        new Set(slugs).size === items.length
      )
    })
  const [first] = lists.flat()
  if (first === undefined) return 'label(item)'
  if (isDistinct(item => (isObject(item) ? (item['name'] ?? item['key'] ?? item['path']) : item)))
    return undefined
  const keys = isDeferred(first) ? [] : Object.keys(asMap(first))
  const key = keys.find(
    name => /^[a-z_]\w*$/i.test(name) && name !== 'in' && isDistinct(item => asMap(item)[name]),
  )
  return key === undefined ? 'label(item)' : `item.${key}`
}

/**
 * Appends the loop item's label to a step name, so that each iteration has its own name.
 * runbook would add a default label by itself, except to a name that contains the word `item`.
 */
export function appendLoopLabel(stepName: string, loop: Loop): string {
  const label = loop.label ?? (/\bitem\b/.test(stepName) ? 'label(item)' : undefined)
  return label === undefined ? stepName : `${stepName} \${{ ${label} }}`
}
