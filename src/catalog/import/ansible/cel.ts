import type { Json } from '../../../plan/step.ts'
import { isObject } from '../../../plan/check.ts'
import { type Expression, expressionOf } from './expression.ts'
import {
  kindOf,
  literal,
  LOOSE,
  type Meaning,
  type Names,
  operand,
  printed,
  term,
  there,
  truthOf,
  shown,
} from './meaning.ts'
import { Untold } from './untold.ts'

/** Translates a Jinja expression to CEL, the expression language of runbook playbooks. */
export function meaningOf(source: string, names: Names): Meaning {
  return translate(expressionOf(source), names)
}

/** Translates a `when` condition, or a list of conditions that must all hold. Returns undefined if always true. */
export function conditionOf(when: Json, names: Names): string | undefined {
  const conditions = (Array.isArray(when) ? (when as readonly Json[]) : [when]).map(condition => {
    if (typeof condition === 'boolean') return literal(condition)
    const [, inner = shown(condition)] = /^\s*\{\{([^{}]*)\}\}\s*$/.exec(shown(condition)) ?? []
    if (/\{\{|\{%/.test(inner)) throw new Untold(`'${inner}' contains a nested expression`)
    return truthOf(meaningOf(inner, names))
  })
  const remaining = conditions.filter(({ cel }) => cel !== 'true')
  if (remaining.length === 0) return undefined
  return remaining.length === 1 ? remaining[0]?.cel : remaining.map(({ cel }) => term(cel)).join(' && ')
}

export function translate(node: Expression, names: Names): Meaning {
  const recurse = (inner: Expression): Meaning => translate(inner, names)
  switch (node.is) {
    case 'value':
      if (node.value === null) throw new Untold('a comparison with none is not supported')
      return literal(node.value)
    case 'name':
      return node.name === 'omit' ? { cel: 'omit', isOmitted: true } : names(node.name)
    case 'list': {
      const items = node.items.map(item => there(recurse(item)))
      return { cel: `[${items.map(({ cel }) => cel).join(', ')}]`, values: [items.map(sample)] }
    }
    case 'map':
      throw new Untold('a map inside an expression is not supported')
    case 'member':
      return memberOf(node, names)
    case 'not': {
      const inner = truthOf(recurse(node.of))
      if (inner.cel === 'true' || inner.cel === 'false') return literal(inner.cel === 'false')
      return { cel: `!${operand(inner)}`, values: [true, false] }
    }
    case 'negative': {
      const inner = there(recurse(node.of))
      if (kindOf(inner) !== 'number') throw new Untold('a minus sign before a value that is not a number')
      return { cel: `-${operand(inner)}`, ...LOOSE, values: [0] }
    }
    case 'binary':
      return binary(node.operator, recurse(node.left), recurse(node.right))
    case 'choice': {
      const [when, yes, no] = [truthOf(recurse(node.when)), there(recurse(node.yes)), there(recurse(node.no))]
      return {
        cel: `${operand(when)} ? ${operand(yes)} : ${operand(no)}`,
        ...LOOSE,
        ...both(yes, no),
      }
    }
    case 'test':
      return tested(node, names)
    case 'filter':
      return filtered(node, names)
    case 'call':
      return called(node, names)
  }
}

function sample(value: Meaning): Json {
  return value.values?.[0] ?? '{{ }}'
}

function both(value: Meaning, alternative: Meaning): Pick<Meaning, 'values'> {
  return value.values && alternative.values ? { values: [...value.values, ...alternative.values] } : {}
}

function memberOf({ of: containerNode, at: keyNode }: Expression & { is: 'member' }, names: Names): Meaning {
  const key = keyNode.is === 'value' ? keyNode.value : undefined
  // `ansible_facts.x` and `ansible_x` are the same fact.
  if (containerNode.is === 'name' && containerNode.name === 'ansible_facts' && typeof key === 'string')
    return names(key.startsWith('ansible_') ? key : `ansible_${key}`)
  const container = translate(containerNode, names)
  if (container.missing !== 'all') there(container)
  if (container.isSecret) throw new Untold('reading a field of a secret is not supported')
  if (key === undefined) {
    const inner = there(translate(keyNode, names))
    return { cel: `${operand(container)}[${inner.cel}]` }
  }
  const cel =
    typeof key === 'string' && /^[A-Za-z_]\w*$/.test(key)
      ? `${operand(container)}.${key}`
      : `${operand(container)}[${JSON.stringify(key)}]`
  if (container.missing === 'all') return { ...container, cel }
  if (kindOf(container) === 'open') return { cel }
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

function binary(operator: string, left: Meaning, right: Meaning): Meaning {
  const truth = (cel: string): Meaning => ({ cel, ...LOOSE, values: [true, false] })
  if (operator === 'and' || operator === 'or') {
    const [leftTruth, rightTruth] = [truthOf(left), truthOf(right)]
    const stops = operator === 'or' ? 'true' : 'false'
    if (leftTruth.cel === stops || rightTruth.cel === stops) return literal(operator === 'or')
    // Drop a constant operand that cannot affect the result.
    if (['true', 'false'].includes(leftTruth.cel)) return rightTruth
    if (['true', 'false'].includes(rightTruth.cel)) return leftTruth
    return truth(`${term(leftTruth.cel)} ${operator === 'or' ? '||' : '&&'} ${term(rightTruth.cel)}`)
  }
  there(left)
  there(right)
  if (left.isSecret || right.isSecret) throw new Untold('a secret in an expression')
  const asked = left.testMachineType ?? right.testMachineType
  if (asked !== undefined)
    return machineTypeCondition(asked, operator, left.testMachineType === undefined ? left : right)
  const [kind, rightKind] = [kindOf(left), kindOf(right)]
  const isSame = kind === rightKind || kind === 'open' || rightKind === 'open'
  const infix = `${operand(left)} ${operator} ${operand(right)}`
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
        return { cel: `${operand(right)}.contains(${left.cel})`, values: [true, false] }
      if (rightKind === 'list' || rightKind === 'map') return truth(infix)
      break
    case '+':
      if (isSame && ['text', 'number', 'list'].includes(kind))
        return { cel: infix, ...LOOSE, ...both(left, right) }
      break
    case '-':
    case '*':
      if (kind === 'number' && rightKind === 'number') return { cel: infix, ...LOOSE, values: [1] }
      break
    case '~':
      return { cel: `${textual(left)} + ${textual(right)}`, ...LOOSE, values: ['text'] }
  }
  throw new Untold(`'${operator}' between ${kind} and ${rightKind}`)
}

function textual(value: Meaning): string {
  const printable = printed(value)
  return kindOf(printable) === 'text' ? operand(printable) : `string(${printable.cel})`
}

/** Translates a comparison of the OS family or distribution, such as `== "Debian"` or `in ["Debian", "RedHat"]`. */
function machineTypeCondition(
  buildTest: NonNullable<Meaning['testMachineType']>,
  operator: string,
  { values = [] }: Meaning,
): Meaning {
  const wanted = operator === 'in' ? values[0] : values
  if (!['==', '!=', 'in'].includes(operator) || !Array.isArray(wanted) || wanted.length === 0)
    throw new Untold(`'${operator}' is not supported for the OS family or distribution`)
  const cel = (wanted as readonly Json[]).map(value => {
    const test = buildTest(shown(value))
    if (test === undefined) throw new Untold(`'${shown(value)}' is not known here`)
    return test
  })
  const anyMatch = cel.filter(test => test !== 'false').join(' || ')
  if (anyMatch === '') return literal(operator === '!=')
  if (operator !== '!=') return { cel: anyMatch, ...LOOSE, values: [true, false] }
  return { cel: `!(${anyMatch})`, values: [true, false] }
}

function tested({ of: subject, name }: Expression & { is: 'test' }, names: Names): Meaning {
  if (name !== 'defined' && name !== 'undefined') throw new Untold(`the test '${name}'`)
  const { cel, missing } = translate(subject, names)
  const isWanted = name === 'defined'
  if (missing !== 'some') return literal((missing === undefined) === isWanted)
  return { cel: `${isWanted ? '' : '!'}has(${cel})`, values: [true, false] }
}

/** Maps Python string methods to their CEL name and a sample result. */
const METHODS: { readonly [name: string]: readonly [string, Json] } = {
  split: ['split', ['text']],
  startswith: ['startsWith', true],
  endswith: ['endsWith', true],
}

function called({ of: callee, given: args, named }: Expression & { is: 'call' }, names: Names): Meaning {
  const name =
    callee.is === 'name'
      ? callee.name
      : callee.is === 'member' && callee.at.is === 'value'
        ? String(callee.at.value)
        : ''
  const [celMethod, sampleResult] = METHODS[name] ?? []
  const [firstArg, ...otherArgs] = args
  if (
    callee.is === 'member' &&
    celMethod !== undefined &&
    firstArg !== undefined &&
    otherArgs.length === 0 &&
    Object.keys(named).length === 0
  ) {
    const [receiver, argument] = [there(translate(callee.of, names)), there(translate(firstArg, names))]
    if (kindOf(receiver) === 'text' && kindOf(argument) === 'text')
      return { cel: `${operand(receiver)}.${celMethod}(${argument.cel})`, values: [sampleResult ?? null] }
  }
  throw new Untold(`a call of '${name}'`)
}

function filtered(
  { of: inputNode, name, given: args, named }: Expression & { is: 'filter' },
  names: Names,
): Meaning {
  const input = translate(inputNode, names)
  const [first, ...more] = args.map(inner => translate(inner, names))
  if (Object.keys(named).length > 0) throw new Untold(`the filter '${name}' with names`)
  if ((name === 'default' || name === 'd') && more.length === 0) {
    if (input.missing === undefined) return input
    const otherwise = first ?? literal('')
    if (input.missing === 'all') return otherwise
    if (otherwise.isOmitted)
      throw new Untold(`'${input.cel}' is defined for some hosts or items and omitted for others`)
    return {
      cel: `has(${input.cel}) ? ${operand(input)} : ${operand(there(otherwise))}`,
      ...LOOSE,
      ...both(input, otherwise),
    }
  }
  there(input)
  if (input.isSecret) throw new Untold(`the filter '${name}' on a secret`)
  const kind = kindOf(input)
  const call = (method: string, value: Json): Meaning => ({
    cel: `${operand(input)}.${method}`,
    values: [value],
  })
  if (args.length === 0) {
    if (name === 'int' && kind === 'number') return input
    if (name === 'int' && kind === 'text') return { cel: `int(${input.cel})`, values: [1] }
    if (name === 'string' && kind === 'text') return input
    if (name === 'string') return { cel: textual(input), values: ['text'] }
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
    if (areTexts) return call(`join(${first === undefined ? '' : there(first).cel})`, 'text')
  }
  throw new Untold(`the filter '${name}'`)
}
