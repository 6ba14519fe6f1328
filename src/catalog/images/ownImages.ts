import type { HostName, StepId } from '../../plan/step.ts'
import type { Release } from './release.ts'

/** Splits step ids into this product's image steps (`of`), other image steps (`beside`) and the rest. */
export function partitionImageSteps(
  stepIds: readonly StepId[],
  product: Release['product'],
): {
  readonly of: ReadonlyMap<HostName, readonly StepId[]>
  readonly beside: ReadonlyMap<HostName, readonly StepId[]>
  readonly others: readonly StepId[]
} {
  const of = new Map<HostName, StepId[]>()
  const beside = new Map<HostName, StepId[]>()
  const others: StepId[] = []
  for (const id of stepIds) {
    const [, host, stepProduct] = /^images\.(?:pull|load)@([^:]+):(\w+)-/.exec(id) ?? []
    if (host === undefined) others.push(id)
    else {
      const group = stepProduct === product ? of : beside
      group.set(host, [...(group.get(host) ?? []), id])
    }
  }
  return { of, beside, others }
}
