/** Yields the results of an async function in the order of the items, with up to `concurrency` calls under way. */
export async function* mapAhead<T, Result>(
  items: readonly T[],
  concurrency: number,
  work: (item: T) => Promise<Result>,
): AsyncIterable<Result> {
  const started: Promise<Result>[] = []
  for (const item of items) {
    const result = work(item)
    // This promise is awaited later, in order. Until then, keep Node from reporting its failure as an unhandled rejection.
    result.catch(() => undefined)
    started.push(result)
    const oldest = started.length >= concurrency ? started.shift() : undefined
    if (oldest) yield await oldest
  }
  for (const result of started) yield await result
}

/**
 * A task's place in a queue. The tasks run in parallel, but each task awaits `earlierTurnsEnded` before the part of its work
 * that has to happen in order.
 */
export interface Turn {
  readonly earlierTurnsEnded: Promise<unknown>
  readonly end: () => void
}

export function createFifoTurnQueue(): () => Turn {
  let allTurnsEnded: Promise<unknown> = Promise.resolve()
  return function takeNextTurn() {
    const earlierTurnsEnded = allTurnsEnded
    const thisTurn: PromiseWithResolvers<void> = Promise.withResolvers()
    allTurnsEnded = earlierTurnsEnded.then(() => thisTurn.promise)
    return { earlierTurnsEnded, end: thisTurn.resolve }
  }
}

export function cacheByKey<Result>(work: (key: string) => Promise<Result>): (key: string) => Promise<Result> {
  const results = new Map<string, Promise<Result>>()
  return key => results.getOrInsertComputed(key, () => work(key))
}

/**
 * Runs an async function on each item with limited concurrency. After a failure, starts no new items, waits for the
 * running ones and rethrows.
 */
export async function forEachConcurrently<T>(
  items: Iterable<T> | AsyncIterable<T>,
  concurrency: number,
  work: (item: T) => Promise<unknown>,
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
