import { toCondition, translateExpression } from './cel.ts'
import { asOperand, type CelValue, createCall, requireValue } from './celValue.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import { mapItems } from './filters.ts'
import type { Scope } from './scope.ts'
import type { TemplateNode } from './templateNodes.ts'

/** Translates the list of a Jinja `{% for … in … %}` loop, including a trailing `if` that filters the items. */
export function translateLoopSource({ names, of }: TemplateNode & { is: 'for' }, scope: Scope): CelValue {
  const node = parseJinjaExpression(of)
  const translateList = (list: Expression): CelValue => {
    const { hasTuples, ...value } = translateExpression(list, scope)
    return hasTuples && names.length === 1 ? { ...value, hasTuples } : value
  }
  if (node.is === 'choice' && node.no === undefined)
    return mapItems(translateList(node.yes), 'filter', scope, (item, inner) =>
      toCondition(translateExpression(node.when, bindLoopNames(names, item, inner))),
    )
  const source = requireValue(translateList(node))
  return scope.kindOf(source) === 'list' ? source : createCall('items', [source], 'list')
}

/** Binds the loop variable to the item, or several variables to the item's elements, as in `for key, value in …`. */
export function bindLoopNames(names: readonly string[], item: CelValue, scope: Scope): Scope {
  return names.reduce(
    (inner, name, i) =>
      inner.withLocal(name, names.length === 1 ? item : { cel: `${asOperand(item)}[${i}]` }),
    scope,
  )
}
