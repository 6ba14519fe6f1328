import type { StepForecast } from './preview.ts'
import type { FactRef, Plan, Step, StepId } from './step.ts'

/** A value that is unknown during planning. It is read just before use and never stored. */
export interface RuntimeValue {
  readonly fact: string
  readonly host: string
  /** Dotted path into the answer. */
  readonly pick: string
  /** The step after which the value is known at the latest. */
  readonly step: StepId
  /** 'while' if the value becomes known during the very step that uses it. */
  readonly when: 'after' | 'while'
  /** The steps that use the value, in plan order. */
  readonly usedBy: readonly StepId[]
}

/** Name prefixes of the facts that exist before any step has run: operating system facts and the playbook's own facts. */
const PREEXISTING_FACT_PREFIXES = new Set(['os.', 'step.'])

/**
 * Lists the values that become known only during the run, in order of first use. The producing step is the first match of:
 * - the step that uses the value, if its goal checks the same fact
 * - the first earlier step whose goal checks that fact
 * - the last earlier step whose goal checks the same product on the same host
 * A value without a producing step is already available and is not listed.
 */
export function findRuntimeValues(plan: Plan, outlooks: readonly StepForecast[]): readonly RuntimeValue[] {
  const held = new Set(outlooks.filter(forecast => forecast.will === 'hold').map(forecast => forecast.step))
  const found = new Map<string, RuntimeValue & { readonly usedBy: StepId[] }>()
  const alreadyAvailable = new Set<string>()
  const producers = new ProducerIndex()
  for (const step of plan.steps) {
    if (held.has(step.id)) continue
    for (const { ref, pick } of listValuesResolvedAtRunTime(step)) {
      const key = `${ref.fact}@${ref.host} ${pick}`
      if (alreadyAvailable.has(key)) continue
      const known = found.get(key)
      const lastProducer = step.knownAfter?.findLast(id => !held.has(id))
      const source =
        known ??
        (lastProducer === undefined ? producers.of(ref, step) : { step: lastProducer, when: 'after' })
      if (source === undefined) {
        alreadyAvailable.add(key)
        continue
      }
      const usedBy = known?.usedBy ?? []
      usedBy.push(step.id)
      found.set(key, { fact: ref.fact, host: ref.host, pick, step: source.step, when: source.when, usedBy })
    }
    producers.add(step)
  }
  return [...found.values()]
}

/** Indexes the steps seen so far by the host facts that they establish. */
class ProducerIndex {
  readonly #first = new Map<string, StepId>()
  readonly #last = new Map<string, StepId>()
  add({ id, goal }: Step): void {
    for (const { fact, host } of goal) {
      const key = `${fact}@${host}`
      if (!this.#first.has(key)) this.#first.set(key, id)
      this.#last.set(`${factPrefix(fact)}@${host}`, id)
    }
  }
  of({ fact, host }: FactRef, consumer: Step): Pick<RuntimeValue, 'step' | 'when'> | undefined {
    if (consumer.goal.some(check => check.fact === fact && check.host === host))
      return { step: consumer.id, when: 'while' }
    const product = factPrefix(fact)
    const step =
      this.#first.get(`${fact}@${host}`) ??
      (PREEXISTING_FACT_PREFIXES.has(product) ? undefined : this.#last.get(`${product}@${host}`))
    return step === undefined ? undefined : { step, when: 'after' }
  }
}

/** Returns 'ucp.' for 'ucp.node'. */
function factPrefix(fact: string): string {
  return fact.slice(0, fact.indexOf('.') + 1)
}

/** Returns the distinct fact references in a step's operations. */
function listValuesResolvedAtRunTime(
  step: Step,
): readonly { readonly ref: FactRef; readonly pick: string }[] {
  const valuesByKey = new Map<string, { readonly ref: FactRef; readonly pick: string }>()
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    if ('pick' in value && 'fact' in value && typeof value.fact === 'object') {
      const { fact: ref, pick } = value as { readonly fact: FactRef; readonly pick: string }
      valuesByKey.set(`${ref.fact}@${ref.host} ${pick}`, { ref, pick })
    }
    Object.values(value).forEach(visit)
  }
  visit(step.run)
  return [...valuesByKey.values()]
}
