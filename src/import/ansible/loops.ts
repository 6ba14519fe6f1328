import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { translateExpression } from './cel.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import { inferKind, type NameResolver, requireDefined } from './celValue.ts'
import { asMap } from './variables.ts'
import { splitJinjaString, convertValue } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

export interface Loop {
  readonly forEach: Json
  /** Variable resolver for the loop body, which also knows the loop variable. */
  readonly names: NameResolver
  /** An item field with unique values, used in step names if the items have no `name`, `key` or `path`. */
  readonly labelKey?: string
}

const SUPPORTED_LOOP_KEYS = ['loop', 'with_items', 'with_list', 'with_dict']

/** Converts a task's `loop` or `with_*` keyword. Returns undefined if the task has none. */
export function convertLoop(task: { readonly [key: string]: Json }, names: NameResolver): Loop | undefined {
  const keys = Object.keys(task).filter(key => key === 'loop' || key.startsWith('with_'))
  const [key, another] = keys
  if (key === undefined) return undefined
  if (another !== undefined || !SUPPORTED_LOOP_KEYS.includes(key))
    throw new UnsupportedError(`'${another ?? key}'`)
  const { loop_var = 'item', label: _, ...more } = asMap(task['loop_control'])
  const [unsupported] = Object.keys(more)
  if (unsupported !== undefined) throw new UnsupportedError(`'loop_control: ${unsupported}'`)
  const { forEach, items } = resolveLoopItems(task[key] ?? null, key, names)
  const labelKey = findDistinguishingKey(items)
  return {
    forEach,
    names: name => (name === loop_var ? { cel: 'item', ...(items && { values: items }) } : names(name)),
    ...(labelKey !== undefined && { labelKey }),
  }
}

/** Returns the `forEach` value and, if they are known at import time, the items. */
function resolveLoopItems(
  source: Json,
  key: string,
  names: NameResolver,
): { readonly forEach: Json; readonly items?: readonly Json[] } {
  if (typeof source !== 'string') {
    if (key === 'with_dict' || isObject(source)) {
      if (!isObject(source) || key === 'loop')
        throw new UnsupportedError(`'${key}' over a value that is not a list`)
      return { forEach: convertValue(source, names), items: toKeyValueItems(source) }
    }
    const list = Array.isArray(source) ? (source as readonly Json[]) : [source]
    // `with_items` flattens nested lists by one level.
    const items = key === 'with_items' ? list.flat() : list
    const isOpen =
      key === 'with_items' && items.some(item => typeof item === 'string' && /^\s*\{\{/.test(item))
    if (isOpen) throw new UnsupportedError("'with_items' of lists that are values")
    return { forEach: convertValue(items, names), items: items }
  }
  const [only, ...more] = splitJinjaString(source)
  if (typeof only !== 'object' || more.length > 0) throw new UnsupportedError(`'${key}' over a text`)
  const { inner, isMap } = stripDict2Items(parseJinjaExpression(only.expression))
  const collection = requireDefined(translateExpression(inner, names))
  const kind = inferKind(collection)
  const forEach = `\${{ ${collection.cel} }}`
  if (kind === 'open') return { forEach }
  if (kind !== (isMap || key === 'with_dict' ? 'map' : 'list'))
    throw new UnsupportedError(`'${key}' over a value that is not a list`)
  const items = (collection.values ?? []).flatMap((value): readonly Json[] =>
    Array.isArray(value) ? (value as readonly Json[]) : toKeyValueItems(value),
  )
  if (key === 'with_items' && items.some(Array.isArray))
    throw new UnsupportedError("'with_items' of lists in a list")
  return { forEach, items }
}

/** Removes the `dict2items` filter, because runbook loops over maps directly. */
function stripDict2Items(expression: Expression): { readonly inner: Expression; readonly isMap: boolean } {
  const isMap =
    expression.is === 'filter' && expression.name === 'dict2items' && expression.given.length === 0
  return isMap ? { inner: expression.of, isMap } : { inner: expression, isMap }
}

function toKeyValueItems(map: Json): readonly Json[] {
  return Object.entries(asMap(map)).map(([key, value]) => ({ key, value }))
}

function findDistinguishingKey(items: readonly Json[] = []): string | undefined {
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
