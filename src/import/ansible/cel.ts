import type { Json } from '../../plan/step.ts'
import { isObject } from '../../plan/check.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import {
  inferKind,
  createLiteral,
  COMPOUND,
  type CelValue,
  type NameResolver,
  asOperand,
  toPrintable,
  asLogicalTerm,
  requireDefined,
  toBoolean,
  stringifyValue,
} from './celValue.ts'
import { UnsupportedError } from './unsupported.ts'

/** Translates a Jinja expression to CEL, the expression language of runbook playbooks. */
export function translateJinja(source: string, names: NameResolver): CelValue {
  return translateExpression(parseJinjaExpression(source), names)
}

/** Translates a `when` condition, or a list of conditions that must all hold. Returns undefined if always true. */
export function translateCondition(when: Json, names: NameResolver): string | undefined {
  const conditions = (Array.isArray(when) ? (when as readonly Json[]) : [when]).map(condition => {
    if (typeof condition === 'boolean') return createLiteral(condition)
    const [, inner = stringifyValue(condition)] =
      /^\s*\{\{([^{}]*)\}\}\s*$/.exec(stringifyValue(condition)) ?? []
    if (/\{\{|\{%/.test(inner)) throw new UnsupportedError(`'${inner}' contains a nested expression`)
    return toBoolean(translateJinja(inner, names))
  })
  const remaining = conditions.filter(({ cel }) => cel !== 'true')
  if (remaining.length === 0) return undefined
  return remaining.length === 1
    ? remaining[0]?.cel
    : remaining.map(({ cel }) => asLogicalTerm(cel)).join(' && ')
}

export function translateExpression(node: Expression, names: NameResolver): CelValue {
  const recurse = (inner: Expression): CelValue => translateExpression(inner, names)
  switch (node.is) {
    case 'value':
      if (node.value === null) throw new UnsupportedError('a comparison with none is not supported')
      return createLiteral(node.value)
    case 'name':
      return node.name === 'omit' ? { cel: 'omit', isOmitted: true } : names(node.name)
    case 'list': {
      const items = node.items.map(item => requireDefined(recurse(item)))
      return { cel: `[${items.map(({ cel }) => cel).join(', ')}]`, values: [items.map(pickSampleValue)] }
    }
    case 'map':
      throw new UnsupportedError('a map inside an expression is not supported')
    case 'member':
      return translateMemberAccess(node, names)
    case 'not': {
      const inner = toBoolean(recurse(node.of))
      if (inner.cel === 'true' || inner.cel === 'false') return createLiteral(inner.cel === 'false')
      return { cel: `!${asOperand(inner)}`, values: [true, false] }
    }
    case 'negative': {
      const inner = requireDefined(recurse(node.of))
      if (inferKind(inner) !== 'number')
        throw new UnsupportedError('a minus sign before a value that is not a number')
      return { cel: `-${asOperand(inner)}`, ...COMPOUND, values: [0] }
    }
    case 'binary':
      return translateBinary(node.operator, recurse(node.left), recurse(node.right))
    case 'choice': {
      const [when, yes, no] = [
        toBoolean(recurse(node.when)),
        requireDefined(recurse(node.yes)),
        requireDefined(recurse(node.no)),
      ]
      return {
        cel: `${asOperand(when)} ? ${asOperand(yes)} : ${asOperand(no)}`,
        ...COMPOUND,
        ...mergePossibleValues(yes, no),
      }
    }
    case 'test':
      return translateTest(node, names)
    case 'filter':
      return translateFilter(node, names)
    case 'call':
      return translateCall(node, names)
  }
}

function pickSampleValue(value: CelValue): Json {
  return value.values?.[0] ?? '{{ }}'
}

function mergePossibleValues(value: CelValue, alternative: CelValue): Pick<CelValue, 'values'> {
  return value.values && alternative.values ? { values: [...value.values, ...alternative.values] } : {}
}

function translateMemberAccess(
  { of: containerNode, at: keyNode }: Expression & { is: 'member' },
  names: NameResolver,
): CelValue {
  const key = keyNode.is === 'value' ? keyNode.value : undefined
  // `ansible_facts.x` and `ansible_x` are the same fact.
  if (containerNode.is === 'name' && containerNode.name === 'ansible_facts' && typeof key === 'string')
    return names(key.startsWith('ansible_') ? key : `ansible_${key}`)
  const container = translateExpression(containerNode, names)
  if (container.missing !== 'all') requireDefined(container)
  if (container.isSecret) throw new UnsupportedError('reading a field of a secret is not supported')
  if (key === undefined) {
    const inner = requireDefined(translateExpression(keyNode, names))
    return { cel: `${asOperand(container)}[${inner.cel}]` }
  }
  const cel =
    typeof key === 'string' && /^[A-Za-z_]\w*$/.test(key)
      ? `${asOperand(container)}.${key}`
      : `${asOperand(container)}[${JSON.stringify(key)}]`
  if (container.missing === 'all') return { ...container, cel }
  if (inferKind(container) === 'open') return { cel }
  const found = (container.values ?? []).map(value => {
    if (Array.isArray(value)) return value[Number(key)] as Json | undefined
    return isObject(value) && Object.hasOwn(value, String(key)) ? value[String(key)] : undefined
  })
  const values = found.filter(value => value !== undefined)
  return {
    cel,
    ...(values.length > 0 && { values }),
    ...(values.length < found.length && { missing: values.length === 0 ? 'all' : 'some' }),
  }
}

function translateBinary(operator: string, left: CelValue, right: CelValue): CelValue {
  const truth = (cel: string): CelValue => ({ cel, ...COMPOUND, values: [true, false] })
  if (operator === 'and' || operator === 'or') {
    const [leftTruth, rightTruth] = [toBoolean(left), toBoolean(right)]
    const stops = operator === 'or' ? 'true' : 'false'
    if (leftTruth.cel === stops || rightTruth.cel === stops) return createLiteral(operator === 'or')
    // Drop a constant operand that cannot affect the result.
    if (['true', 'false'].includes(leftTruth.cel)) return rightTruth
    if (['true', 'false'].includes(rightTruth.cel)) return leftTruth
    return truth(
      `${asLogicalTerm(leftTruth.cel)} ${operator === 'or' ? '||' : '&&'} ${asLogicalTerm(rightTruth.cel)}`,
    )
  }
  requireDefined(left)
  requireDefined(right)
  if (left.isSecret || right.isSecret) throw new UnsupportedError('a secret in an expression')
  const asked = left.testMachineType ?? right.testMachineType
  if (asked !== undefined)
    return machineTypeCondition(asked, operator, left.testMachineType === undefined ? left : right)
  const [kind, rightKind] = [inferKind(left), inferKind(right)]
  const isSame = kind === rightKind || kind === 'open' || rightKind === 'open'
  const infix = `${asOperand(left)} ${operator} ${asOperand(right)}`
  switch (operator) {
    case '==':
    case '!=':
      if (isSame && kind !== 'mixed') return truth(infix)
      break
    case '<':
    case '>':
    case '<=':
    case '>=':
      if (kind === 'number' && rightKind === 'number') return truth(infix)
      break
    case 'in':
      if (rightKind === 'text')
        return { cel: `${asOperand(right)}.contains(${left.cel})`, values: [true, false] }
      if (rightKind === 'list' || rightKind === 'map') return truth(infix)
      break
    case '+':
      if (isSame && ['text', 'number', 'list'].includes(kind))
        return { cel: infix, ...COMPOUND, ...mergePossibleValues(left, right) }
      break
    case '-':
    case '*':
      if (kind === 'number' && rightKind === 'number') return { cel: infix, ...COMPOUND, values: [1] }
      break
    case '~':
      return { cel: `${toCelString(left)} + ${toCelString(right)}`, ...COMPOUND, values: ['text'] }
  }
  throw new UnsupportedError(`'${operator}' between ${kind} and ${rightKind}`)
}

function toCelString(value: CelValue): string {
  const printable = toPrintable(value)
  return inferKind(printable) === 'text' ? asOperand(printable) : `string(${printable.cel})`
}

/** Translates a comparison of the OS family or distribution, such as `== "Debian"` or `in ["Debian", "RedHat"]`. */
function machineTypeCondition(
  buildTest: NonNullable<CelValue['testMachineType']>,
  operator: string,
  { values = [] }: CelValue,
): CelValue {
  const wanted = operator === 'in' ? values[0] : values
  if (!['==', '!=', 'in'].includes(operator) || !Array.isArray(wanted) || wanted.length === 0)
    throw new UnsupportedError(`'${operator}' is not supported for the OS family or distribution`)
  const cel = (wanted as readonly Json[]).map(value => {
    const test = buildTest(stringifyValue(value))
    if (test === undefined) throw new UnsupportedError(`'${stringifyValue(value)}' is not known here`)
    return test
  })
  const anyMatch = cel.filter(test => test !== 'false').join(' || ')
  if (anyMatch === '') return createLiteral(operator === '!=')
  if (operator !== '!=') return { cel: anyMatch, ...COMPOUND, values: [true, false] }
  return { cel: `!(${anyMatch})`, values: [true, false] }
}

function translateTest({ of: subject, name }: Expression & { is: 'test' }, names: NameResolver): CelValue {
  if (name !== 'defined' && name !== 'undefined') throw new UnsupportedError(`the test '${name}'`)
  const { cel, missing } = translateExpression(subject, names)
  const isWanted = name === 'defined'
  if (missing !== 'some') return createLiteral((missing === undefined) === isWanted)
  return { cel: `${isWanted ? '' : '!'}has(${cel})`, values: [true, false] }
}

/** Maps Python string methods to their CEL name and a sample result. */
const STRING_METHODS: { readonly [name: string]: readonly [string, Json] } = {
  split: ['split', ['text']],
  startswith: ['startsWith', true],
  endswith: ['endsWith', true],
}

function translateCall(
  { of: callee, given: args, named }: Expression & { is: 'call' },
  names: NameResolver,
): CelValue {
  const name =
    callee.is === 'name'
      ? callee.name
      : callee.is === 'member' && callee.at.is === 'value'
        ? String(callee.at.value)
        : ''
  const [celMethod, sampleResult] = STRING_METHODS[name] ?? []
  const [firstArg, ...otherArgs] = args
  if (
    callee.is === 'member' &&
    celMethod !== undefined &&
    firstArg !== undefined &&
    otherArgs.length === 0 &&
    Object.keys(named).length === 0
  ) {
    const [receiver, argument] = [
      requireDefined(translateExpression(callee.of, names)),
      requireDefined(translateExpression(firstArg, names)),
    ]
    if (inferKind(receiver) === 'text' && inferKind(argument) === 'text')
      return { cel: `${asOperand(receiver)}.${celMethod}(${argument.cel})`, values: [sampleResult ?? null] }
  }
  throw new UnsupportedError(`a call of '${name}'`)
}

function translateFilter(
  { of: inputNode, name, given: args, named }: Expression & { is: 'filter' },
  names: NameResolver,
): CelValue {
  const input = translateExpression(inputNode, names)
  const [first, ...more] = args.map(inner => translateExpression(inner, names))
  if (Object.keys(named).length > 0) throw new UnsupportedError(`the filter '${name}' with names`)
  if ((name === 'default' || name === 'd') && more.length === 0) {
    if (input.missing === undefined) return input
    const otherwise = first ?? createLiteral('')
    if (input.missing === 'all') return otherwise
    if (otherwise.isOmitted)
      throw new UnsupportedError(`'${input.cel}' is defined for some hosts or items and omitted for others`)
    return {
      cel: `has(${input.cel}) ? ${asOperand(input)} : ${asOperand(requireDefined(otherwise))}`,
      ...COMPOUND,
      ...mergePossibleValues(input, otherwise),
    }
  }
  requireDefined(input)
  if (input.isSecret) throw new UnsupportedError(`the filter '${name}' on a secret`)
  const kind = inferKind(input)
  const call = (method: string, value: Json): CelValue => ({
    cel: `${asOperand(input)}.${method}`,
    values: [value],
  })
  if (args.length === 0) {
    if (name === 'int' && kind === 'number') return input
    if (name === 'int' && kind === 'text') return { cel: `int(${input.cel})`, values: [1] }
    if (name === 'string' && kind === 'text') return input
    if (name === 'string') return { cel: toCelString(input), values: ['text'] }
    if (name === 'bool' && kind === 'truth') return input
    if (name === 'list' && kind === 'list') return input
    if (kind === 'text' && name === 'lower') return call('lowerAscii()', 'text')
    if (kind === 'text' && name === 'upper') return call('upperAscii()', 'TEXT')
    if (kind === 'text' && name === 'trim') return call('trim()', 'text')
    if ((name === 'length' || name === 'count') && ['text', 'list', 'map'].includes(kind))
      return { cel: `size(${input.cel})`, values: [1] }
  }
  if (name === 'join' && kind === 'list' && more.length === 0) {
    const areTexts = (input.values ?? []).every(
      value => Array.isArray(value) && value.every(item => typeof item === 'string'),
    )
    if (areTexts) return call(`join(${first === undefined ? '' : requireDefined(first).cel})`, 'text')
  }
  throw new UnsupportedError(`the filter '${name}'`)
}
