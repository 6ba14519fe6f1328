import { toCondition, toText, translateExpression } from './cel.ts'
import {
  allOf,
  anyOf,
  asOperand,
  type CelValue,
  createCall,
  createChoice,
  createCompound,
  createCondition,
  createLiteral,
  requireValue,
  requireWhole,
} from './celValue.ts'
import type { Expression } from './expression.ts'
import type { Scope } from './scope.ts'
import { OTHER_SYSTEMS } from './systems.ts'
import { UnsupportedError } from './unsupported.ts'

export function translateBinary(
  { operator, left, right }: Expression & { is: 'binary' },
  scope: Scope,
): CelValue {
  const first = translateExpression(left, scope)
  if (operator !== 'and' && operator !== 'or')
    return applyOperator(operator, first, translateExpression(right, scope), scope)
  const holds = toCondition(first, scope)
  if (holds === String(operator === 'or')) return first
  const second = translateExpression(right, scope.with({ isCertain: false }))
  const condition = (operator === 'and' ? allOf : anyOf)([holds, toCondition(second, scope)])
  if (scope.kindOf(first) === 'truth' && scope.kindOf(second) === 'truth') return createCondition(condition)
  // Outside a condition, `a or b` yields one of its operands rather than a boolean.
  const [yes, no] = operator === 'or' ? [first, second] : [second, first]
  const { definedIf, optional, ...value } = createChoice(holds, requireWhole(yes), requireWhole(no))
  return { ...value, condition }
}

export function applyOperator(operator: string, left: CelValue, right: CelValue, scope: Scope): CelValue {
  if (operator === '==' || operator === '!=') return compareEqual(operator, left, right, scope)
  const [leftKind, rightKind] = [left, right].map(value => scope.kindOf(requireValue(value)))
  const isFloat = leftKind === 'float' || rightKind === 'float' || operator === '/'
  const [a, b] = [left, right].map(value => (isFloat ? `double(${value.cel})` : asOperand(value)))
  switch (operator) {
    case '<':
    case '>':
    case '<=':
    case '>=':
      return createCondition(`${a} ${operator} ${b}`)
    case 'in':
      return createCondition(translateMembership(left, right, scope))
    case '~':
      return concatenate([left, right].map(value => toText(value, scope)))
    case '+':
      if (leftKind === 'text' && rightKind === 'text') return concatenate([left, right])
      if (leftKind === 'list' || rightKind === 'list')
        return createCall('flatten', [`[${left.cel}, ${right.cel}]`, '1'], 'list')
      return createCompound(`${a} + ${b}`, isFloat ? 'float' : (left.kind ?? right.kind))
  }
  const isArithmetic = [leftKind, rightKind].every(
    kind => kind === 'number' || kind === 'float' || kind === undefined,
  )
  if (!isArithmetic || (isFloat && (operator === '//' || operator === '%')))
    throw new UnsupportedError(
      `'${operator}' between ${leftKind ?? 'any value'} and ${rightKind ?? 'any value'}`,
    )
  // Emulate Python's modulo.
  // Python's division rounds down and CEL's rounds towards zero, which differs for negative numbers.
  const remainder = `(${a} % ${b} + ${b}) % ${b}`
  if (operator === '%') return createCompound(remainder, 'number')
  if (operator === '//') return createCompound(`(${a} - ${remainder}) / ${b}`, 'number')
  return createCompound(`${a} ${operator} ${b}`, isFloat ? 'float' : 'number')
}

export function concatenate(texts: readonly CelValue[]): CelValue {
  const [only = createLiteral(''), ...others] = texts
  if (others.length === 0) return only
  if (texts.every(({ constant }) => typeof constant === 'string'))
    return createLiteral(texts.map(({ constant }) => constant as string).join(''))
  return createCompound(texts.map(asOperand).join(' + '), 'text')
}

function isSystemName({ cel }: CelValue): boolean {
  return /^vars\.ansible_(os_family|distribution)$/.test(cel)
}

function compareEqual(operator: '==' | '!=', left: CelValue, right: CelValue, scope: Scope): CelValue {
  const result = (areEqual: boolean): CelValue => createLiteral(areEqual === (operator === '=='))
  if (left.isSecret && (right.constant === '' || right.constant === null)) return result(false)
  const [leftKind, rightKind] = [left, right].map(value => scope.kindOf(requireValue(value)))
  if (isSystemName(left) && OTHER_SYSTEMS.has(right.constant)) return result(false)
  if (typeof left.constant === 'string' && typeof right.constant === 'string')
    return result(left.constant === right.constant)
  const isAlike = leftKind === rightKind && ['text', 'number', 'truth'].includes(leftKind ?? '')
  if (isAlike) return createCondition(`${asOperand(left)} ${operator} ${asOperand(right)}`)
  return createCondition(`dyn(${left.cel}) ${operator} dyn(${right.cel})`)
}

function translateMembership(item: CelValue, collection: CelValue, scope: Scope): string {
  const { constant } = collection
  if (
    isSystemName(item) &&
    Array.isArray(constant) &&
    constant.every(name => OTHER_SYSTEMS.has(name as string))
  )
    return 'false'
  const kind = scope.kindOf(collection)
  if (kind === 'text') return `${asOperand(collection)}.contains(${item.cel})`
  const isOfTexts =
    scope.kindOf(item) === 'text' &&
    scope
      .listValues(collection.cel)
      .flat()
      .every(member => typeof member === 'string')
  if (kind === 'map' || (kind === 'list' && isOfTexts))
    return `${asOperand(item)} in ${asOperand(collection)}`
  const isMember = `items(${collection.cel}).exists(member, member == dyn(${item.cel}))`
  if (kind === 'list') return isMember
  return `kindOf(${collection.cel}) == "string" ? toText(${collection.cel}).contains(toText(${item.cel})) : ${isMember}`
}
