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
  /** True if the `wake` command does not notice every change. The query is then still polled at the normal interval. */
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
   * Set for a query that needs its whole timeout to detect that its target does not respond. `runbook repair` makes several plans
   * in a row, so it caches a "no response" result instead of waiting again.
   */
  readonly silence?: {
    isShownBy(answer: Answer, args: Json | undefined): boolean
    /** True if the step's own command repeats the test and refuses on a response, so a cached "no response" is safe to use. */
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
   * True if a failed `waitFor` step shows the command's raw output. The output is kept out of the parsed answer, because answers
   * are stored in plans.
   */
  readonly showsOutput?: true
  /**
   * Called while a step waits for a check. If the hosts' answers show that the check will never pass by itself, returns the
   * reason, which ends the wait early.
   */
  findDeadEnd?(check: Check, facts: Facts, hosts: readonly HostName[]): string | undefined
  /**
   * True if this answer comes from a setting, and so will not change to the expected value until a command changes it. The step
   * then runs its commands right away, instead of first waiting for the check to pass.
   */
  isSettled?(answer: Answer | null, expected: Json): boolean
  /** Lists the extra queries that `findDeadEnd` needs. They are sent periodically during a long wait. */
  listCauseQueries?(hosts: readonly HostName[]): readonly FactRef[]
  /**
   * True if this query detects a background process that a step may have left running, and that will end by itself. A resumed
   * step waits for that process before it counts as done.
   */
  readonly showsWork?: true
  /**
   * True if a step's final wait for this query is what proves that the step succeeded. A resumed step then repeats that wait,
   * even if the host already appears to be in the desired state.
   */
  readonly verifiesStepSuccess?: true
  /**
   * True if the answer can be out of date for some seconds after a change elsewhere. A step then waits briefly for a failing
   * precondition on this query, instead of failing at once.
   */
  readonly lags?: true
  /**
   * Set if we had to guess the format of the command's output, and neither data nor a quorum depends on the answer. If a step's
   * commands succeed and only checks of this kind fail afterwards, the step prints this warning and counts as done.
   */
  readonly warningIfUnmet?: string
  /**
   * Redacts an answer before it is stored in a saved plan. Removes the content of a host's file, and any digest from which that
   * content could be guessed. A value that one of the plan's checks expects must be kept, so that the check's result stays the
   * same.
   */
  conceal?(answer: Answer, expected: readonly Json[]): Json
  probe(args: Json | undefined): Probe
  /**
   * Batches several queries to the same host into fewer commands. Takes the arguments of all queries, and returns for each query
   * the arguments of the combined query whose output contains its answer.
   */
  combineQueryArgs?(allArgs: readonly Json[]): readonly Json[]
  /**
   * Parses the command's output. An implementation that shortens the output must first pass it through `masked`,
   * which hides secrets. A secret that has been cut in half would no longer be recognized.
   * A parser of a file that runbook has stored calls `report` if the file is bad.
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
 * needed, so a planner should assume the case that needs the most of them.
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

/** Caches the keys, because they are needed very often. A Map lookup is faster with the same string instance than with a copy. */
const lastKeyByArgs = new WeakMap<object, Pick<FactRef, 'fact' | 'host'> & { json: string; key: string }>()
