import { mapValues } from '../../plan/collections.ts'
import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { type Data, isKnownOnlyAtRunTime, isList, isDeferred, type DataMap, DeferredValue } from './data.ts'
import { StepError, LateValueError } from '../errors.ts'
import type { Scope, DeferredCondition } from './scope.ts'

/** Stands for "any variable or fact" in the list of an expression's inputs. Needed for computed names, as in `vars[name]`. */
export const ANY_NAME = ''

/** The names that an expression reads: variables, entries of `facts:` and top-level identifiers such as 'machine'. */
export interface ExpressionInputs {
  readonly varNames: readonly string[]
  readonly factNames: readonly string[]
  readonly names: ReadonlySet<string>
}

/** Returns the inputs that are known only at run time, by their name in the expression, such as 'facts.token'. */
export function findExpressionInputsKnownOnlyAtRunTime(
  { varNames, factNames, names }: ExpressionInputs,
  { vars, facts, item }: Scope,
): ReadonlyMap<string, DeferredValue> {
  const runtimeInputs = new Map<string, DeferredValue>()
  const collect = (section: string, values: DataMap, wanted: readonly string[]): void => {
    for (const name of wanted) {
      const value = values[name]
      if (value instanceof DeferredValue && isKnownOnlyAtRunTime(value.value))
        runtimeInputs.set(`${section}.${name}`, value)
    }
  }
  if (names.has('item') && item instanceof DeferredValue && item.reference === 'item')
    runtimeInputs.set('item', item)
  if (varNames.length > 0) collect('vars', vars, varNames)
  if (facts !== undefined)
    collect('facts', facts, factNames.includes(ANY_NAME) ? Object.keys(facts) : factNames)
  return runtimeInputs
}

/** True if the value is or contains a fact that is known only at run time. */
export function hasRuntimeValue(value: unknown): boolean {
  if (value instanceof DeferredValue) return isKnownOnlyAtRunTime(value.value)
  return typeof value === 'object' && value !== null && Object.values(value).some(hasRuntimeValue)
}

/** Stored in place of a secret that a run-time condition receives but must not read. */
export const MASKED_SECRET = '(a secret that no condition reads)'

/**
 * A plain map can look like one of our serialized references, for example if JSON from a host has a key named `secret`. To escape
 * such a map, we store its entries under this key.
 */
export const PLAIN_MAP = '(entries)'

/**
 * Turns an expression such as `facts.token`, whose value is known only at run time, into a reference to that value.
 * Throws if the expression does more than name the value, as in `facts.port + 1`.
 */
export function resolveRuntimeReference(
  source: string,
  runtimeInputs: ReadonlyMap<string, DeferredValue>,
): DeferredValue {
  const expression = source.trim().replaceAll(/\[(\d+)\]/g, '.$1')
  const [name = '', deferred] =
    [...runtimeInputs].find(
      ([lateName]) => expression === lateName || expression.startsWith(`${lateName}.`),
    ) ?? []
  const { value } = deferred ?? {}
  if (deferred !== undefined && expression === name) return deferred
  if (typeof value === 'object' && 'fact' in value && /^[\w.]+$/.test(expression)) {
    const pick = `${value.pick}${expression.slice(name.length)}`
    if (isObject(value.fact.args) && value.fact.args['format'] === 'json')
      return new DeferredValue(pick, { ...value, pick })
  }
  throw new LateValueError(
    'RB0921',
    [],
    `'${source.trim()}' needs '${[...runtimeInputs.keys()].join("' and '")}', which is known only during the run, so the plan cannot compute with it`,
    runtimeInputs.has('item')
      ? "write ${{ item }} or ${{ item.KEY }} by itself, and compute in 'forEach', as in lines(facts.NAME).map(x, x.trim())"
      : `write \${{ ${[...runtimeInputs.keys()][0] ?? ''} }} by itself, as in a command's 'stdin', and do the computation or the loop in the command`,
  )
}

export function snapshotInputs(
  { varNames, factNames, names }: ExpressionInputs,
  scope: Scope,
  masksSecrets: boolean,
): DeferredCondition['seen'] {
  const { host, machine, hosts, roles, item, vars, facts = {} } = scope
  const pickMembers = (from: DataMap, wanted: readonly string[]): DataMap =>
    Object.fromEntries(
      Object.entries(from).filter(([name]) => wanted.includes(ANY_NAME) || wanted.includes(name)),
    )
  const inputs: { readonly [name: string]: unknown } = {
    host,
    machine,
    hosts: names.has('hosts') ? hosts.map(view => ({ ...view, ...(view.vars && { vars: view.vars }) })) : [],
    roles,
    item,
    vars: pickMembers(vars, varNames),
    facts: pickMembers(facts, factNames),
  }
  return Object.fromEntries(
    Object.entries(inputs)
      .filter(([name, value]) => names.has(name) && value !== undefined)
      .map(([name, value]) => [name, serializeConditionInput(value as Data, masksSecrets)]),
  )
}

function serializeConditionInput(value: Data, masksSecrets: boolean): Json {
  if (isDeferred(value)) {
    const { value: factOrSecret } = value
    // Pass the whole fact as JSON, so that numbers and lists keep their types. The wanted member is selected later.
    if (typeof factOrSecret === 'object' && 'fact' in factOrSecret && isKnownOnlyAtRunTime(factOrSecret)) {
      const [_section, _name, ...memberPath] = factOrSecret.pick.split('.')
      return { fact: { ...factOrSecret.fact }, pick: 'json', ...(memberPath.length > 0 && { memberPath }) }
    }
    if (masksSecrets) return MASKED_SECRET
    if (typeof factOrSecret === 'object' && 'secret' in factOrSecret) return factOrSecret
    const help = "pass it in 'env' to a command that compares it"
    throw new StepError('RB0906', [], 'a secret that a host prints cannot be used in a condition', help)
  }
  if (typeof value !== 'object' || value === null) return value
  if (isList(value)) return value.map(item => serializeConditionInput(item, masksSecrets))
  const members = mapValues(value, member => serializeConditionInput(member, masksSecrets))
  const looksLikeReference = typeof value['secret'] === 'string' || ('fact' in value && 'pick' in value)
  return looksLikeReference ? { [PLAIN_MAP]: Object.entries(members) } : members
}
