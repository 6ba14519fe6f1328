import { toCelCondition, toCelString, translateExpression } from './cel.ts'
import {
  asOperand,
  type CelValue,
  createLiteral,
  negate,
  requireOperand,
  stringifyValue,
  getDefinedCondition,
} from './celValue.ts'
import type { CallArguments } from './expression.ts'
import { applyOperator } from './operators.ts'
import type { Scope } from './scope.ts'
import { UnsupportedError } from './unsupported.ts'

const OPERATORS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    '==': '= == eq equalto',
    '!=': '!= <> ne',
    '<': '< lt lessthan',
    '<=': '<= le',
    '>': '> gt greaterthan',
    '>=': '>= ge',
    in: 'in',
  }).flatMap(([operator, names]) => names.split(' ').map(name => [name, operator] as const)),
)

/** Maps Jinja type tests such as `is number` to the CEL types that pass them. Python counts booleans as numbers. */
const KINDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['none', ['null']],
  ['string', ['string']],
  ['boolean', ['boolean']],
  ['number', ['number', 'boolean']],
  ['mapping', ['map']],
  ['iterable', ['string', 'list', 'map']],
  ['sequence', ['string', 'list', 'map']],
])

const RESULT_TESTS = /^(succeeded|success|successful|failed|failure|skipped|skip|changed|change)$/

/** Translates a Jinja test such as `x is defined` to a CEL condition. */
export function translateTest(subject: CelValue, name: string, call: CallArguments, scope: Scope): string {
  if (name === 'defined' || name === 'undefined') {
    subject.onUse?.('guarded')
    return name === 'defined' ? getDefinedCondition(subject) : negate(getDefinedCondition(subject))
  }
  if (subject.readField !== undefined && RESULT_TESTS.test(name)) {
    const key = name.startsWith('sk') ? 'skipped' : name.startsWith('c') ? 'changed' : 'failed'
    const { cel } = subject.readField(createLiteral(key))
    return name.startsWith('su') ? negate(cel) : cel
  }
  const kinds = KINDS.get(name)
  if (kinds !== undefined) {
    if (subject.isSecret) return String(kinds.includes('string'))
    const kind = `kindOf(${requireOperand(subject).cel})`
    return kinds.length === 1 ? `${kind} == "${kinds[0]}"` : `${kind} in ${createLiteral(kinds).cel}`
  }
  const { operator: namedOperator, ...named } = call.named
  const [first, second = namedOperator && translateExpression(namedOperator, scope), ...others] =
    call.given.map(node => requireOperand(translateExpression(node, scope)))
  const unsupported = new UnsupportedError(`the test '${name}'`)
  if (others.length > 0 || Object.keys(named).length > 0) throw unsupported
  const compare = (left: CelValue, operator: string, right: CelValue): string =>
    applyOperator(operator, left, right, scope).cel
  if (first === undefined) {
    if (name === 'integer') return `type(${requireOperand(subject).cel}) == int`
    if (name === 'truthy') return toCelCondition(subject, scope)
    if (name === 'falsy') return negate(toCelCondition(subject, scope))
    if (name === 'true' || name === 'false') return compare(subject, '==', createLiteral(name === 'true'))
    if (name === 'even' || name === 'odd')
      return `${asOperand(requireOperand(subject))} % 2 ${name === 'even' ? '==' : '!='} 0`
    throw unsupported
  }
  if (name === 'version' || name === 'version_compare') {
    const operator = OPERATORS.get(second === undefined ? 'eq' : stringifyValue(second.constant))
    if (operator === undefined) throw unsupported
    return `compareVersions(${toCelString(subject, scope).cel}, ${toCelString(first, scope).cel}) ${operator} 0`
  }
  const operator = name === 'sameas' && first.kind !== 'text' ? '==' : OPERATORS.get(name)
  if (second !== undefined) throw unsupported
  if (operator !== undefined) return compare(subject, operator, first)
  if (name === 'contains') return compare(first, 'in', subject)
  if (/^(is)?(sub|super)set$/.test(name)) {
    const [part, all] = name.includes('sub')
      ? [requireOperand(subject), first]
      : [first, requireOperand(subject)]
    return `items(${part.cel}).all(one, items(${all.cel}).exists(other, other == one))`
  }
  if (name === 'divisibleby') return `${asOperand(requireOperand(subject))} % ${asOperand(first)} == 0`
  if (name !== 'match' && name !== 'search' && name !== 'regex') throw unsupported
  const pattern = name === 'match' ? `"^(?:" + ${asOperand(first)} + ")"` : first.cel
  return `${asOperand(toCelString(subject, scope))}.matches(${pattern})`
}
