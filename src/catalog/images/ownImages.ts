import type { HostName, StepId } from '../../plan/step.ts'
import type { Release } from './release.ts'

/** Groups step ids by host into downloads of this product's images (`of`) and of another product's (`beside`). The rest are `others`. */
export function partitionImageSteps(stepIds: readonly StepId[], product: Release['product']) {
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
