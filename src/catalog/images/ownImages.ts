import type { HostName, StepId } from '../../plan/step.ts'
import type { Release } from './release.ts'

/**
 * Splits step ids into three groups:
 * - `of`: steps that fetch this product's images, by host.
 * - `beside`: steps that fetch another product's images, by host.
 * - `others`: all remaining steps.
 */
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
