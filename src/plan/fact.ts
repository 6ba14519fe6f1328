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
  /** If true, `$runbook_login_keys` has the public keys with which this machine can log in, one on each line. Unset if they are unknown. */
  readonly needsLoginKeys?: true
  /** A command that blocks until the host's state may have changed, so that polling need not wait for its interval. */
  readonly wake?: readonly string[]
  /** True if `wake` misses some changes, so that the query is polled as often as one without it. */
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
  /** True if the answer may flip within seconds while the hosts retry something. A fresh plan is not refused for that. */
  readonly flickers?: true
  /** True if the command returns immediately and so needs no timeout. A timeout would cost the host two extra processes. */
  readonly quick?: true
  /** Time limit of a query that does much work. Defaults to 30 seconds. */
  readonly timeoutSeconds?: number
  /** True if each query uses something up on the host, such as a login session. A wait then polls it less and less often. */
  readonly costly?: true
  /** Set if the query takes its whole time limit to find that nobody answers. The plans of one repair then share that answer. */
  readonly silence?: {
    isShownBy(answer: Answer, args: Json | undefined): boolean
    /** True if the command that depends on the silence listens once more, and refuses if it is broken. */
    readonly isCheckedByCommand?: true
  }
  /** For each field of the query's result, a shell command that extracts it. Shown to operators who run a plan by hand. */
  readonly picks?: { readonly [pick: string]: string }
  /** The error message by which the command says that its picks are empty. A `--format bash` script then goes on. */
  readonly emptyIfSays?: string
  /** Names what is being waited for in progress messages, such as 'UCP on m2'. */
  subject?(args: Json | undefined, host: HostName): string
  /** Explains to the user why the host has not reached the awaited state yet, or what to do about it. */
  reason?(answer: Answer | null, host: HostName): string | undefined
  /** True if a `waitFor` that fails shows what the query has printed. That is no part of the answer, which plans store. */
  readonly showsOutput?: true
  /** Names the cause if a failing check of this fact cannot come to pass by itself, given the answers read with it. A wait then ends. */
  findDeadEnd?(check: Check, facts: Facts, hosts: readonly HostName[]): string | undefined
  /** True if this answer is a setting, which only a command can turn into the expected one. A step then acts without waiting for it. */
  isSettled?(answer: Answer | null, expected: Json): boolean
  /** Lists the further queries that `findDeadEnd` needs. A wait that lasts reads them now and then. */
  listCauseQueries?(hosts: readonly HostName[]): readonly FactRef[]
  /** True if a failing precondition on this fact shows work that a step may have left running, and that ends by itself. */
  readonly showsWork?: true
  /** True if a step that ends by waiting for this fact is not done before that wait has passed, even if its goal holds. */
  readonly verifiesStepSuccess?: true
  /** True if the answer can be wrong for some seconds after a change elsewhere. A failing precondition then gets time to pass. */
  readonly lags?: true
  /**
   * Set if the answer's form is a guess, on which neither data nor a quorum rests. If a step's commands succeed, and its goal
   * lacks only such answers, the step prints this line and is done.
   */
  readonly warningIfUnmet?: string
  /**
   * Returns the answer as a saved plan stores it: without a part of a host's file, or a digest from which that could be guessed.
   * A value that one of the plan's checks expects must stay, so that each check gives the same result.
   */
  conceal?(answer: Answer, expected: readonly Json[]): Json
  probe(args: Json | undefined): Probe
  /** Lets the queries to one host share commands. Returns for each the arguments of a query whose output answers it too. */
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
 * True in the first pass of planning, which only finds out what to ask and which secrets are needed. A planner then assumes
 * the case that needs the most.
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

/** Compares the name of a fact with names that the compiler checks. */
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

/** Caches keys, which are needed very often: a map finds the same string faster than an equal one. */
const lastKeyByArgs = new WeakMap<object, Pick<FactRef, 'fact' | 'host'> & { json: string; key: string }>()
