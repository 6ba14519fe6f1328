import type { Gone } from '../plan/exit.ts'
import type { Check, Digest, HostName, Json, StepId } from '../plan/step.ts'
import type { DrillEvent } from './drillEvent.ts'

interface FailedOp {
  readonly host: HostName
  readonly op: number
  readonly shown: string
}

type OutputLines = readonly string[]

export type Failure =
  /**
   * A step has failed for a reason other than a failed command. `refused` is set if the step certainly changed nothing.
   * - 'unreachable': the host could not be reached
   * - 'unobservable': the host's state could not be read
   * - 'interrupted': runbook itself could not continue, for example because a secret is missing
   */
  | {
      readonly why: 'unreachable' | 'unobservable' | 'interrupted'
      readonly host: HostName
      readonly detail: string
      readonly help: string
      readonly refused?: true
      /** The question of a prompt that got no answer. */
      readonly unanswered?: string
      /** Set if the operator answered a prompt with no. */
      readonly declined?: true
      /** Set if a backup archive failed verification, or could not be read for verification. */
      readonly archive?: 'corrupt' | 'unread'
    }
  /** A precondition of the step is false, which means that the hosts differ from what the plan expects. */
  | { readonly why: 'diverged'; readonly check: Check; readonly seen: Json; readonly detail: string }
  /** All commands succeeded, but the step's desired state was not reached in time. */
  | {
      readonly why: 'goal-not-met'
      readonly check: Check
      readonly seen: Json
      readonly afterSeconds: number
      /** Explanation from the host, or advice for the operator. */
      readonly reason?: string
      /** For a `waitFor` step: what it waited for, in words. Such a step has no commands. */
      readonly awaited?: string
      readonly lastLines?: OutputLines
    }
  | (FailedOp & { readonly why: 'exit'; readonly code: number; readonly lastLines: OutputLines })
  | (FailedOp & { readonly why: 'fatal-line'; readonly line: string; readonly lastLines: OutputLines })
  | (FailedOp & { readonly why: 'timeout'; readonly afterSeconds: number; readonly lastLines: OutputLines })
  /** Another runbook process took the host's lock. The operation did not start, and this run must stop. */
  | { readonly why: 'fenced'; readonly host: HostName; readonly detail: string; readonly help: string }
  /** The operation started, but its result is unknown. `aborted` is set if an operator killed the command. */
  | (FailedOp & {
      readonly why: 'in-doubt'
      readonly detail: string
      readonly aborted?: true
      readonly gone?: Gone
      /**
       * Set if the operation is an HTTP request that is no longer in progress. We just do not know whether it changed the server.
       */
      readonly hasEnded?: true
    })

export const isKnownToHaveFailed = ({ why }: Failure): boolean =>
  ['exit', 'fatal-line', 'goal-not-met'].includes(why)

/**
 * How a run continues after a failure that `rescue` steps handle: it skips the steps in `skips`, and runs the steps in `steps`.
 */
export interface Rescue {
  readonly skips: readonly StepId[]
  readonly steps: readonly StepId[]
}

export type Outcome = 'done' | 'failed' | 'stopped' | 'in-doubt'
/** How a step ended: 'already' needed no change, 'changed' made one, 'assumed' was declared done with `--assume`. */
export type StepResult = 'already' | 'changed' | 'assumed'

/** A step that was not started because it would break a quorum: only `up` of `members` nodes would stay running. */
export interface HeldStep {
  readonly step: StepId
  readonly quorum: string
  readonly up: number
  readonly members: number
}

/** An operator's decision to skip a check for the rest of a run. */
export interface Waiver {
  readonly check: string
  readonly reason: string
  readonly by: string
}

/** An event of a run, as written to the journal and shown to the user. `at` is an RFC 3339 time in UTC. */
export type Event = { readonly at: string } & (
  | {
      readonly kind: 'run-started'
      readonly run: string
      readonly plan: Digest
      readonly name: string
      readonly steps: number
      readonly resumed: boolean
      /**
       * The operator, as `USER@MACHINE` with the URL of any CI job. Set only in journals, and missing in those of older versions.
       */
      readonly by?: string
      /**
       * Hosts that may have forgotten whether they ran an interrupted command, for example because they rebooted. If the run is
       * resumed again later, it still does not trust what these hosts report about its earlier commands.
       */
      readonly forgetful?: readonly HostName[]
      /** Hosts that are excluded from this run. */
      readonly without?: readonly HostName[]
      /** Parts of the playbook that were selected for this run. */
      readonly only?: readonly string[]
      /** Quorums that are allowed to lose their majority, each with the operator's reason. */
      readonly overrides?: readonly { readonly quorum: string; readonly reason: string }[]
      /** The checks that the operator has chosen to skip, in this attempt of the run or in an earlier attempt. */
      readonly waivers?: readonly Waiver[]
    }
  /**
   * Several steps are about to be sent to a host as one job (a "sequence"). This event is written first, so that a resumed run
   * knows that any of these steps may have started.
   */
  | {
      readonly kind: 'sent-ahead'
      readonly host: HostName
      /** The name of the job, under which the host stores the job's log. Absent in journals from runbook 0.7.0 and older. */
      readonly sequence?: string
      readonly steps: readonly { readonly step: StepId; readonly attempt: number }[]
    }
  /** Several steps were sent to a host as one job, and that job has ended. Lists the steps that the host never started. */
  | { readonly kind: 'came-back'; readonly host: HostName; readonly steps: readonly StepId[] }
  /**
   * A step group has ended early. `steps` lists the `rescue` and `always` steps that run now. `repeat` lists the steps that a
   * resumed run must run again, because the cleanup undoes their work.
   */
  | {
      readonly kind: 'cleanup-started'
      readonly steps: readonly StepId[]
      readonly repeat: readonly StepId[]
    }
  /**
   * A step group starts over, because it is retried or because the run was resumed after the group's cleanup. Its `steps` no
   * longer count as done. The steps in `kept` are scheduled again too, but finish without repeating their work.
   */
  | { readonly kind: 'steps-reopened'; readonly steps: readonly StepId[]; readonly kept?: readonly StepId[] }
  /**
   * A loop has read its list of `items` during the run. `steps` is the loop's body, which is copied for each item.
   * `finished` lists the copies that `runbook resume --edited` skips, because an earlier run has finished them.
   */
  | {
      readonly kind: 'items-listed'
      readonly step: StepId
      readonly steps: readonly StepId[]
      readonly items: readonly Json[]
      readonly finished?: readonly StepId[]
    }
  | { readonly kind: 'step-started'; readonly step: StepId; readonly attempt: number }
  | {
      readonly kind: 'op-started'
      readonly step: StepId
      readonly op: number
      readonly host: HostName
      readonly shown: string
      /**
       * Number of times this command has already been rerun.
       * A command can ask for a rerun with fresh input through its exit code.
       */
      readonly repeat?: number
    }
  | {
      readonly kind: 'output'
      readonly step: StepId
      readonly host: HostName
      readonly stream: 'out' | 'err'
      readonly line: string
    }
  | { readonly kind: 'op-ended'; readonly step: StepId; readonly op: number; readonly code: number }
  | {
      readonly kind: 'waiting'
      readonly step: StepId
      readonly for: Check
      readonly seen: Json
      readonly elapsedSeconds: number
    }
  | {
      readonly kind: 'answered'
      readonly step: StepId
      readonly op: number
      readonly by: string
      readonly answer: Json
    }
  /** A step's outcome was unknown, and the operator (`by`) has declared whether the step completed (`done`). */
  | { readonly kind: 'assumed'; readonly step: StepId; readonly done: boolean; readonly by: string }
  /**
   * A step has finished. If a `rescue` or `always` step was skipped because it needs an earlier step's output that was never
   * saved, `lacks` is the name of that output.
   */
  | {
      readonly kind: 'step-done'
      readonly step: StepId
      readonly how: StepResult
      readonly lacks?: string
      /** Set if the operator chose to skip the step. */ readonly skipped?: true
    }
  | {
      readonly kind: 'step-failed'
      readonly step: StepId
      readonly failure: Failure
      readonly rescue?: Rescue
    }
  | {
      readonly kind: 'run-ended'
      readonly outcome: Outcome
      /**
       * Set if the outcome is 'failed' although nothing went wrong. 'waiting' means that a prompt got no answer, and 'stopped'
       * means that the operator cancelled a wait.
       */
      readonly shownAs?: 'waiting' | 'stopped'
      /** Steps that were not started because they would have broken a quorum. */
      readonly held?: readonly HeldStep[]
    }
  | DrillEvent
)
