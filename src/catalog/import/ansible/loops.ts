import { isObject } from '../../../plan/check.ts'
import type { Json } from '../../../plan/step.ts'
import { translate } from './cel.ts'
import { type Expression, expressionOf } from './expression.ts'
import { kindOf, type Names, there } from './meaning.ts'
import { mapOf } from './names.ts'
import { partsOf, valueOf } from './texts.ts'
import { Untold } from './untold.ts'

export interface Loop {
  readonly forEach: Json
  /** Variable resolver for the loop body, which also knows the loop variable. */
  readonly names: Names
  /** An item field with unique values, used in step names if the items have no `name`, `key` or `path`. */
  readonly labelKey?: string
}

const LOOPS = ['loop', 'with_items', 'with_list', 'with_dict']

/** Converts a task's `loop` or `with_*` keyword. Returns undefined if the task has none. */
export function loopOf(task: { readonly [key: string]: Json }, names: Names): Loop | undefined {
  const keys = Object.keys(task).filter(key => key === 'loop' || key.startsWith('with_'))
  const [key, another] = keys
  if (key === undefined) return undefined
  if (another !== undefined || !LOOPS.includes(key)) throw new Untold(`'${another ?? key}'`)
  const { loop_var = 'item', label: _, ...more } = mapOf(task['loop_control'])
  const [unsupported] = Object.keys(more)
  if (unsupported !== undefined) throw new Untold(`'loop_control: ${unsupported}'`)
  const { forEach, items } = itemsOf(task[key] ?? null, key, names)
  const labelKey = toldBy(items)
  return {
    forEach,
    names: name => (name === loop_var ? { cel: 'item', ...(items && { values: items }) } : names(name)),
    ...(labelKey !== undefined && { labelKey }),
  }
}

/** Returns the `forEach` value and, if they are known at import time, the items. */
function itemsOf(
  source: Json,
  key: string,
  names: Names,
): { readonly forEach: Json; readonly items?: readonly Json[] } {
  if (typeof source !== 'string') {
    if (key === 'with_dict' || isObject(source)) {
      if (!isObject(source) || key === 'loop') throw new Untold(`'${key}' over a value that is not a list`)
      return { forEach: valueOf(source, names), items: entriesOf(source) }
    }
    const list = Array.isArray(source) ? (source as readonly Json[]) : [source]
    // `with_items` flattens nested lists by one level.
    const items = key === 'with_items' ? list.flat() : list
    const isOpen =
      key === 'with_items' && items.some(item => typeof item === 'string' && /^\s*\{\{/.test(item))
    if (isOpen) throw new Untold("'with_items' of lists that are values")
    return { forEach: valueOf(items, names), items: items }
  }
  const [only, ...more] = partsOf(source)
  if (typeof only !== 'object' || more.length > 0) throw new Untold(`'${key}' over a text`)
  const { inner, isMap } = unwrapped(expressionOf(only.expression))
  const collection = there(translate(inner, names))
  const kind = kindOf(collection)
  const forEach = `\${{ ${collection.cel} }}`
  if (kind === 'open') return { forEach }
  if (kind !== (isMap || key === 'with_dict' ? 'map' : 'list'))
    throw new Untold(`'${key}' over a value that is not a list`)
  const items = (collection.values ?? []).flatMap((value): readonly Json[] =>
    Array.isArray(value) ? (value as readonly Json[]) : entriesOf(value),
  )
  if (key === 'with_items' && items.some(Array.isArray)) throw new Untold("'with_items' of lists in a list")
  return { forEach, items }
}

/** Removes the `dict2items` filter, because runbook loops over maps directly. */
function unwrapped(expression: Expression): { readonly inner: Expression; readonly isMap: boolean } {
  const isMap =
    expression.is === 'filter' && expression.name === 'dict2items' && expression.given.length === 0
  return isMap ? { inner: expression.of, isMap } : { inner: expression, isMap }
}

function entriesOf(map: Json): readonly Json[] {
  return Object.entries(mapOf(map)).map(([key, value]) => ({ key, value }))
}

function toldBy(items: readonly Json[] = []): string | undefined {
  const maps = items.filter(item => isObject(item))
  const [first] = maps
  if (
    first === undefined ||
    maps.every(item => ['name', 'key', 'path'].some(key => Object.hasOwn(item, key)))
  )
    return undefined
  return Object.keys(first).find(key => {
    const values = maps.map(item => item[key])
    const areScalars = values.every(value => typeof value === 'string' || typeof value === 'number')
    return areScalars && new Set(values).size === maps.length
  })
}
