import type { Connection } from './hostSessions.ts'
import type { FactRef } from '../../plan/step.ts'
import { type Facts, factKey } from '../../plan/fact.ts'
import { type Observed, readFactsFromHosts } from '../../run/observe.ts'
import { type UnansweredQuery, isAnswerOwed } from '../../diagnosis/unanswered.ts'
import { uniqueQueries } from '../../plan/refs.ts'

/**
 * Retries the queries that failed although the host should have been able to answer them. The queries that fail again are
 * returned in `unanswered`.
 */
export async function repeatFailedQueries(
  queries: readonly FactRef[],
  first: Pick<Observed, 'facts' | 'failureReasons' | 'timedOut' | 'unreachable'>,
  known: Facts,
  { runtime, sessions }: Connection,
): Promise<Pick<Observed, 'facts' | 'unreachable'> & { readonly unanswered: readonly UnansweredQuery[] }> {
  const listOwed = (
    { failureReasons, timedOut }: typeof first,
    answers: Facts,
  ): readonly UnansweredQuery[] => {
    if (failureReasons.size === 0) return []
    const facts = new Map([...known, ...answers])
    return uniqueQueries(queries).flatMap(query => {
      const reason = failureReasons.get(factKey(query))
      return reason && isAnswerOwed(query, timedOut.has(factKey(query)), facts) ? { ...query, reason } : []
    })
  }
  const owed = listOwed(first, first.facts)
  if (owed.length === 0) return { ...first, unanswered: [] }
  const second = await readFactsFromHosts(owed, { ...runtime, memory: undefined }, sessions)
  const facts = new Map([...first.facts, ...second.facts])
  const unreachable = new Map([...first.unreachable, ...second.unreachable])
  const cutOff = owed.filter(({ host }) => unreachable.has(host))
  return { facts, unreachable, unanswered: [...listOwed(second, facts), ...cutOff] }
}

export async function askTwice(queries: readonly FactRef[], known: Facts, connection: Connection) {
  const first = await readFactsFromHosts(queries, connection.runtime, connection.sessions)
  return repeatFailedQueries(queries, first, known, connection)
}

/** Sends queries, and retries each failed query once. A query that was already sent in `firstRound` gets only the retry. */
export async function askAfterFirstRound(
  queries: readonly FactRef[],
  { firstRound, unreachable }: { readonly firstRound?: Observed | undefined } & Pick<Observed, 'unreachable'>,
  known: Facts,
  connection: Connection,
): ReturnType<typeof askTwice> {
  const toReachable = queries.filter(({ host }) => !unreachable.has(host))
  if (!firstRound) return askTwice(toReachable, known, connection)
  const keys = new Set(queries.map(factKey))
  const facts = new Map([...firstRound.facts].filter(([key]) => keys.has(key)))
  const wasAsked = (query: FactRef): boolean =>
    firstRound.completed.has(factKey(query)) || firstRound.timedOut.has(factKey(query))
  const [repeated, others] = await Promise.all([
    repeatFailedQueries(queries, { ...firstRound, facts }, known, connection),
    askTwice(
      toReachable.filter(query => !wasAsked(query)),
      known,
      connection,
    ),
  ])
  return {
    facts: new Map([...repeated.facts, ...others.facts]),
    unreachable: new Map([...repeated.unreachable, ...others.unreachable]),
    unanswered: [...repeated.unanswered, ...others.unanswered],
  }
}
