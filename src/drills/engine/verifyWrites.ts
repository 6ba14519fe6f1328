import type { CanaryResult } from '../../plan/drill.ts'
import { type CanaryContext, runCanaryOnce } from './canaries.ts'
import type { DrillState } from './state.ts'

const MAX_PARALLEL_CHECKS = 4

const isConclusive = (result: CanaryResult | undefined): boolean =>
  result?.ok === true || result?.detail === 'absent'

/** Checks which of the drill's test writes still exist, skipping those that were already checked. */
export async function verifyCanaryWrites(
  context: CanaryContext,
  { written, found }: DrillState,
): Promise<void> {
  const { canaries, clientCanary, record } = context
  const unchecked = written.filter(write => !found.has(`${write.service} ${write.tag}`))
  const queue = unchecked.values()
  const checkQueued = async (): Promise<void> => {
    for (const { service, tag, digest } of queue) {
      const registryRequest = service === 'push' ? canaries?.find(tag, digest) : canaries?.findMetadata(tag)
      const request = service === 'write' ? clientCanary?.('find', tag) : registryRequest
      if (!request) continue
      let result = await runCanaryOnce(request, context)
      // Retry twice after an error, but not after a definite "absent" from the registry.
      for (let retry = 0; retry < 2 && !isConclusive(result); retry += 1)
        result = await runCanaryOnce(request, context)
      record({ kind: 'found', service, tag, there: isConclusive(result) ? result?.ok === true : null })
    }
  }
  await Promise.all(Array.from({ length: MAX_PARALLEL_CHECKS }, checkQueued))
}
