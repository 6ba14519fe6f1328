/**
 * Runs an async function on each item with limited concurrency. After a failure, starts no new items, waits for the
 * running ones and rethrows.
 */
export async function forEachConcurrently<T>(
  items: Iterable<T> | AsyncIterable<T>,
  concurrency: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const queue = (async function* () {
    yield* items
  })()
  let hasFailed = false
  const worker = async (): Promise<void> => {
    try {
      for (;;) {
        const next = await queue.next()
        if (next.done === true || hasFailed) return
        await work(next.value)
      }
    } catch (error) {
      hasFailed = true
      throw error
    }
  }
  const results = await Promise.allSettled(Array.from({ length: concurrency }, worker))
  const failed = results.find(result => result.status === 'rejected')
  if (failed) throw failed.reason
}
