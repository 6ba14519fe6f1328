import { visitNestedObjects } from './collections.ts'
import type { StepForecast } from './forecast.ts'
import type { Command, FactRef, Plan, Step, StepId, Value } from './step.ts'

/** A value that is read from a host during the run, because it is unknown during planning. It is never stored. */
export interface RuntimeValue {
  readonly fact: string
  readonly host: string
  /** Dotted path of the value within the host's answer. */
  readonly pick: string
  /** The id of the step that makes this value available. */
  readonly step: StepId
  /** Whether the value becomes known after `step` has finished, or while `step` itself runs. */
  readonly when: 'after' | 'while'
  readonly usedBy: readonly StepId[]
}

/**
 * Name prefixes of the host queries that can be answered before any step has run.
 * 'os.' queries are about the operating system, and 'step.' queries belong to user-written steps.
 */
const PREEXISTING_FACT_PREFIXES = new Set(['os.', 'step.'])

/**
 * Lists the values that are unknown until some step has run, such as a join token, in order of first use.
 * To find the step that produces a value, we look at the steps' checks, in this order:
 * - the step that uses the value, if it checks the value's host query
 * - the first earlier step that checks that query
 * - the last earlier step that checks the same software, such as UCP, on the same host
 */
export function findRuntimeValues(plan: Plan, forecasts: readonly StepForecast[]): readonly RuntimeValue[] {
  const skippedSteps = new Set(forecasts.filter(({ will }) => will === 'hold').map(({ step }) => step))
  const valuesByKey = new Map<string, RuntimeValue & { readonly usedBy: StepId[] }>()
  const alreadyAvailable = new Set<string>()
  const producers = new ProducerIndex()
  for (const step of plan.steps) {
    if (skippedSteps.has(step.id)) continue
    for (const [key, { ref, pick }] of collectHostValuesUsedBy(step)) {
      if (alreadyAvailable.has(key)) continue
      const existing = valuesByKey.get(key)
      const lastProducer = step.knownAfter?.findLast(id => !skippedSteps.has(id))
      const source =
        existing ??
        (lastProducer === undefined ? producers.of(ref, step) : { step: lastProducer, when: 'after' })
      if (source === undefined) {
        alreadyAvailable.add(key)
        continue
      }
      const usedBy = existing?.usedBy ?? []
      usedBy.push(step.id)
      const { fact, host } = ref
      valuesByKey.set(key, { fact, host, pick, step: source.step, when: source.when, usedBy })
    }
    producers.add(step)
  }
  return [...valuesByKey.values()]
}

class ProducerIndex {
  readonly #firstStepByFact = new Map<string, StepId>()
  readonly #lastStepByProduct = new Map<string, StepId>()
  add({ id, goal }: Step): void {
    for (const { fact, host } of goal) {
      const key = `${fact}@${host}`
      if (!this.#firstStepByFact.has(key)) this.#firstStepByFact.set(key, id)
      this.#lastStepByProduct.set(`${factPrefix(fact)}@${host}`, id)
    }
  }
  of({ fact, host }: FactRef, consumer: Step): Pick<RuntimeValue, 'step' | 'when'> | undefined {
    if (consumer.goal.some(check => check.fact === fact && check.host === host))
      return { step: consumer.id, when: 'while' }
    const product = factPrefix(fact)
    const step =
      this.#firstStepByFact.get(`${fact}@${host}`) ??
      (PREEXISTING_FACT_PREFIXES.has(product) ? undefined : this.#lastStepByProduct.get(`${product}@${host}`))
    return step === undefined ? undefined : { step, when: 'after' }
  }
}

/** Returns 'ucp.' for 'ucp.node'. */
function factPrefix(fact: string): string {
  return fact.slice(0, fact.indexOf('.') + 1)
}

type HostValue = { readonly ref: FactRef; readonly pick: string }

function collectHostValuesUsedBy(step: Step): ReadonlyMap<string, HostValue> {
  const valuesByKey = new Map<string, HostValue>()
  visitNestedObjects(step.run, value => {
    const isFactReference = 'pick' in value && 'fact' in value && typeof value.fact === 'object'
    if (!isFactReference) return
    const { fact: ref, pick } = value as { readonly fact: FactRef; readonly pick: string }
    valuesByKey.set(`${ref.fact}@${ref.host} ${pick}`, { ref, pick })
  })
  return valuesByKey
}

export function listCommandValues({ argv, env = {}, stdin }: Command): readonly Value[] {
  return [...argv, ...Object.values(env), ...(stdin === undefined ? [] : [stdin])]
}
