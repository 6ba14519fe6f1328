import { skipStepIf } from '../../os/steps.ts'
import { getProperty } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, FactRef, HostName, Json, Step, Value } from '../../plan/step.ts'
import { CONDITION_FACT, DeferredValue, LATER_FACT, COMPUTED_FACT } from './data.ts'
import { MASKED_SECRET, PLAIN_MAP } from './deferredExpressions.ts'
import { watchDoubts } from './doubts.ts'
import { getUntypedLanguage } from './expression.ts'
import { parseWithLargeIntegers } from './largeIntegers.ts'
import type { Scope, DeferredCondition } from './scope.ts'
import { printValue } from './functionValues.ts'

/** A reference to a fact that is read during the run. For `facts.config.port`, `memberPath` is ['port']. */
type RuntimeReference = Extract<Value, { readonly fact: FactRef }> & {
  readonly memberPath?: readonly string[]
}

function isRuntimeReference(value: unknown): value is RuntimeReference {
  const { fact, pick } = (value ?? {}) as Partial<RuntimeReference>
  return typeof pick === 'string' && fact?.fact === LATER_FACT
}

/** A placeholder has the form `\0INDEX\0`. The pattern below matches it after JSON encoding. */
const toPlaceholder = (index: number): string => `\0${index}\0`
const PLACEHOLDER_IN_JSON = /"\\u0000(\d+)\\u0000"/

function buildJsonTextWithGapsForRuntimeValues(json: Json): Value {
  const runtimeValues: RuntimeReference[] = []
  const textWithPlaceholders = JSON.stringify(json, (_, value: unknown) => {
    if (!isRuntimeReference(value)) return value
    runtimeValues.push(value)
    return toPlaceholder(runtimeValues.length - 1)
  })
  const textsAndRuntimeValues = textWithPlaceholders.split(PLACEHOLDER_IN_JSON).map((piece, position) => {
    const isIndexFromPlaceholder = position % 2 === 1
    return isIndexFromPlaceholder ? runtimeValues[Number(piece)] : piece
  })
  return { join: textsAndRuntimeValues.filter(part => part !== undefined) }
}

/** Extracts a condition's inputs from the host's output. The host prints whole facts, so `facts.config.port` is looked up here. */
function pickMembers(planned: Json | undefined, printed: Json, readSecret: ReadSecret): unknown {
  if (planned === MASKED_SECRET) return new DeferredValue(MASKED_SECRET)
  if (isRuntimeReference(planned)) return (planned.memberPath ?? []).reduce(requireMember, printed)
  const secret = getProperty(planned, 'secret')
  if (typeof secret === 'string' && Object.keys(planned ?? {}).length === 1) return readSecret(secret)
  if (Array.isArray(planned))
    return (printed as readonly Json[]).map((item, i) => pickMembers(planned[i] as Json, item, readSecret))
  if (!isObject(printed)) return printed
  const members = mapValues(printed, (item, name) =>
    pickMembers(getProperty(planned, name), item, readSecret),
  )
  return PLAIN_MAP in members ? Object.fromEntries(members[PLAIN_MAP] as [string, unknown][]) : members
}

type ReadSecret = (reference: string) => unknown

/** Leaves a secret unresolved. Used when evaluating the expressions in a step's message, which must not depend on a secret. */
const leaveUnknown: ReadSecret = reference => new DeferredValue(reference)

function requireMember(value: Json, name: string): Json {
  const member = Array.isArray(value) ? (value as readonly Json[])[Number(name)] : getProperty(value, name)
  if (member === undefined) throw new Error(`the JSON read from the host has no field '${name}'`)
  return member
}

/**
 * A query that evaluates `when` conditions during the run. The host just echoes the input values, and runbook evaluates them.
 * The values of secrets are never sent to the host.
 */
export const conditionFact: Fact = {
  name: CONDITION_FACT,
  subject(args, host) {
    const conditions = (getProperty(args, 'all') ?? []) as unknown as readonly DeferredCondition[]
    return `the condition '${conditions.map(({ when }) => when).join(' && ')}' on ${host}`
  },
  about:
    "Whether all conditions that depend on an earlier step's result are true. Args {all: [{when, seen}]} lists each condition with the values that it reads.",
  scope: 'cluster',
  probe: args => ({
    argv: ['cat'],
    stdin: buildJsonTextWithGapsForRuntimeValues(getProperty(args, 'all') ?? []),
  }),
  parse: ({ code, stdout }, args, _masked, _report, readSecret) =>
    code === 0 ? readExpressions(stdout, args, readSecret).every(evaluateCondition) : undefined,
}

export function evaluateCondition(condition: DeferredCondition): boolean {
  const holds = evaluateDeferred(condition)
  if (typeof holds !== 'boolean') throw new Error(`'${condition.when}' does not evaluate to true or false`)
  return holds
}

/**
 * A host query that evaluates an expression in a step's `message` at run time. As with `when` conditions, the host just prints
 * the input values, and runbook evaluates the expression.
 */
export const computedFact: Fact = {
  name: COMPUTED_FACT,
  subject: (_, host) => `a value for a message on ${host}`,
  about:
    "The result of an expression that depends on an earlier step's result, args {all: [{when, seen}]}: {value}, as a string.",
  scope: 'cluster',
  picks: { value: 'cat' },
  probe: args => conditionFact.probe(args),
  parse: ({ code, stdout }, args) =>
    code === 0
      ? {
          value: readExpressions(stdout, args)
            .map(one => printValue(evaluateDeferred(one)))
            .join(''),
        }
      : undefined,
}

export function readExpressions(
  printed: string,
  args: Json | undefined,
  readSecret = leaveUnknown,
): readonly DeferredCondition[] {
  const values = parseWithLargeIntegers(printed, BigInt) as Json
  return pickMembers(getProperty(args, 'all'), values, readSecret) as DeferredCondition[]
}

export function evaluateDeferred({ when, seen: inputs }: DeferredCondition): unknown {
  const emptyScope = { host: { port: 0 }, machine: {}, vars: {}, facts: {}, hosts: [], roles: {} }
  const scope = { ...emptyScope, ...inputs } as unknown as Scope
  const { result, doubts } = watchDoubts(() => getUntypedLanguage().withItemVariable.evaluate(when, scope))
  if (doubts.some(({ about }) => about === 'comparedSecret'))
    throw new Error(`the expression '${when}' compares a secret, whose value is not available here`)
  return result
}

const getInputs = (condition: DeferredCondition): Json => condition.seen

export function buildSkipCheck(host: HostName, conditions: readonly DeferredCondition[]): Check {
  return { fact: conditionFact.name, host, args: { all: conditions }, is: false }
}

/** Adds to a step the `when` conditions and the `forEach` loop that cannot be evaluated until run time. */
export function addRuntimeDecisions(drafted: Step, all: readonly DeferredCondition[], scope: Scope): Step {
  const step = scope.loop ? { ...drafted, loop: scope.loop } : drafted
  const conditions = all.filter(({ when }) => when !== scope.loopFilter)
  if (conditions.length === 0) return step
  return {
    ...step,
    ...skipStepIf(buildSkipCheck(step.host, conditions)),
    ...buildOnlyIfNoteForPlan(conditions),
  }
}

function buildOnlyIfNoteForPlan(conditions: readonly DeferredCondition[]): Pick<Step, 'given'> {
  const condition = conditions.map(({ when }) => when).join(' && ')
  const [queryToShow] = conditions.map(getInputs).flatMap(collectRuntimeFactQueries)
  return queryToShow ? { given: { condition, ask: queryToShow } } : {}
}

export function collectRuntimeFactQueries(value: Json): readonly FactRef[] {
  if (isRuntimeReference(value)) return [value.fact]
  if (Array.isArray(value)) return (value as readonly Json[]).flatMap(collectRuntimeFactQueries)
  return isObject(value) ? Object.values(value).flatMap(collectRuntimeFactQueries) : []
}
