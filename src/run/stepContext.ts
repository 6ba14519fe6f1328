import type { Check, HostName, Step } from '../plan/step.ts'
import { Fenced } from '../hosts/agent/lease.ts'
import { Unreachable } from '../hosts/session.ts'
import { UnboundValueError, UnresolvedReferenceError } from './bind.ts'
import type { Event, Failure } from './event.ts'
import type { FactCache } from './factCache.ts'
import type { Sessions, World } from './world.ts'

const CHANGED_INPUT_HELP =
  'restore the secret or file as it was when the plan was made, then resume the run. To use its current content instead, resume with --replan'

export type UntimedEvent = Event extends infer E ? (E extends Event ? Omit<E, 'at'> : never) : never

export interface StepContext {
  readonly runId: string
  readonly world: World
  readonly sessions: Sessions
  readonly cache: FactCache
  /** Hosts that still have the records of all jobs that this run started on them. */
  readonly continued: ReadonlySet<HostName>
  /** Returns the checks of later steps to run in the same round trip as this step's checks. */
  readonly listChecksToPrefetch: (step: Step) => readonly Check[]
  /** Records an event. @throws if the run was aborted, for example because the journal cannot be written */
  readonly record: (event: UntimedEvent) => void
  /** Signals a stop request. Running commands finish, and read-only steps are cancelled. */
  readonly stop: AbortSignal
  /** Awaits a promise, but rejects as soon as the run is aborted by a fatal error. */
  readonly unlessBroken: <T>(promise: Promise<T>) => Promise<T>
}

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
  if (error instanceof UnboundValueError) {
    const help = 'check on the host by hand why runbook could not read this value, then resume the run'
    return { why: 'unobservable', host: error.ref.host, detail: error.message, help }
  }
  if (error instanceof UnresolvedReferenceError) {
    return { why: 'interrupted', host: step.host, detail: error.message, help: CHANGED_INPUT_HELP }
  }
  throw error instanceof Error ? Object.assign(error, { step: step.id }) : error
}
