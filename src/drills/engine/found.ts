import { type CanaryContext, tryOnce } from './canaries.ts'
import type { DrillState } from './state.ts'

const AT_ONCE = 4

/** Checks whether each write that the registry acknowledged still exists. Skips writes that were already checked. */
export async function lookForWritten(context: CanaryContext, { written, found }: DrillState): Promise<void> {
  const { canaries, record } = context
  const unchecked = written.filter(write => !found.has(`${write.service} ${write.tag}`))
  const queue = unchecked.values()
  const checkQueued = async (): Promise<void> => {
    for (const { service, tag, digest } of queue) {
      const line = service === 'push' ? canaries.find(tag, digest) : canaries.findMetadata(tag)
      let result = await tryOnce(line, context)
      // Retry twice after an error, but not after a definite "absent" from the registry.
      for (let retry = 0; retry < 2 && result?.ok !== true && result?.detail !== 'absent'; retry += 1)
        result = await tryOnce(line, context)
      const there = result?.ok === true ? true : result?.detail === 'absent' ? false : null
      record({ kind: 'found', service, tag, there })
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, checkQueued))
}
