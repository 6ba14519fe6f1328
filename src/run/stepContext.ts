import type { Facts } from '../plan/fact.ts'
import type { Check, HostName, Step, FactRef, StepId } from '../plan/step.ts'
import { Fenced } from '../hosts/agent/lease.ts'
import { Unreachable } from '../hosts/session.ts'
import { type LateFactReader, UnboundValueError, UnresolvedReferenceError, UnsafeValueError } from './bind.ts'
import type { Event, Failure, Waiver } from './event.ts'
import type { FactCache } from './factCache.ts'
import type { Run } from './fold.ts'
import type { Meter } from './meter.ts'
import { getQueryResultOrThrow } from './observe.ts'
import type { Sessions, Runtime } from './runtime.ts'
import { isItemQuery } from '../plan/itemValues.ts'

const CHANGED_INPUT_HELP =
  'restore the secret or file as it was when the plan was made, then resume the run. To use its current content instead, resume with --replan'

export type UntimedEvent = Event extends infer E ? (E extends Event ? Omit<E, 'at'> : never) : never

export interface StepContext {
  readonly runId: string
  readonly runtime: Runtime
  readonly sessions: Sessions
  readonly cache: FactCache
  /** Hosts that still remember every command that this run started on them, so that resending a command cannot run it twice. */
  readonly continued: Set<HostName>
  /** Returns the checks of later steps to run in the same round trip as this step's checks. */
  readonly listChecksToPrefetch: (step: Step) => readonly Check[]
  /** Records an event. @throws if the run was aborted, for example because the journal cannot be written */
  readonly record: (event: UntimedEvent) => void
  readonly findAnswer: (step: StepId) => Extract<Event, { kind: 'answered' }> | undefined
  /**
   * True if the run continues after this `rescue` step.
   * Such a step must fail, not be skipped, if an output that it needs is missing.
   */
  readonly isRescuing?: (step: StepId) => boolean
  /** Signals a stop request. Running commands finish, and read-only steps are cancelled. */
  readonly stop: AbortSignal
  /** Awaits a promise, but rejects as soon as the run is aborted by a fatal error. */
  readonly unlessBroken: <T>(promise: Promise<T>) => Promise<T>
}

export interface TransferContext extends StepContext {
  readonly host: HostName
  readonly startMeter: (size: number | undefined) => Meter
  readonly log: (line: string) => void
}

export function createHostQueryReader(context: StepContext): LateFactReader {
  return async (ref, fieldPath) => {
    const observed = await context.unlessBroken(context.cache.ask([ref]))
    const connectionError = observed.unreachable.get(ref.host)
    if (connectionError) throw connectionError
    return getQueryResultOrThrow(observed, ref, fieldPath)
  }
}

/** Thrown if the operator answers a step's prompt with "skip". The step has not changed anything at that point. */
export class StepSkipped extends Error {}

export class StepFailed extends Error {
  override readonly name = 'StepFailed'
  readonly failure: Failure
  constructor(failure: Failure) {
    super(failure.why)
    this.failure = failure
  }
}

/** Converts an expected error to a Failure. Rethrows any other error (a bug) with the step's id attached. */
export function toFailure(error: unknown, step: Step): Failure {
  if (error instanceof StepFailed) return error.failure
  if (error instanceof Unreachable) {
    return { why: 'unreachable', host: error.host, detail: error.message, help: error.help }
  }
  if (error instanceof Fenced) {
    const help = 'see who has the lock with `runbook lock status FILE`; do not start this run again blindly'
    return { why: 'fenced', host: error.host, detail: error.message, help }
  }
  const isAboutItem = error instanceof UnboundValueError && isItemQuery(error.ref)
  if (error instanceof UnsafeValueError || isAboutItem) {
    const help = "skip the step for this value with 'when', then run `runbook resume --edited`"
    // An invalid loop item stops the command before it starts, in every attempt. So the step has changed nothing (`refused`).
    return {
      why: 'interrupted',
      host: step.host,
      detail: error.message,
      help,
      ...(isAboutItem && { refused: true }),
    }
  }
  if (error instanceof UnboundValueError) {
    const help = 'check on the host by hand why runbook could not read this value, then resume the run'
    return { why: 'unobservable', host: error.ref.host, detail: error.message, help }
  }
  if (error instanceof UnresolvedReferenceError) {
    return { why: 'interrupted', host: step.host, detail: error.message, help: CHANGED_INPUT_HELP }
  }
  throw error instanceof Error ? Object.assign(error, { step: step.id }) : error
}

export interface ExecuteOptions {
  readonly runId: string
  /** Events recorded before this resume. Absent for a new run. */
  readonly past?: readonly Event[]
  /** The run's state before the first of the `past` events. Defaults to a run that has not started. */
  readonly before?: Run
  /** The facts that were read from the hosts during planning, and the queries that read them. */
  readonly observed: { readonly facts: Facts; readonly refs: readonly FactRef[] }
  /** Maximum number of steps that run concurrently. */
  readonly width: number
  /** Called with each event before the run continues. Throwing stops the run, but not commands already on a host. */
  readonly emit: (event: Event) => void
  /** Requests a stop: no new step starts, running commands finish, and read-only steps are cancelled. */
  readonly signal: AbortSignal
  /** The operator's decision (`--assume`) on whether a step with an unknown outcome has completed. */
  readonly assume?: { readonly step: StepId; readonly done: boolean; readonly by: string }
  /**
   * The operator's choice of which steps to skip (true) or repeat (false) when a group starts over.
   * A choice is needed for HTTP requests and irreversible steps that have already started.
   */
  readonly requests?: { readonly decisions: ReadonlyMap<StepId, boolean>; readonly by: string }
  /** Waived checks, to be recorded in the journal. The caller has already replaced these checks in the plan. */
  readonly waivers?: readonly Waiver[]
  /**
   * When resuming a run: the hosts that still remember which of the run's commands they have started. A host is left out if
   * another run has locked it since the interruption.
   */
  readonly continued?: ReadonlySet<HostName>
  /**
   * If true, runs nothing but the pending `rescue` and `always` steps. The caller must have checked that no command is still
   * running.
   */
  readonly onlyCleansUp?: true | undefined
  /** If true, each step is sent to its host separately, instead of several steps in one job. */
  readonly oneByOne?: boolean
  /** Sessions to use and leave open. By default the run opens and closes its own. */
  readonly sessions?: Sessions
  /** Called whenever no step is running, so that a simulation can take a snapshot. Copy the arguments to keep them. */
  readonly atRest?: (run: Run, cache: FactCache) => void
}
