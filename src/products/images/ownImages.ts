import type { HostName, StepId } from '../../plan/step.ts'
import type { Release } from './release.ts'

export function groupImagePullStepIdsByHost(stepIds: readonly StepId[], product: Release['product']) {
  const ownPullsByHost = new Map<HostName, StepId[]>()
  const otherPullsByHost = new Map<HostName, StepId[]>()
  const remainingIds: StepId[] = []
  for (const id of stepIds) {
    const [, host, stepProduct] = /^images\.(?:pull|load)@([^:]+):(\w+)-/.exec(id) ?? []
    if (host === undefined) remainingIds.push(id)
    else {
      const pullsByHost = stepProduct === product ? ownPullsByHost : otherPullsByHost
      pullsByHost.set(host, [...(pullsByHost.get(host) ?? []), id])
    }
  }
  return { ownPullsByHost, otherPullsByHost, remainingIds }
}
