import { type Exit, factKey, type Facts } from '../plan/fact.ts'
import { uniqueQueries } from '../plan/refs.ts'
import type { FactRef, HostName, Json } from '../plan/step.ts'
import { readFactsFromHosts, type Observed, parseFactOutput } from './observe.ts'
import type { Sessions, World } from './world.ts'

/** Caches facts during a run and tracks which of them are still valid. */
export interface FactCache {
  /**
   * Returns the latest value of every fact, even if stale.
   * Good enough for counting quorums, but not for deciding to change a host.
   */
  latest(): Facts
  /** True if all these facts are cached, and no change made by this run can have affected them. */
  isFresh(refs: readonly FactRef[]): boolean
  /** Queries the hosts, bypassing the cache. */
  ask(refs: readonly FactRef[]): Promise<Observed>
  /**
   * Parses, stores and returns the query results from a batch.
   * They are marked stale, since later steps of the batch may change the host.
   */
  store(answers: readonly { readonly ref: FactRef; readonly exit: Exit | undefined }[]): Facts
  /** Marks as stale the facts that a change on this host may affect. Call before and after each change. */
  invalidate(host: HostName): void
}

/**
 * Creates a cache of host state.
 * A 'host' fact stays valid until its host is changed, and a 'cluster' fact until any host is changed.
 * A run that changes nothing therefore queries each host only once.
 */
export function createFactCache(
  observed: Facts,
  refs: readonly FactRef[],
  world: World,
  sessions: Sessions,
): FactCache {
  const latest = new Map(observed)
  let clusterEpoch = 0
  const hostEpochs = new Map<HostName, number>()
  const epochOf = (ref: FactRef): number =>
    world.facts.get(ref.fact)?.scope === 'host' ? (hostEpochs.get(ref.host) ?? 0) : clusterEpoch
  /** The value of the change counter at which each fact was read. Omits facts that were read while a change was running. */
  const readInEpoch = new Map<string, number>()
  for (const ref of refs) if (observed.has(factKey(ref))) readInEpoch.set(factKey(ref), epochOf(ref))
  /** Sequence number of each fact's latest query, so that a slow old answer does not replace a newer one. */
  const queryNumbers = new Map<string, number>()
  let queryCount = 0

  return {
    latest: () => latest,
    isFresh: refs => refs.every(ref => readInEpoch.get(factKey(ref)) === epochOf(ref)),
    async ask(refs) {
      const queryNumber = ++queryCount
      const questions = uniqueQueries(refs)
      const epochs = questions.map(epochOf)
      const answer = await readFactsFromHosts(questions, world, sessions)
      for (const [i, ref] of questions.entries()) {
        const key = factKey(ref)
        if ((queryNumbers.get(key) ?? 0) > queryNumber) continue
        queryNumbers.set(key, queryNumber)
        const value = answer.facts.get(key)
        const epoch = epochs[i]
        if (value === undefined) latest.delete(key)
        else latest.set(key, value)
        // If a change started during the query, the answer may be outdated.
        // Return the answer, but do not mark it valid.
        if (value !== undefined && epoch !== undefined && epoch === epochOf(ref)) readInEpoch.set(key, epoch)
        else readInEpoch.delete(key)
      }
      return answer
    },
    store(answers) {
      const facts = new Map<string, Json>()
      for (const { ref, exit } of answers) {
        const key = factKey(ref)
        const fact = world.facts.get(ref.fact)
        const value =
          fact && exit?.code !== undefined ? parseFactOutput(fact, exit, ref.args, world) : undefined
        queryNumbers.set(key, ++queryCount)
        readInEpoch.delete(key)
        if (value === undefined) latest.delete(key)
        else {
          latest.set(key, value)
          facts.set(key, value)
        }
      }
      return facts
    },
    invalidate(host) {
      clusterEpoch += 1
      hostEpochs.set(host, (hostEpochs.get(host) ?? 0) + 1)
    },
  }
}
