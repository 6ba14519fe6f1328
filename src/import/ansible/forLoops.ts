import { toCelCondition, translateExpression } from './cel.ts'
import { asOperand, type CelValue, createCall, requireOperand } from './celValue.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import { buildCelMapOrFilter } from './listFilters.ts'
import type { Scope } from './scope.ts'
import type { TemplateNode } from './templateNodes.ts'

/** Translates the list of a Jinja `{% for … in … %}` loop, including a trailing `if` that filters the items. */
export function translateLoopSource(
  { names, of: listSource }: TemplateNode & { is: 'for' },
  scope: Scope,
): CelValue {
  const node = parseJinjaExpression(listSource)
  const translateList = (list: Expression): CelValue => {
    const { hasTuples, ...value } = translateExpression(list, scope)
    const unpacksTuples = names.length > 1
    return hasTuples && !unpacksTuples ? { ...value, hasTuples } : value
  }
  const hasIfClause = node.is === 'choice' && node.no === undefined
  if (hasIfClause)
    return buildCelMapOrFilter(translateList(node.yes), 'filter', scope, (item, itemScope) =>
      toCelCondition(translateExpression(node.when, bindLoopNames(names, item, itemScope))),
    )
  const source = requireOperand(translateList(node))
  return scope.kindOf(source) === 'list' ? source : createCall('items', [source], 'list')
}

/** Binds the loop variable to the item, or several variables to the item's elements, as in `for key, value in …`. */
export function bindLoopNames(names: readonly string[], item: CelValue, scope: Scope): Scope {
  return names.reduce(
    (boundScope, name, i) =>
      boundScope.withLocal(name, names.length === 1 ? item : { cel: `${asOperand(item)}[${i}]` }),
    scope,
  )
}
