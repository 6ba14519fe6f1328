import type { Json } from '../../plan/step.ts'
import { translateCondition, translateExpression } from './cel.ts'
import {
  allOf,
  type CelValue,
  createCall,
  fromPlaybookValue,
  requireOperand,
  stringifyValue,
  hasOnlyFields,
} from './celValue.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import { translateLoopToCel } from './loops.ts'
import { assignVariable, resolveIgnoringRoleParams } from './names.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { convertValue } from './strings.ts'
import { fallBackIfUnsupported, UnsupportedError } from './unsupported.ts'
import { asList, asMap, type VariableValue } from './variables.ts'

/** Handles an Ansible `set_fact` task. With `when: NAME is not defined`, the value becomes an overridable default. */
export function setFacts(
  task: VariableMap,
  args: VariableMap,
  enclosingCondition: string,
  scope: Scope,
): void {
  const { cacheable, ...values } = args
  const { setByTasks } = scope.fields.store
  const before = new Map(setByTasks)
  // Evaluate all values of a `set_fact` task against the variables from before the task, as Ansible does.
  const after = Object.entries(values).map(([name, raw]) => {
    if (!/^[A-Za-z_]\w*$/.test(name)) throw new UnsupportedError(`'${name}' is not a valid variable name`)
    if (scope.fields.loopVars.size > 0) checkAssignmentInLoop(name, raw, scope)
    const isUndefinedTest = (term: Json): boolean =>
      new RegExp(`^\\s*${name} is (not defined|undefined)\\s*$`).test(stringifyValue(term))
    const terms = asList(task['when'])
    const isDefault = Object.keys(values).length === 1 && terms.some(isUndefinedTest)
    const taskCondition = translateCondition(
      isDefault ? terms.filter(term => !isUndefinedTest(term)) : terms,
      scope,
    )
    const when = allOf([enclosingCondition, taskCondition])
    const truth = coerceTemplatedYesNo(name, raw, scope)
    if (truth === undefined) assignVariable(name, coerceLiteralYesNo(raw), when, scope, isDefault)
    else assignVariable(name, '{{ result }}', when, scope.withLocal('result', truth), isDefault)
    const result = setByTasks.get(name)
    const old = before.get(name)
    if (old === undefined) setByTasks.delete(name)
    else setByTasks.set(name, old)
    return [name, result] as const
  })
  for (const [name, value] of after) if (value !== undefined) setByTasks.set(name, value)
}

/**
 * Throws if a `set_fact` inside a looped include reads the variable that it sets, as in `total: "{{ total + item }}"`.
 * After the conversion, each iteration is evaluated independently, and cannot see what an earlier iteration has set.
 */
function checkAssignmentInLoop(name: string, raw: Json, scope: Scope): void {
  const expressions = stringifyValue(raw).match(/\{[{%][^]*?[%}]\}/g) ?? []
  const mention = new RegExp(`(?<![\\w./'"])${name}\\b`)
  if (scope.fields.loopVars.has(name) || expressions.some(expression => mention.test(expression)))
    throw new UnsupportedError(
      `a looped 'set_fact' that reuses the previous value of '${name}' is not supported`,
    )
  scope.warn('the value is not carried from one item of the loop to the next')
}

export function markFactsSetInLoopAsUnusable(
  afterLoop: Map<string, VariableValue>,
  beforeLoop: ReadonlyMap<string, VariableValue>,
): void {
  for (const [name, value] of afterLoop) {
    const isFromSetFact = 'cel' in value && !hasOnlyFields(value)
    if (isFromSetFact && value !== beforeLoop.get(name))
      afterLoop.set(name, { whyUnusable: 'is set inside a loop, and cannot be used after it' })
  }
}

const UNLESS_DEFINED = /^notlookup\('(ansible\.builtin\.)?varnames','\^'[+~]item\.key[+~]'\$'\)$/

/**
 * Converts a common idiom for defaults: a `set_fact` loop that turns each key of a map into a variable, unless the variable is
 * already defined. The map must come from `include_vars`.
 */
function spreadIncludedMap(task: VariableMap, enclosingCondition: string, scope: Scope): void {
  const { varsIncludes } = scope.fields.store
  const [, mapName = ''] = /^\{\{\s*(\w+)\s*\}\}$/.exec(stringifyValue(task['with_dict'])) ?? []
  const layer = varsIncludes.findLast(({ files }) =>
    files.some(({ values }) => Object.hasOwn(values, mapName)),
  )
  const when = asList(task['when']).map(stringifyValue).join().replaceAll(/\s/g, '').replaceAll('"', "'")
  if (layer === undefined || !UNLESS_DEFINED.test(when))
    throw new UnsupportedError("a 'set_fact' that takes variable names from a loop is not supported")
  const isUndefined = ([name]: readonly [string, Json]): boolean => {
    const current = resolveIgnoringRoleParams(name, scope)
    if (current?.definedIf !== undefined)
      throw new UnsupportedError(`'${name}' is defined on some hosts only`)
    return current === undefined
  }
  const files = layer.files.map(file => ({
    ...file,
    values: Object.fromEntries(Object.entries(asMap(file.values[mapName])).filter(isUndefined)),
  }))
  varsIncludes.push({ ...layer, when: allOf([layer.when, enclosingCondition]), files })
}

/** Handles `set_fact` in a loop, which appends to a list, adds to a map, or keeps the value of the last item. */
export function setFactInLoop(
  task: VariableMap,
  args: VariableMap,
  enclosingCondition: string,
  scope: Scope,
): void {
  const { cacheable, ...values } = args
  const [[name, raw] = ['', null], ...others] = Object.entries(values)
  const setsEachKey = `${name}${stringifyValue(raw)}`.replaceAll(/\s/g, '') === '{{item.key}}{{item.value}}'
  if (setsEachKey && others.length === 0) return spreadIncludedMap(task, enclosingCondition, scope)
  const unsupported = new UnsupportedError(
    "'set_fact' in a loop is supported only for building a list or a map",
  )
  if (others.length > 0 || !/^[A-Za-z_]\w*$/.test(name)) throw unsupported
  // The loop must not read the variable that it sets. In the converted loop, an iteration cannot see what earlier ones stored.
  const inLoop = scope.with({
    loopVars: new Map([[name, { whyUnusable: 'cannot be read in the loop that sets it' }]]),
  })
  const accumulation = parseAppendToVariable(name, raw)
  const { items, values: parts } = translateLoopToCel(task, inLoop, inner => {
    if (accumulation === undefined)
      return (
        coerceTemplatedYesNo(name, raw, inner) ??
        fromPlaybookValue(convertValue(coerceLiteralYesNo(raw), inner, [name]))
      )
    const part = translateExpression(accumulation.part, inner)
    if (accumulation.kind === 'list' && inner.kindOf(part) !== 'list') throw unsupported
    return accumulation.kind === 'list' ? part : createCall('entries', [requireOperand(part)])
  })
  const base = accumulation && requireOperand(translateExpression(accumulation.start, scope)).cel
  const pairs = `flatten(${parts}, 1).map(pair, [dyn(pair.key), dyn(pair.value)])`
  let result: CelValue = { cel: `slice(flatten([[null], ${parts}], 1), -1, null)[0]` }
  if (accumulation?.kind === 'list')
    result = { cel: `flatten([${base}, flatten(${parts}, 1)], 1)`, kind: 'list' }
  if (accumulation?.kind === 'map') result = { cel: `merge(${base}, toMap(${pairs}), false)`, kind: 'map' }
  const when = allOf([enclosingCondition, `size(${items}) > 0`])
  assignVariable(name, '{{ result }}', when, scope.withLocal('result', result), false)
}

interface Accumulation {
  readonly kind: 'list' | 'map'
  readonly start: Expression
  readonly part: Expression
}

const SINGLE_JINJA_EXPRESSION = /^\{\{((?:(?!\{\{)[^])*)\}\}\s*$/

/** Recognizes a `set_fact` value that extends its own variable: `{{ NAME + PART }}` or `{{ NAME | combine(PART) }}`. */
function parseAppendToVariable(name: string, raw: Json): Accumulation | undefined {
  const [, source] = SINGLE_JINJA_EXPRESSION.exec(stringifyValue(raw)) ?? []
  if (source === undefined) return undefined
  const node = parseJinjaExpression(source, true)
  const isSameVariable = (base: Expression): boolean =>
    base.is === 'filter'
      ? /^(d|default)$/.test(base.name) && isSameVariable(base.of)
      : base.is === 'name' && base.name === name
  if (node.is === 'binary' && node.operator === '+' && isSameVariable(node.left))
    return { kind: 'list', start: node.left, part: node.right }
  if (node.is !== 'filter' || node.name !== 'combine' || !isSameVariable(node.of)) return undefined
  const [part, ...extraArguments] = [...node.given, ...Object.values(node.named)]
  return part === undefined || extraArguments.length > 0 ? undefined : { kind: 'map', start: node.of, part }
}

const BOOLEAN_WORD = /^(true|false|yes|no)$/i
const isBooleanWord = (value: Json): boolean => typeof value === 'string' && BOOLEAN_WORD.test(value)

/**
 * Imitates Ansible's `set_fact`, which converts a result such as 'yes' to a boolean.
 * Returns undefined if no host needs the conversion.
 */
function coerceTemplatedYesNo(name: string, raw: Json, scope: Scope): CelValue | undefined {
  if (typeof raw !== 'string' || !/\{[{%]/.test(raw)) return undefined
  return fallBackIfUnsupported(undefined, () => {
    const { cel } = fromPlaybookValue(convertValue(raw, scope, [name]))
    const valuesOnHosts = scope.listValues(cel)
    if (!valuesOnHosts.some(isBooleanWord)) return undefined
    const yesOrNoTest = `toText(${cel}).matches("(?i)${BOOLEAN_WORD.source}")`
    const [asBoolean, unchanged] = [`dyn(isYes(${cel}))`, `dyn(${cel})`]
    return { cel: `(${yesOrNoTest} ? ${asBoolean} : ${unchanged})` }
  })
}

function coerceLiteralYesNo(raw: Json): Json {
  return isBooleanWord(raw) ? /^(true|yes)$/i.test(stringifyValue(raw)) : raw
}
