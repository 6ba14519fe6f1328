import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { type Data, isKnownOnlyAtRunTime, isList, isDeferred, type DataMap, DeferredValue } from './data.ts'
import { StepError } from '../errors.ts'
import type { Scope } from './scope.ts'

/**
 * A condition to be evaluated at run time, with a snapshot of its inputs.
 * Inputs that are not known yet are stored as references.
 */
export type DeferredCondition = { readonly when: string; readonly seen: { readonly [name: string]: Json } }

/**
 * The inputs of an expression: the variables it uses (`reads`), the facts it uses (`asks`, where '' means any)
 * and its top-level names.
 */
interface ExpressionInputs {
  readonly reads: readonly string[]
  readonly asks: readonly string[]
  readonly names: ReadonlySet<string>
}

/** Returns the inputs that are known only at run time, by their name in the expression, such as 'facts.token'. */
export function findLateInputs(
  { reads, asks }: ExpressionInputs,
  { vars, facts }: Scope,
): ReadonlyMap<string, DeferredValue> {
  const found = new Map<string, DeferredValue>()
  const collect = (section: string, values: DataMap, names: readonly string[]): void => {
    for (const name of names) {
      const value = values[name]
      if (value instanceof DeferredValue && isKnownOnlyAtRunTime(value.value))
        found.set(`${section}.${name}`, value)
    }
  }
  if (reads.length > 0) collect('vars', vars, reads)
  if (facts !== undefined) collect('facts', facts, asks.includes('') ? Object.keys(facts) : asks)
  return found
}

/**
 * Resolves an expression that merely refers to a run-time value or one of its fields.
 * @throws StepError if it computes with such a value
 */
export function resolveLateReference(
  source: string,
  late: ReadonlyMap<string, DeferredValue>,
): DeferredValue {
  const expression = source.trim()
  const [name = '', deferred] =
    [...late].find(([lateName]) => expression === lateName || expression.startsWith(`${lateName}.`)) ?? []
  const { value } = deferred ?? {}
  if (deferred !== undefined && expression === name) return deferred
  if (typeof value === 'object' && 'fact' in value && /^[\w.]+$/.test(expression)) {
    const pick = `${value.pick}${expression.slice(name.length)}`
    if (isObject(value.fact.args) && value.fact.args['format'] === 'json')
      return new DeferredValue(pick, { ...value, pick })
  }
  throw new StepError(
    'RB0921',
    [],
    `'${expression}' needs '${[...late.keys()].join("' and '")}', known only later: nothing can be made of it before`,
    `write \${{ ${[...late.keys()][0] ?? ''} }} by itself, or let the command of the fact do it`,
  )
}

/** Returns the values that an expression reads. @throws StepError if one of them is a secret */
export function snapshotInputs(
  { reads, asks, names }: ExpressionInputs,
  scope: Scope,
): DeferredCondition['seen'] {
  const { host, machine, hosts, roles, item, vars, facts = {} } = scope
  const pickMembers = (from: DataMap, wanted: readonly string[]): DataMap =>
    Object.fromEntries(Object.entries(from).filter(([name]) => wanted.includes('') || wanted.includes(name)))
  const inputs: { readonly [name: string]: unknown } = {
    host,
    machine,
    hosts: names.has('hosts') ? hosts.map(view => ({ ...view, ...(view.vars && { vars: view.vars }) })) : [],
    roles,
    item,
    vars: pickMembers(vars, reads),
    facts: pickMembers(facts, asks),
  }
  return Object.fromEntries(
    Object.entries(inputs)
      .filter(([name, value]) => names.has(name) && value !== undefined)
      .map(([name, value]) => [name, toStorableJson(value as Data)]),
  )
}

function toStorableJson(value: Data): Json {
  if (isDeferred(value)) {
    const late = value.value
    // Request the value as JSON, so that it keeps its type.
    if (
      typeof late === 'object' &&
      'fact' in late &&
      late.pick === value.reference &&
      isKnownOnlyAtRunTime(late)
    )
      return { fact: { ...late.fact }, pick: 'json' }
    throw new StepError(
      'RB0906',
      [],
      'a secret cannot be used in a condition, because the result would reveal something about it',
    )
  }
  if (typeof value !== 'object' || value === null) return value
  if (isList(value)) return value.map(toStorableJson)
  return Object.fromEntries(Object.entries(value).map(([name, child]) => [name, toStorableJson(child)]))
}
