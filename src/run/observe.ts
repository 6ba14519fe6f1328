import type { LeaseStatus } from '../hosts/agent/lease.ts'
import type { CommandLine } from '../hosts/commandLine.ts'
import { Unreachable } from '../hosts/session.ts'
import type { Exit } from '../plan/exit.ts'
import { type Fact, factKey, type Facts } from '../plan/fact.ts'
import { uniqueQueries } from '../plan/refs.ts'
import type { FactRef, HostName, Json } from '../plan/step.ts'
import type { ReportBadFile } from '../plan/stored.ts'
import { resolveCommandPlaceholders, type LateFactReader, UnboundValueError } from './bind.ts'
import type { Sessions, Runtime } from './runtime.ts'

/** Result of querying hosts. A query without an entry in `facts` gave no usable answer. */
export interface Observed {
  readonly facts: Facts
  /** The error message for each query that gave no usable result, by query key. */
  readonly failureReasons: ReadonlyMap<string, string>
  /** The queries whose command ran to its end, whether or not its output was usable. */
  readonly completed: ReadonlySet<string>
  readonly timedOut: ReadonlySet<string>
  /** The raw output, with secrets masked, of the queries that ask for it to be shown to the user (`showsOutput`). */
  readonly outputs?: ReadonlyMap<string, string>
  readonly unreachable: ReadonlyMap<HostName, Unreachable>
}

/** Timeout of a host query, long enough for a slow vendor API. After a timeout, the result counts as unknown. */
const PROBE_TIMEOUT_MS = 30_000
const MAX_REASON_LENGTH = 200
const SECRET_ANSWER_REASON = "the query's output was unexpected, and is hidden because it is secret"

/**
 * Queries all hosts in parallel, with one round trip per host. Host failures are returned, not thrown.
 * Results are in the order of the queries, so that no plan or advice depends on which host answers first.
 * @param onLease receives each host's lock state from just before the queries
 * @param isNested true if these queries supply arguments for another query. They must not depend on other queries themselves.
 */
export async function readFactsFromHosts(
  refs: readonly FactRef[],
  runtime: Runtime,
  sessions: Sessions,
  onLease?: (host: HostName, status: LeaseStatus) => void,
  isNested = false,
): Promise<Observed> {
  const facts = new Map<string, Json>()
  const leases = new Map<HostName, LeaseStatus>()
  const failureReasons = new Map<string, string>()
  const completed = new Set<string>()
  const timedOut = new Set<string>()
  const outputs = new Map<string, string>()
  const unreachable = new Map<HostName, Unreachable>()
  const unique = uniqueQueries(refs)
  const byHost = Map.groupBy(unique, ref => ref.host)
  const { memory } = runtime
  const look = memory?.look
  const accept = (key: string, fact: Fact | undefined, answer: Json): void => {
    facts.set(key, answer)
    if (fact?.secret) registerAllStringsAsSecrets(answer, runtime)
  }
  const isRecalled = (ref: FactRef): boolean => {
    const answer = memory?.recall(factKey(ref))
    if (answer === undefined) return false
    accept(factKey(ref), runtime.facts.get(ref.fact), answer)
    completed.add(factKey(ref))
    return true
  }
  /** Caches the queries whose results are arguments of other queries, so that each runs only once. */
  const lateQueries = new Map<string, Promise<Observed>>()
  const readFact: LateFactReader = async (ref, pick) => {
    const observed = await lateQueries.getOrInsertComputed(factKey(ref), () =>
      readFactsFromHosts([ref], runtime, sessions, undefined, true),
    )
    for (const [host, error] of observed.unreachable) unreachable.set(host, error)
    return getQueryResultOrThrow(observed, ref, pick)
  }
  const prepare = async ([ref, combined]: readonly [FactRef, FactRef]): Promise<readonly FactQuery[]> => {
    try {
      const query = await buildFactQuery(combined, runtime, isNested ? rejectLateFact : readFact)
      return [combined === ref ? query : { ...query, ref, key: factKey(ref) }]
    } catch (error) {
      if (!(error instanceof UnboundValueError)) throw error
      failureReasons.set(factKey(ref), error.message)
      return []
    }
  }
  await Promise.all(
    [...byHost].map(async ([host, allRefs]) => {
      try {
        // Connect even if all results for this host are cached. The host may have become unreachable or been excluded since.
        if (look) await sessions.to(host)
        const knownLease = look?.leases.get(host)
        if (knownLease) leases.set(host, knownLease)
        const hostRefs = memory ? allRefs.filter(ref => !isRecalled(ref)) : allRefs
        // Build all commands first, so that their secrets are registered for masking before any output arrives.
        const queries = (await Promise.all([...combineQueriesPerFact(hostRefs, runtime)].map(prepare))).flat()
        if (queries.length === 0) return
        const onOwnLease = onLease && !knownLease && ((lease: LeaseStatus) => void leases.set(host, lease))
        const exitsByCommand = await runCommands(host, queries, runtime, sessions, onOwnLease || undefined)
        const report: ReportBadFile = (file, problem) =>
          runtime.reportBadFile?.(`${file} on ${host}`, problem)
        for (const { ref, key, fact, commandKey } of queries) {
          const exit = exitsByCommand.get(commandKey)
          if (exit?.code !== undefined) completed.add(key)
          else timedOut.add(key)
          if (exit && fact.showsOutput)
            outputs.set(key, runtime.redact.text(`${exit.stdout}\n${exit.stderr}`))
          const answer =
            exit?.code === undefined
              ? undefined
              : tryParseQueryOutput(fact, exit, ref.args, {
                  redact: runtime.redact,
                  secret: runtime.secret,
                  report,
                })
          if (answer === undefined) {
            const reason = fact.secret ? SECRET_ANSWER_REASON : describeFailedQuery(exit, runtime)
            failureReasons.set(key, reason)
            continue
          }
          accept(key, fact, answer)
          memory?.note(key, answer, answer !== null && fact.silence?.isShownBy(answer, ref.args) === true)
        }
      } catch (error) {
        if (!(error instanceof Unreachable)) throw error
        unreachable.set(host, error)
        // The host has stopped responding, so discard the answers that it has already given.
        for (const ref of allRefs) facts.delete(factKey(ref))
      }
    }),
  )
  for (const [host, lease] of pickInKeyOrder(byHost.keys(), leases)) {
    look?.leases.set(host, lease)
    onLease?.(host, lease)
  }
  return {
    facts: pickInKeyOrder(unique.map(factKey), facts),
    failureReasons,
    completed,
    timedOut,
    ...(outputs.size > 0 && { outputs }),
    // Include the unreachable hosts that are not in `byHost`. A nested query may have contacted other hosts.
    unreachable: pickInKeyOrder([...byHost.keys(), ...[...unreachable.keys()].sort()], unreachable),
  }
}

/**
 * Runs the queries' commands on a host in one round trip. A command that several queries share runs once. During
 * `runbook repair`, cached results are reused.
 */
async function runCommands(
  host: HostName,
  queries: readonly FactQuery[],
  { clock, memory }: Runtime,
  sessions: Sessions,
  onLease: ((lease: LeaseStatus) => void) | undefined,
): Promise<ReadonlyMap<string, Exit | undefined>> {
  const known = memory?.look?.exits
  const results = new Map(queries.map(({ commandKey }) => [commandKey, known?.get(host + commandKey)]))
  const open = queries.filter(({ commandKey }) => !results.get(commandKey))
  const lines = new Map(open.map(({ commandKey, line }) => [commandKey, line]))
  if (lines.size === 0) return results
  const session = await sessions.to(host)
  const askedMs = clock.now()
  const timeoutMs = open.reduce(
    (ms, { fact }) => Math.max(ms, 1000 * (fact.timeoutSeconds ?? 0)),
    PROBE_TIMEOUT_MS,
  )
  const exits = await session.probe([...lines.values()], { timeoutMs, ...(onLease && { onLease }) })
  const asking = { askedMs, answeredMs: clock.now() }
  for (const [i, commandKey] of [...lines.keys()].entries()) {
    const exit = exits[i] && { ...exits[i], asking }
    results.set(commandKey, exit)
    if (exit?.code !== undefined) known?.set(host + commandKey, exit)
  }
  return results
}

/**
 * Some types of queries can be merged, so that one command answers several of them. Maps each requested query to the merged
 * query, or to itself if its type cannot be merged.
 */
function combineQueriesPerFact(queries: readonly FactRef[], runtime: Runtime): ReadonlyMap<FactRef, FactRef> {
  const queryToRunByRequested = new Map(queries.map(query => [query, query]))
  for (const [factName, requested] of Map.groupBy(queries, query => query.fact)) {
    const fact = runtime.facts.get(factName)
    if (fact?.combineQueryArgs === undefined) continue
    const combinedArgsPerQuery = fact.combineQueryArgs(requested.map(({ args }) => args ?? null))
    for (const [i, query] of requested.entries())
      queryToRunByRequested.set(query, { ...query, args: combinedArgsPerQuery[i] ?? null })
  }
  return queryToRunByRequested
}

function pickInKeyOrder<Value>(keys: Iterable<string>, map: ReadonlyMap<string, Value>): Map<string, Value> {
  const ordered = new Map<string, Value>()
  for (const key of keys) {
    const value = map.get(key)
    if (value !== undefined) ordered.set(key, value)
  }
  return ordered
}

export function getQueryResultOrThrow(observed: Observed, ref: FactRef, fieldPath: string): Json | undefined {
  const failureReason = observed.failureReasons.get(factKey(ref))
  if (failureReason !== undefined) throw new UnboundValueError(ref, fieldPath, failureReason)
  return observed.facts.get(factKey(ref))
}

export interface FactQuery {
  readonly ref: FactRef
  readonly key: string
  readonly fact: Fact
  readonly line: CommandLine
  readonly commandKey: string
}

/** Caches the command for each query, because polling repeats the same queries many times. */
const queryCache = new WeakMap<Runtime, Map<string, FactQuery>>()

export async function buildFactQuery(
  ref: FactRef,
  runtime: Runtime,
  readFact: LateFactReader = rejectLateFact,
): Promise<FactQuery> {
  const key = factKey(ref)
  const cache = queryCache.getOrInsertComputed(runtime, () => new Map())
  const cached = cache.get(key)
  if (cached) return cached
  const fact = runtime.facts.get(ref.fact)
  if (!fact) throw new Error(`there is no host query named ${ref.fact}`)
  const lateRefs: FactRef[] = []
  const probe = fact.probe(ref.args)
  const bound = await resolveCommandPlaceholders(probe, runtime, (other, pick) => {
    lateRefs.push(other)
    return readFact(other, pick)
  })
  const { shortcut } = probe
  const host = probe.needsLoginKeys && runtime.hosts[ref.host]
  const loginKeys = host && (await runtime.listLoginKeys?.(host))
  const env = loginKeys ? { ...bound.env, runbook_login_keys: loginKeys.join('\n') } : bound.env
  const line: CommandLine = {
    ...bound,
    env,
    ...(fact.quick && { quick: true }),
    ...(shortcut && { shortcut }),
  }
  const query = { ref, key, fact, line, commandKey: JSON.stringify(line) }
  // Do not cache a query whose arguments are read from a host, because they must be read again each time.
  if (lateRefs.length === 0) cache.set(key, query)
  return query
}

export function tryParseQueryOutput(
  fact: Fact,
  exit: Exit,
  args: Json | undefined,
  {
    redact,
    report,
    secret,
  }: Pick<Runtime, 'redact'> & Partial<Pick<Runtime, 'secret'>> & { readonly report?: ReportBadFile },
): Json | undefined {
  try {
    return fact.parse(exit, args, text => redact.text(text), report, secret)
  } catch {
    return undefined
  }
}

/**
 * Summarizes a failed query in one line.
 * Secrets are masked before the line is shortened, because the masking would not recognize a secret that was cut off.
 */
function describeFailedQuery(exit: Exit | undefined, { redact }: Runtime): string {
  const output = exit?.stderr.trim() || exit?.stdout.trim()
  const lastLine = output
    ? redact.text(output.split('\n').at(-1) ?? '').slice(0, MAX_REASON_LENGTH)
    : 'no output'
  return exit?.code === undefined
    ? `the query was not answered (${lastLine})`
    : `the query exited with code ${exit.code} (${lastLine})`
}

/** Always throws. Used as the callback that reads a value from a host, for commands that must not need such a value. */
export const rejectLateFact = (ref: FactRef): never => {
  throw new Error(`internal error: a query to a host depends on the result of another query (${ref.fact})`)
}

function registerAllStringsAsSecrets(answer: Json, runtime: Runtime): void {
  if (typeof answer === 'string') runtime.redact.add(answer)
  else if (typeof answer === 'object' && answer !== null)
    for (const member of Object.values(answer)) registerAllStringsAsSecrets(member, runtime)
}
