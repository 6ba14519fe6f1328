import { toCelCondition, toCelString, translateExpression, translateMember } from './cel.ts'
import {
  type CelValue,
  createCall,
  createLiteral,
  negate,
  requireOperand,
  stringifyValue,
} from './celValue.ts'
import type { CallArguments, Expression } from './expression.ts'
import { bindCallArguments, translateDefault, translateFilter } from './filters.ts'
import { translateTest } from './jinjaTests.ts'
import type { Scope } from './scope.ts'
import { UnsupportedError } from './unsupported.ts'

function reverseList({ cel }: CelValue): CelValue {
  return { cel: `sortBy(${cel}, range(0, size(${cel})).map(at, -at))`, kind: 'list' }
}

/** Translates the filters that go through a list. Returns undefined for any other filter. */
export function translateListFilter(
  input: CelValue,
  name: string,
  call: CallArguments,
  scope: Scope,
): CelValue | undefined {
  const mapItems = (toCel: (item: CelValue, itemScope: Scope) => string): CelValue =>
    buildCelMapOrFilter(input, 'map', scope, toCel)
  switch (name) {
    case 'reverse':
      return scope.kindOf(requireOperand(input)) === 'list' ? reverseList(input) : undefined
    case 'join': {
      const [separator = input, attribute] = bindCallArguments(name, 'd="" attribute=null', call, scope)
      const texts = mapItems((item, inner) => `toText(${translateAttributePath(item, attribute, inner).cel})`)
      return { cel: `${texts.cel}.join(${toCelString(separator, scope).cel})`, kind: 'text' }
    }
    case 'sort': {
      if (call.given.length > 0) throw new UnsupportedError("'sort' is not supported with these arguments")
      const [attribute] = bindCallArguments(name, 'attribute=null', call, scope)
      const keys = mapItems((item, inner) => translateAttributePath(item, attribute, inner).cel)
      return createCall('sortBy', [`items(${input.cel})`, keys], 'list')
    }
    case 'map':
      return mapItems((item, inner) => requireOperand(translateMapFilterForItem(item, call, inner)).cel)
    case 'select':
    case 'reject':
    case 'selectattr':
    case 'rejectattr':
      return buildCelMapOrFilter(input, 'filter', scope, (item, inner) =>
        translateSelectFilter(item, name, call, inner),
      )
    default:
      return undefined
  }
}

/** Builds a CEL `map` or `filter` call over a list. Nested calls get distinct item variables (x, x1, x2). */
export function buildCelMapOrFilter(
  list: CelValue,
  macro: 'map' | 'filter',
  scope: Scope,
  translateBody: (item: CelValue, scope: Scope) => string,
): CelValue {
  const items = `items(${requireOperand(list).cel})`
  const itemVariable = chooseUnusedCelVariable(scope)
  const itemScope = markCelVariableAsUsed(itemVariable, scope.bindToEachItem(itemVariable, items))
  const body = translateBody({ cel: itemVariable }, itemScope)
  return { cel: `${items}.${macro}(${itemVariable}, ${body})`, kind: 'list' }
}

function chooseUnusedCelVariable({ fields: { locals } }: Scope): string {
  return locals.size === 0 ? 'x' : `x${locals.size}`
}

function markCelVariableAsUsed(variable: string, scope: Scope): Scope {
  const nameThatJinjaCannotSpell = ` ${variable}`
  return scope.withLocal(nameThatJinjaCannotSpell, { cel: variable })
}

function translateAttributePath(item: CelValue, attribute: CelValue | undefined, scope: Scope): CelValue {
  if (attribute === undefined || attribute.constant === null) return item
  if (attribute.constant === undefined)
    throw new UnsupportedError("'attribute' must be a literal value, not a variable")
  const keys = stringifyValue(attribute.constant).split('.')
  const toKeyOrIndex = (key: string): CelValue => createLiteral(/^\d+$/.test(key) ? Number(key) : key)
  return keys.reduce((container, key) => translateMember(container, toKeyOrIndex(key), scope), item)
}

function translateMapFilterForItem(item: CelValue, call: CallArguments, scope: Scope): CelValue {
  const [filterName, ...given] = call.given
  if (filterName !== undefined)
    return translateFilter(item, requireLiteralFilterName(filterName), { ...call, given }, scope)
  const [attribute, fallback] = bindCallArguments('map', 'attribute default=null', call, scope)
  const attributeValue = translateAttributePath(item, attribute, scope)
  if (fallback?.constant === null) return attributeValue
  const replacesFalsyValues = createLiteral(false)
  return translateDefault(attributeValue, [fallback ?? attributeValue, replacesFalsyValues], scope)
}

function translateSelectFilter(
  item: CelValue,
  filterName: string,
  call: CallArguments,
  scope: Scope,
): string {
  const byAttribute = filterName.endsWith('attr')
  const [attribute] = call.given
  const [testName, ...given] = call.given.slice(byAttribute ? 1 : 0)
  const subject =
    byAttribute && attribute !== undefined
      ? translateAttributePath(item, translateExpression(attribute, scope), scope)
      : item
  const testCondition =
    testName === undefined
      ? toCelCondition(subject)
      : translateTest(subject, requireLiteralFilterName(testName), { ...call, given }, scope)
  return filterName.startsWith('reject') ? negate(testCondition) : testCondition
}

function requireLiteralFilterName(node: Expression): string {
  if (node.is !== 'value' || typeof node.value !== 'string')
    throw new UnsupportedError('the name of a filter or test must be literal, not a variable')
  return node.value.replace(/^ansible\.builtin\./, '')
}
