import type { Exit } from '../plan/exit.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import { uniqueQueries } from '../plan/refs.ts'
import type { FactRef, HostName, Json } from '../plan/step.ts'
import { readFactsFromHosts, type Observed, tryParseQueryOutput } from './observe.ts'
import type { Sessions, Runtime } from './runtime.ts'

/** Caches query results (facts) about the hosts during a run, and tracks which results may be outdated. */
export interface FactCache {
  /** Returns all cached query results, including outdated ones. Never decide to change a host based on an outdated result. */
  latest(): Facts
  /** True if all these facts are cached, and no change made by this run can have affected them. */
  isFresh(refs: readonly FactRef[]): boolean
  ask(refs: readonly FactRef[]): Promise<Observed>
  /**
   * Caches the results of checks that a host ran by itself, in a multi-step job. The results count as outdated right away,
   * because later steps of that job may have changed the host.
   */
  store(answers: readonly { readonly ref: FactRef; readonly exit: Exit | undefined }[]): Facts
  /** Marks as stale the facts that a change on this host may affect. Call before and after each change. */
  invalidate(host: HostName): void
}

/** Creates a cache of query results. Changing a host outdates that host's results and all cluster-wide results. */
export function createFactCache(
  observed: Facts,
  refs: readonly FactRef[],
  runtime: Runtime,
  sessions: Sessions,
): FactCache {
  const latest = new Map(observed)
  let clusterEpoch = 0
  const hostEpochs = new Map<HostName, number>()
  const epochOf = (ref: FactRef): number =>
    runtime.facts.get(ref.fact)?.scope === 'host' ? (hostEpochs.get(ref.host) ?? 0) : clusterEpoch
  /**
   * For each cached query result, the value of the change counter when the result was read.
   * The counter rises whenever the run changes a host, so a different value means that the result is outdated.
   */
  const readInEpoch = new Map<string, number>()
  for (const ref of refs) if (observed.has(factKey(ref))) readInEpoch.set(factKey(ref), epochOf(ref))
  /**
   * Calls of `ask` are numbered. For each cached result, this map stores the number of the call that produced it, so that a slow
   * earlier call cannot overwrite the result of a later call.
   */
  const queryNumbers = new Map<string, number>()
  let queryCount = 0

  return {
    latest: () => latest,
    isFresh: refs => refs.every(ref => readInEpoch.get(factKey(ref)) === epochOf(ref)),
    async ask(refs) {
      const queryNumber = ++queryCount
      const queries = uniqueQueries(refs)
      const epochs = queries.map(epochOf)
      const answer = await readFactsFromHosts(queries, runtime, sessions)
      for (const [i, ref] of queries.entries()) {
        const key = factKey(ref)
        if ((queryNumbers.get(key) ?? 0) > queryNumber) continue
        queryNumbers.set(key, queryNumber)
        const value = answer.facts.get(key)
        const epoch = epochs[i]
        if (value === undefined) latest.delete(key)
        else latest.set(key, value)
        // If a host was changed while the query ran, the answer may already be outdated.
        if (value !== undefined && epoch !== undefined && epoch === epochOf(ref)) readInEpoch.set(key, epoch)
        else readInEpoch.delete(key)
      }
      return answer
    },
    store(answers) {
      const facts = new Map<string, Json>()
      for (const { ref, exit } of answers) {
        const key = factKey(ref)
        const fact = runtime.facts.get(ref.fact)
        const value =
          fact && exit?.code !== undefined ? tryParseQueryOutput(fact, exit, ref.args, runtime) : undefined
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
