import { getOwn } from '../../plan/collections.ts'
import { isDeferredSecret } from '../../steps/language/data.ts'
import { toCelCondition, toCelString, translateExpression } from './cel.ts'
import {
  allOf,
  anyOf,
  asOperand,
  type CelValue,
  createCall,
  createCelTernary,
  createCompound,
  createCondition,
  createLiteral,
  requireOperand,
  requireStandaloneValue,
  asAlwaysDefined,
  getDefinedCondition,
  hasOnlyFields,
} from './celValue.ts'
import type { Expression } from './expression.ts'
import { type Sample, dependsOnHostOs } from './samples.ts'
import type { Scope } from './scope.ts'
import { SECRET_ASSUMED_NOT_EMPTY } from './secretValues.ts'
import { UNSUPPORTED_SYSTEMS } from './systems.ts'
import { UnsupportedError } from './unsupported.ts'

export function translateBinaryOperation(
  { operator, left, right }: Expression & { is: 'binary' },
  scope: Scope,
): CelValue {
  const leftValue = translateExpression(left, scope)
  if (operator === 'and' || operator === 'or') return translateAndOr(operator, leftValue, right, scope)
  return applyOperator(operator, leftValue, translateExpression(right, scope), scope)
}

function translateAndOr(
  operator: 'and' | 'or',
  left: CelValue,
  rightNode: Expression,
  scope: Scope,
): CelValue {
  if (operator === 'or' && left.definedIf === undefined) left.onUse?.('guarded')
  const leftCondition = toCelCondition(left, scope)
  const shortCircuits = leftCondition === (operator === 'or' ? 'true' : 'false')
  if (shortCircuits) return left
  if (hasOnlyFields(left)) return translateExpression(rightNode, scope)
  const right = translateExpression(rightNode, scope.with({ isUnconditional: false }))
  const condition = (operator === 'and' ? allOf : anyOf)([leftCondition, toCelCondition(right, scope)])
  if (scope.kindOf(left) === 'truth' && scope.kindOf(right) === 'truth') return createCondition(condition)
  // Outside a condition, Jinja's `a or b` yields one of its operands rather than a boolean.
  const [ifTrue, ifFalse] = operator === 'or' ? [left, right] : [right, left]
  const operand = createCelTernary(
    leftCondition,
    requireStandaloneValue(ifTrue),
    requireStandaloneValue(ifFalse),
  )
  return { ...asAlwaysDefined(operand), condition }
}

export function applyOperator(operator: string, left: CelValue, right: CelValue, scope: Scope): CelValue {
  const emptiness = translateEmptinessOfSecret(`${operator} ${right.cel}`, left, scope)
  if (emptiness !== undefined) return emptiness
  if (operator === '==' || operator === '!=') return translateEquality(operator, left, right, scope)
  if (operator === 'in' && right.readField !== undefined)
    return createCondition(getDefinedCondition(right.readField(left)))
  const [leftKind, rightKind] = [left, right].map(value => scope.kindOf(requireOperand(value)))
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
      return concatenateCelStrings([left, right].map(value => toCelString(value, scope)))
    case '+':
      if (leftKind === 'text' && rightKind === 'text') return concatenateCelStrings([left, right])
      if (leftKind === 'list' || rightKind === 'list')
        return createCall('flatten', [`[${left.cel}, ${right.cel}]`, '1'], 'list')
      return createCompound(`${a} + ${b}`, isFloat ? 'float' : (left.kind ?? right.kind))
  }
  if (operator === '%' && typeof left.constant === 'string' && rightKind !== 'list' && rightKind !== 'map')
    return fillFormat(left, '%', [right], scope)
  if (operator === '*' && leftKind === 'text' && rightKind === 'number')
    return { cel: `range(0, ${right.cel}).map(at, ${left.cel}).join("")`, kind: 'text' }
  const isArithmetic = [leftKind, rightKind].every(
    kind => kind === 'number' || kind === 'float' || kind === undefined,
  )
  if (!isArithmetic || (isFloat && (operator === '//' || operator === '%')))
    throw new UnsupportedError(
      `'${operator}' between ${leftKind ?? 'any value'} and ${rightKind ?? 'any value'}`,
    )
  // Emulate Python's `%`, which differs from CEL's for negative numbers.
  const remainder = `(${a} % ${b} + ${b}) % ${b}`
  if (operator === '%') return createCompound(remainder, 'number')
  if (operator === '//') return createCompound(`(${a} - ${remainder}) / ${b}`, 'number')
  return createCompound(`${a} ${operator} ${b}`, isFloat ? 'float' : 'number')
}

const EMPTINESS_TESTS: { readonly [comparison: string]: '==' | '!=' } = {
  '== 0': '==',
  '< 1': '==',
  '!= 0': '!=',
  '> 0': '!=',
  '>= 1': '!=',
}

/** Translates `password | length > 0` to `password != ""`, because runbook does not know a secret's length during planning. */
function translateEmptinessOfSecret(
  comparison: string,
  length: CelValue,
  scope: Scope,
): CelValue | undefined {
  const operator = getOwn(EMPTINESS_TESTS, comparison)
  const [, measured] = /^size\(([\w.]+|secret\("[^"]*"\))\)$/.exec(length.cel) ?? []
  if (operator === undefined || measured === undefined) return undefined
  const secrets = scope
    .evaluatePerHost(measured)
    .flatMap(({ value }) => (isDeferredSecret(value) ? [value] : []))
  if (secrets.length === 0) return undefined
  // Warn that runbook assumes secrets to be non-empty. SOPS secrets need no warning, because SOPS never encrypts empty values.
  const isInSopsFile = ({ reference }: (typeof secrets)[number]): boolean =>
    scope.fields.store.sopsFiles.values().some(({ variables }) => variables.has(`secret("${reference}")`))
  if (!secrets.every(isInSopsFile)) scope.warnOutcomeMayDiffer(SECRET_ASSUMED_NOT_EMPTY)
  return createCondition(`${measured} ${operator} ""`)
}

/**
 * Translates Python string formatting to a CEL concatenation. The format string must be a literal.
 * Supports `%s` placeholders if `style` is '%', and `{}` or `{0}` placeholders if `style` is '{}'.
 */
export function fillFormat(
  { constant: format }: CelValue,
  style: '%' | '{}',
  values: readonly CelValue[],
  scope: Scope,
): CelValue {
  const unsupported = new UnsupportedError(
    `a format string may contain only the placeholder ${style === '%' ? '%s' : '{}'}`,
  )
  if (typeof format !== 'string') throw unsupported
  const placeholderSyntax = style === '%' ? /%s/g : /\{\d*\}/g
  const placeholders = format.match(placeholderSyntax) ?? []
  const parts = format.split(placeholderSyntax).flatMap((literal, position) => {
    const hasOtherPlaceholder = (style === '%' ? /%/ : /[{}]/).test(literal)
    if (hasOtherPlaceholder) throw unsupported
    const nextPlaceholder = placeholders[position]
    if (nextPlaceholder === undefined) return [createLiteral(literal)]
    const explicitIndex = /\d+/.exec(nextPlaceholder)?.[0]
    const value = values[Number(explicitIndex ?? position)]
    if (value === undefined) throw unsupported
    return [createLiteral(literal), toCelString(value, scope)]
  })
  return concatenateCelStrings(parts)
}

export function concatenateCelStrings(texts: readonly CelValue[]): CelValue {
  const [firstText = createLiteral(''), ...others] = texts
  if (others.length === 0) return firstText
  if (texts.every(({ constant }) => typeof constant === 'string'))
    return createLiteral(texts.map(({ constant }) => constant as string).join(''))
  return createCompound(texts.map(asOperand).join(' + '), 'text')
}

/** True if the variable always holds the name of a supported operating system. `os == 'Windows'` is then known to be false. */
function isVariableWithSupportedOsName({ cel }: CelValue, scope: Scope): boolean {
  const mayComputeAnyName = !/^vars\.\w+$/.test(cel)
  if (mayComputeAnyName) return false
  const isSupportedOsName = (result: Sample): boolean =>
    dependsOnHostOs(result) && typeof result.value === 'string' && !UNSUPPORTED_SYSTEMS.has(result.value)
  return scope.onAllHosts().evaluatePerHost(cel).every(isSupportedOsName)
}

function translateEquality(operator: '==' | '!=', left: CelValue, right: CelValue, scope: Scope): CelValue {
  const constantResult = (areEqual: boolean): CelValue => createLiteral(areEqual === (operator === '=='))
  const isSecretAssumedToBeSet = left.isSecret && left.whyTreatedAsSecret === undefined
  if (isSecretAssumedToBeSet && (right.constant === '' || right.constant === null)) {
    scope.warnOutcomeMayDiffer(SECRET_ASSUMED_NOT_EMPTY)
    return constantResult(false)
  }
  const isMapOfFactsOrResult = hasOnlyFields(left) && left.condition === 'true'
  if (isMapOfFactsOrResult && typeof right.constant === 'boolean') return constantResult(false)
  const [leftKind, rightKind] = [left, right].map(value => scope.kindOf(requireOperand(value)))
  if (UNSUPPORTED_SYSTEMS.has(right.constant) && isVariableWithSupportedOsName(left, scope))
    return constantResult(false)
  if (typeof left.constant === 'string' && typeof right.constant === 'string')
    return constantResult(left.constant === right.constant)
  const haveSameScalarType = leftKind === rightKind && ['text', 'number', 'truth'].includes(leftKind ?? '')
  if (haveSameScalarType) return createCondition(`${asOperand(left)} ${operator} ${asOperand(right)}`)
  return createCondition(`dyn(${left.cel}) ${operator} dyn(${right.cel})`)
}

function translateMembership(item: CelValue, collection: CelValue, scope: Scope): string {
  const { constant } = collection
  const areAllUnsupported =
    Array.isArray(constant) && constant.every(name => UNSUPPORTED_SYSTEMS.has(name as string))
  if (areAllUnsupported && isVariableWithSupportedOsName(item, scope)) return 'false'
  const kind = scope.kindOf(collection)
  if (kind === 'text') return `${asOperand(collection)}.contains(${item.cel})`
  const isText = (member: unknown): boolean => typeof member === 'string'
  const isOfTexts = scope.kindOf(item) === 'text' && scope.listValues(collection.cel).flat().every(isText)
  if (kind === 'map' || (kind === 'list' && isOfTexts))
    return `${asOperand(item)} in ${asOperand(collection)}`
  const isMember = `items(${collection.cel}).exists(member, member == dyn(${item.cel}))`
  if (kind === 'list') return isMember
  return `kindOf(${collection.cel}) == "string" ? toText(${collection.cel}).contains(toText(${item.cel})) : ${isMember}`
}
