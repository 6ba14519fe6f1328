import type { Exit } from './exit.ts'
import type { FactName } from './names.gen.ts'
import type { Check, Command, FactRef, HostName, Json } from './step.ts'
import { canonicalJson } from './canonical.ts'
import type { ShellCheck } from './shellCheck.ts'
import type { Shortcut } from './shortcut.ts'
import type { ReportBadFile } from './stored.ts'

/** The read-only command that queries a host, with optional ways to get the same answer faster. */
export type Probe = Command & {
  readonly shortcut?: Shortcut
  /**
   * If true, the command gets the variable `$runbook_login_keys`, which lists the SSH public keys that runbook can log in with,
   * one per line. The variable is unset if the keys are unknown.
   */
  readonly needsLoginKeys?: true
  /** A command that blocks until the host's state may have changed, so that polling need not wait for its interval. */
  readonly wake?: readonly string[]
  /** True if the `wake` command can miss changes, so that we must keep polling at the normal interval. */
  readonly isWakePartial?: true
}

/**
 * A piece of host state, defined by a read-only command and a parser for its output.
 * The parser returns null if the thing does not exist, and undefined if the output is inconclusive.
 */
export interface Fact<Answer extends Json = Json> {
  readonly name: string
  /** Documents the answer's meaning and shape, and the vendor source that it relies on. */
  readonly about: string
  /** The answer is a secret, such as a join token. It is masked everywhere and never stored. */
  readonly secret?: true
  /** 'host' if only changes on that host affect the answer, 'cluster' if changes on any host can. */
  readonly scope: 'host' | 'cluster'
  /** The answer changes by itself, like a clock or free disk space, so it is left out of the plan's digest. */
  readonly volatile?: true
  /**
   * True if the answer can flip back and forth within seconds, as while swarm keeps restarting a task. Such a change does not
   * invalidate a plan that was just made.
   */
  readonly flickers?: true
  /** True if the command returns immediately and so needs no timeout. A timeout would cost the host two extra processes. */
  readonly quick?: true
  /** Time limit of a query that does much work. Defaults to 30 seconds. */
  readonly timeoutSeconds?: number
  /** True if each query consumes a resource on the host, such as a login session. Polling then uses growing intervals. */
  readonly costly?: true
  /**
   * Set if the query is slow when its target is down, because it waits for a timeout. `runbook repair` then caches the "no
   * response" result, so that its later plans do not wait again.
   */
  readonly silence?: {
    isShownBy(answer: Answer, args: Json | undefined): boolean
    /** True if a stale "no response" result is harmless, because the step's command tests the target again before it acts. */
    readonly isCheckedByCommand?: true
  }
  /** For each field of the query's result, a shell command that extracts it. Shown to operators who run a plan by hand. */
  readonly picks?: { readonly [pick: string]: string }
  /** The error message that the command prints if the value is empty. A plan exported with `--format bash` ignores this error. */
  readonly emptyIfSays?: string
  /** Names what is being waited for in progress messages, such as 'UCP on m2'. */
  subject?(args: Json | undefined, host: HostName): string
  /** Explains to the user why the host has not reached the awaited state yet, or what to do about it. */
  reason?(answer: Answer | null, host: HostName): string | undefined
  /**
   * True if a failed `waitFor` step should print the command's raw output. That output cannot be part of the answer, because
   * answers are stored in plans.
   */
  readonly showsOutput?: true
  /**
   * Called while a step waits for a check. If the hosts' answers show that the check will never pass by itself, returns the
   * reason, which ends the wait early.
   */
  findDeadEnd?(check: Check, facts: Facts, hosts: readonly HostName[]): string | undefined
  /**
   * True if waiting for the expected value is pointless, because the answer reflects a setting that only a command can change.
   * The step then runs its commands right away.
   */
  isSettled?(answer: Answer | null, expected: Json): boolean
  /** Lists the extra queries that `findDeadEnd` needs. They are sent periodically during a long wait. */
  listCauseQueries?(hosts: readonly HostName[]): readonly FactRef[]
  /** True if this query detects background work from an interrupted step. On resume, the step waits for that work to end. */
  readonly showsWork?: true
  /**
   * True if this query is the proof that a step succeeded. A resumed step always waits for it again, even if the host already
   * looks correct.
   */
  readonly verifiesStepSuccess?: true
  /** True if the answer can lag a few seconds behind a change. A precondition that uses this query is retried briefly. */
  readonly lags?: true
  /**
   * Makes a failure of this check a mere warning, with this text, provided that the step's commands succeeded. Use it where we
   * had to guess a command's output format. Never use it if data or a quorum depends on the answer.
   */
  readonly warningIfUnmet?: string
  /**
   * Redacts an answer before it is stored in a saved plan. Removes file content, and any digest that would help to guess it. The
   * values in `expected` must be kept, so that the plan's checks give the same results.
   */
  conceal?(answer: Answer, expected: readonly Json[]): Json
  probe(args: Json | undefined): Probe
  /**
   * Batches several queries to the same host into fewer commands. Takes the arguments of all queries, and returns for each query
   * the arguments of the combined query whose output contains its answer.
   */
  combineQueryArgs?(allArgs: readonly Json[]): readonly Json[]
  /**
   * Parses the command's output.
   * @param masked hides secrets. Call it before shortening the output, because a truncated secret is no longer recognized.
   * @param report call this if the output is a damaged file that runbook stored earlier
   */
  parse(
    exit: Exit,
    args: Json | undefined,
    masked?: (text: string) => string,
    report?: ReportBadFile,
    readSecret?: (reference: string) => string,
  ): Answer | null | undefined
  /**
   * Returns glob patterns that tell from the command's output whether the answer matches the expected value `is`.
   * The host's shell can then decide the check by itself, which saves a round trip.
   */
  shellCheck?(args: Json | undefined, is: Json): ShellCheck | undefined
}

/**
 * Known or expected answers to host queries, keyed by `factKey`. A missing key means that the answer is unknown.
 * Conclusions are cached for each map, so make a new map for new answers.
 */
export type Facts = ReadonlyMap<string, Json>

/**
 * True in the first planning pass, before any host has answered. That pass only collects the queries and secrets that will be
 * needed, so a planner should request everything that it might use.
 */
export function isBeforeFirstQuery(facts: Facts): boolean {
  return facts.size === 0
}

/**
 * A host query that carries the TypeScript type of its answer. The field `answer` is never set at run time.
 * Declare `Answer` as a type alias, because an interface is not assignable to Json.
 * Make any new field of `Answer` optional, because snapshots saved by older versions lack it.
 */
export type TypedQuery<Answer extends Json> = FactRef & { readonly answer?: Answer }

export function factQuery<Answer extends Json>(
  fact: Fact<Answer>,
  host: HostName,
  args?: Json,
): TypedQuery<Answer> {
  return { fact: fact.name, host, ...(args !== undefined && { args }) }
}

/** True if `name` is one of `names`. Unlike a plain string comparison, this lets TypeScript catch a misspelled query name. */
export function isFact(name: string | undefined, ...names: readonly FactName[]): boolean {
  return names.some(known => known === name)
}

/** Returns the answer to a query: null if the thing does not exist, undefined if the answer is unknown. */
export function lookUpAnswer<Answer extends Json>(
  query: TypedQuery<Answer>,
  facts: Facts,
): Answer | null | undefined {
  return facts.get(factKey(query)) as Answer | null | undefined
}

/** Returns the key of a query: `fact@host`, followed by the canonical JSON of its arguments, if any. */
export function factKey({ fact, host, args }: FactRef): string {
  if (typeof args !== 'object' || args === null)
    return `${fact}@${host}${args === undefined ? '' : ` ${canonicalJson(args)}`}`
  const last = lastKeyByArgs.get(args)
  if (last?.fact === fact && last.host === host) return last.key
  const json = last?.json ?? canonicalJson(args)
  const key = `${fact}@${host} ${json}`
  lastKeyByArgs.set(args, { fact, host, json, key })
  return key
}

/** Caches query keys, which are needed very often. Reusing the same string instance also speeds up Map lookups. */
const lastKeyByArgs = new WeakMap<object, Pick<FactRef, 'fact' | 'host'> & { json: string; key: string }>()
