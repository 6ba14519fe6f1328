import type { Json } from '../../plan/step.ts'
import {
  allOf,
  asOperand,
  type CelValue,
  createCall,
  createCelTernary,
  createCompound,
  createCondition,
  createLiteral,
  negate,
  requireOperand,
  requireStandaloneValue,
  stringifyValue,
  asAlwaysDefined,
  getDefinedCondition,
} from './celValue.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import { translateFilter } from './filters.ts'
import { translateTest } from './jinjaTests.ts'
import { translateCall } from './methods.ts'
import { translateBinaryOperation } from './operators.ts'
import type { Scope } from './scope.ts'
import { SECRET_ASSUMED_NOT_EMPTY } from './secretValues.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList } from './variables.ts'

/** Tests that were written as filters before Ansible 2.9, as in `result | failed`. */
const FORMER_FILTERS = /^(failed|failure|skipped|succeeded|success|match|search|version_compare)$/

export function translateJinja(source: string, scope: Scope): CelValue {
  return translateExpression(parseJinjaExpression(source), scope)
}

/** Translates a `when` condition, or a list of conditions that must all hold. */
export function translateCondition(when: Json | undefined, scope: Scope): string {
  const terms: string[] = []
  for (const condition of asList(when)) {
    const text = stringifyValue(condition)
    const expression = /^\s*\{\{([^{}]*)\}\}\s*$/.exec(text)?.[1] ?? rewriteMustachesAsPlainJinja(text, scope)
    if (/\{\{|\{%/.test(expression))
      throw new UnsupportedError(`'${expression}' contains a nested expression`)
    const termScope = terms.length === 0 ? scope : scope.with({ isUnconditional: false })
    terms.push(toCelCondition(translateJinja(expression, termScope), scope))
    if (terms.includes('false')) break
  }
  return allOf(terms)
}

const MUSTACHE = /\{\{([^{}]*)\}\}/g
const STRING_OR_MUSTACHE = /(['"])((?:\{\{[^{}]*\}\}|(?!\1)[^\\]|\\.)*)\1|\{\{([^{}]*)\}\}/g

/**
 * Rewrites `{{ … }}` inside a `when` condition as plain Jinja. For example, `a == "v{{ b }}"` becomes a string concatenation.
 * Only numbers and quoted strings can be rewritten safely, because Ansible pastes the value in as source text.
 */
function rewriteMustachesAsPlainJinja(condition: string, scope: Scope): string {
  if (!condition.includes('{{')) return condition
  return condition.replaceAll(STRING_OR_MUSTACHE, (match, quote: string, body: string, unquoted?: string) => {
    if (unquoted === undefined) return body.includes('{{') ? toJinjaConcatenation(body, quote) : match
    const isNumber = scope.kindOf(translateJinja(unquoted, scope)) === 'number'
    return isNumber ? `(${unquoted})` : match
  })
}

function toJinjaConcatenation(template: string, quote: string): string {
  const spliceIn = (_: string, expression: string): string => `${quote} ~ (${expression}) ~ ${quote}`
  return `(${quote}${template.replaceAll(MUSTACHE, spliceIn)}${quote})`
}

/** Converts a value to a condition by Python's rules: false, 0, None and empty values are false. */
export function toCelCondition(value: CelValue, scope?: Scope): string {
  if (value.condition !== undefined) return value.condition
  if (value.whyTreatedAsSecret !== undefined)
    throw new UnsupportedError(`${value.whyTreatedAsSecret}, and a condition cannot read a secret`)
  if (value.isSecret) {
    scope?.warnOutcomeMayDiffer(SECRET_ASSUMED_NOT_EMPTY)
    return 'true'
  }
  const { cel, constant } = requireOperand(value)
  if (constant !== undefined && typeof constant !== 'object') return String(Boolean(constant))
  const isAlreadyBoolean = (scope?.kindOf(value) ?? value.kind) === 'truth'
  return isAlreadyBoolean ? cel : `truthy(${cel})`
}

/** Converts a value to a string that CEL's string functions accept. */
export function toCelString(value: CelValue, scope: Scope): CelValue {
  const { constant } = requireOperand(value)
  if (typeof constant === 'number' && value.kind === 'number') return createLiteral(String(constant))
  return scope.kindOf(value) === 'text' ? value : createCall('toText', [value], 'text')
}

/** Wraps a value so that it prints as in Jinja, for example `True` instead of `true`. */
export function toPythonStyleText(value: CelValue, scope: Scope): CelValue {
  if (value.isSecret) return value
  const kind = scope.kindOf(requireOperand(value))
  if (typeof value.constant === 'boolean') return createLiteral(value.constant ? 'True' : 'False')
  return kind === 'text' || kind === 'number' ? value : createCall('text', [value], 'text')
}

const MAP_METHODS = /^(clear|copy|fromkeys|get|items|keys|pop|popitem|setdefault|update|values)$/

export function translateExpression(node: Expression, scope: Scope): CelValue {
  const read = (inner: Expression): CelValue => requireOperand(translateExpression(inner, scope))
  switch (node.is) {
    case 'value':
      return node.isFloat && Number.isInteger(node.value)
        ? { cel: `${node.value}.0`, kind: 'float' }
        : createLiteral(node.value)
    case 'name':
      return scope.resolve(node.name)
    case 'list': {
      const items = node.items.map(read)
      return items.every(({ constant }) => constant !== undefined)
        ? createLiteral(items.map(({ constant }) => constant ?? null))
        : { cel: `[${items.map(({ cel }) => cel).join(', ')}]`, kind: 'list' }
    }
    case 'map': {
      const members = node.entries.map(([key, value]) => `${asOperand(read(key))}: ${read(value).cel}`)
      return { cel: `{${members.join(', ')}}`, kind: 'map' }
    }
    case 'member': {
      const key = read(node.at)
      if (node.hasDot && MAP_METHODS.test(stringifyValue(key.constant)))
        scope.warn(
          `'.${stringifyValue(key.constant)}' is read as a key; in Ansible it is a dict method, so it is always defined and true`,
        )
      return translateMember(translateExpression(node.of, scope), key, scope)
    }
    case 'slice':
      return createCall('slice', [node.of, node.from, node.to].map(read))
    case 'not':
      return createCondition(negate(toCelCondition(translateExpression(node.of, scope), scope)))
    case 'negative': {
      const inner = read(node.of)
      if (typeof inner.constant === 'number') return createLiteral(-inner.constant)
      return createCompound(`-${asOperand(inner)}`, inner.kind)
    }
    case 'binary':
      return translateBinaryOperation(node, scope)
    case 'choice':
      return translateInlineIf(node, scope)
    case 'test':
    case 'filter': {
      const subject = translateExpression(node.of, scope)
      return node.is === 'test' || FORMER_FILTERS.test(node.name)
        ? createCondition(translateTest(subject, node.name, node, scope))
        : translateFilter(subject, node.name, node, scope)
    }
    case 'call':
      return translateCall(node, scope)
  }
}

function translateInlineIf(
  { when: conditionNode, yes: thenNode, no: elseNode }: Expression & { is: 'choice' },
  scope: Scope,
): CelValue {
  const condition = toCelCondition(translateExpression(conditionNode, scope), scope)
  const branchScope = scope.with({ isUnconditional: false })
  const translateBranch = (node: Expression | undefined): CelValue => {
    if (node === undefined) return createLiteral('')
    return asAlwaysDefined(requireStandaloneValue(translateExpression(node, branchScope)))
  }
  if (condition === 'true' || condition === 'false')
    return translateBranch(condition === 'true' ? thenNode : elseNode)
  const choice = createCelTernary(condition, translateBranch(thenNode), translateBranch(elseNode))
  return elseNode === undefined ? { ...choice, definedIf: condition } : choice
}

/** Translates Jinja's field access `a.b` or `a[b]` to CEL, with a test for whether the field exists. */
export function translateMember(container: CelValue, key: CelValue, scope: Scope): CelValue {
  if (container.readField !== undefined) return container.readField(key)
  if (container.isSecret) throw new UnsupportedError('reading a field of a secret is not supported')
  const { constant } = key
  const of = asOperand(container)
  if (typeof constant === 'number' && scope.kindOf(container) === 'text')
    return createCall('slice', [container, key, constant === -1 ? 'null' : String(constant + 1)], 'text')
  const isField = typeof constant === 'string' && /^(?!(in|true|false|null)$)[A-Za-z_]\w*$/.test(constant)
  const index =
    typeof constant === 'number' && constant < 0 ? `size(${container.cel}) - ${-constant}` : key.cel
  // Wrap a list in `dyn` to hide its item type from CEL's type checker, which would reject a later `orValue(null)`.
  const optional = `${container.optional ?? (container.kind === 'list' ? `dyn(${container.cel})` : of)}${isField ? `.?${constant}` : `[?${index}]`}`
  const cel = `${of}${isField ? `.${constant}` : `[${index}]`}`
  const isPath = isField && container.optional === undefined && /^[\w.]+$/.test(cel)
  const outer = container.optional === undefined ? getDefinedCondition(container) : 'true'
  return {
    cel,
    definedIf: allOf([outer, isPath ? `has(${cel})` : `${optional}.hasValue()`]),
    ...(outer === 'true' && { optional }),
    ...(container.onUse !== undefined && { onUse: container.onUse }),
  }
}
