import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { isDeferred } from '../../steps/language/data.ts'
import {
  asOperand,
  type CelValue,
  createCall,
  createCelTernary,
  createLiteral,
  fromPlaybookValue,
  requireOperand,
  stringifyValue,
} from './celValue.ts'
import { translateCondition } from './cel.ts'
import { buildCelMapOrFilter } from './filters.ts'
import type { VariableMap } from './samples.ts'
import { listLoopItems, type Scope } from './scope.ts'
import { convertValue } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList, asMap } from './variables.ts'

export interface Loop {
  readonly forEach: Json
  readonly scope: Scope
  /** CEL expression that is appended to the step name to tell loop iterations apart, such as 'item.port'. */
  readonly label?: string
}

export function findLoopKey(task: VariableMap): string | undefined {
  const [key, secondKey] = Object.keys(task).filter(name => name === 'loop' || name.startsWith('with_'))
  if (secondKey !== undefined) throw new UnsupportedError(`two loops, '${key ?? ''}' and '${secondKey}'`)
  return key
}

/** Converts an Ansible task's loop, if it has one. The list is evaluated only where the `guard` condition holds. */
export function convertLoop(task: VariableMap, scope: Scope, guard: () => string): Loop | undefined {
  const key = findLoopKey(task)
  if (key === undefined) return undefined
  const { loop_var: variable = 'item', label, pause, ...more } = asMap(task['loop_control'])
  const [unsupported] = Object.keys(more)
  if (unsupported !== undefined) throw new UnsupportedError(`'loop_control: ${unsupported}'`)
  if (pause !== undefined) scope.warn('there is no pause between the items')
  const list = convertList(key, task[key] ?? null, scope)
  const { cel } = fromPlaybookValue(list)
  const samples = scope.onAllHosts().sample(cel)
  const isSafe = samples.every(({ value }) => typeof value === 'object' && value !== null)
  const condition = isSafe ? 'true' : guard()
  const forEach =
    condition === 'true'
      ? list
      : `\${{ ${createCelTernary(condition, fromPlaybookValue(list), createLiteral([])).cel} }}`
  // runbook has only one loop variable, `item`, so an inner loop hides the variable of an outer loop.
  const hidden = [...scope.fields.loopVars.keys()].map(
    name => [name, 'belongs to an outer loop, which an inner loop cannot see'] as const,
  )
  const loopVars = new Map<string, CelValue | string>([
    ...hidden,
    [stringifyValue(variable), { cel: 'item' }],
  ])
  const itemLabel = chooseLabel(scope.listValues(cel).map(listLoopItems))
  return {
    forEach,
    scope: scope.bind('item', cel, true).with({ loopVars }),
    ...(itemLabel !== undefined && { label: itemLabel }),
  }
}

/**
 * Translates an Ansible loop to two CEL lists. One holds the items for which the task's `when` is true.
 * The other holds the result of `body` for each of these items.
 */
export function mapLoopItems(
  task: VariableMap,
  scope: Scope,
  body: (scope: Scope) => CelValue,
): { readonly items: string; readonly values: string } {
  const key = findLoopKey(task) ?? 'loop'
  const list = fromPlaybookValue(convertList(key, task[key] ?? null, scope))
  const variable = stringifyValue(asMap(task['loop_control'])['loop_var'] ?? 'item')
  const bindItem = (item: CelValue, inner: Scope): Scope => inner.withLocal(variable, item)
  const all = key === 'with_dict' ? createCall('entries', [list]) : list
  const items = buildCelMapOrFilter(all, 'filter', scope, (item, inner) =>
    translateCondition(task['when'], bindItem(item, inner)),
  )
  const values = buildCelMapOrFilter(
    items,
    'map',
    scope,
    (item, inner) => requireOperand(body(bindItem(item, inner))).cel,
  )
  return { items: items.cel, values: values.cel }
}

function convertList(key: string, source: Json, scope: Scope): Json {
  const converted = convertValue(source, scope, ['item'])
  const value = fromPlaybookValue(converted)
  const lists = asList(converted).map(fromPlaybookValue)
  const wrap = (cel: string): string => `\${{ ${cel} }}`
  const kind = scope.kindOf(value)
  switch (key) {
    case 'loop':
    case 'with_list':
      if (kind !== undefined && kind !== 'list')
        throw new UnsupportedError(`'${key}' over a value that is not a list`)
      return converted
    case 'with_dict':
      if (kind !== undefined && kind !== 'map')
        throw new UnsupportedError("'with_dict' over a value that is not a map")
      return converted
    case 'with_items':
    case 'with_flattened': {
      if (typeof source === 'string' && !source.includes('{{'))
        throw new UnsupportedError(
          `'${key}: ${source}' is one item to Ansible, not a variable: write "{{ ${source} }}"`,
        )
      const levels = key === 'with_items' ? 1 : 99
      if (kind !== 'list') return wrap(`flatten(flatten([${value.cel}], 1), ${levels})`)
      const isFlat = scope.listValues(value.cel).every(items => !asList(items).some(Array.isArray))
      return isFlat ? converted : wrap(`flatten(${value.cel}, ${levels})`)
    }
    case 'with_nested':
    case 'with_cartesian': {
      if (!Array.isArray(source)) break
      const tuple = `flatten([${lists.map((_, i) => `x${i}`).join(', ')}], 1)`
      const nested = lists.reduceRight((body, list, i) => `${asOperand(list)}.map(x${i}, ${body})`, tuple)
      return wrap(`flatten(${nested}, ${lists.length - 1})`)
    }
    case 'with_subelements': {
      const [parents, member, options = createLiteral({})] = lists
      if (parents === undefined || typeof member?.constant !== 'string' || !/^\w+$/.test(member.constant))
        break
      if (typeof asList(source)[0] === 'string' && parents.constant !== undefined) break
      const skips = /^(true|yes)$/i.test(stringifyValue(asMap(options.constant)['skip_missing']))
      const children = skips ? `parent.?${member.constant}.orValue([])` : `parent.${member.constant}`
      return wrap(`flatten(${asOperand(parents)}.map(parent, ${children}.map(child, [parent, child])), 1)`)
    }
  }
  throw new UnsupportedError(`'${key}'`)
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
 * Appends a label for the loop item to a step name, so that each iteration has its own name.
 * runbook normally adds a default label itself, but not to a name that contains the word `item`. Such a name gets it here.
 */
export function appendLoopLabel(stepName: string, loop: Loop): string {
  const label = loop.label ?? (/\bitem\b/.test(stepName) ? 'label(item)' : undefined)
  return label === undefined ? stepName : `${stepName} \${{ ${label} }}`
}
