import type { Check, Digest, HostName, Json, StepId } from '../plan/step.ts'
import type { DrillEvent } from './drillEvent.ts'

export type Failure =
  /**
   * 'unobservable': a required fact could not be read.
   * 'interrupted': runbook itself could not continue (a missing secret or file, an unanswered question).
   * `refused` is set if the op certainly had no effect.
   */
  | {
      readonly why: 'unreachable' | 'unobservable' | 'interrupted'
      readonly host: HostName
      readonly detail: string
      readonly help: string
      readonly refused?: true
    }
  /** A precondition (`requires`) is false: the hosts differ from what the plan expects. No op was run. */
  | { readonly why: 'diverged'; readonly check: Check; readonly seen: Json; readonly detail: string }
  /** All commands succeeded, but the goal was not met in time. */
  | {
      readonly why: 'goal-not-met'
      readonly check: Check
      readonly seen: Json
      readonly afterSeconds: number
      /** Explanation from the host, or advice for the operator. */
      readonly reason?: string
    }
  | {
      readonly why: 'exit'
      readonly host: HostName
      readonly op: number
      readonly shown: string
      readonly code: number
      readonly lastLines: readonly string[]
    }
  | {
      readonly why: 'fatal-line'
      readonly host: HostName
      readonly op: number
      readonly shown: string
      readonly line: string
      readonly lastLines: readonly string[]
    }
  | {
      readonly why: 'timeout'
      readonly host: HostName
      readonly op: number
      readonly shown: string
      readonly afterSeconds: number
      readonly lastLines: readonly string[]
    }
  /** Another runbook process took the host's lock. The operation did not start, and this run must stop. */
  | { readonly why: 'fenced'; readonly host: HostName; readonly detail: string; readonly help: string }
  /** The op started, but its result is unknown. */
  | {
      readonly why: 'in-doubt'
      readonly host: HostName
      readonly op: number
      readonly shown: string
      readonly detail: string
      /** Set if an operator aborted the command. */
      readonly aborted?: true
    }

export type Outcome = 'done' | 'failed' | 'stopped' | 'in-doubt'
/**
 * 'already': nothing needed to be done. 'changed': this run made the change. 'assumed': the operator declared it
 * done with `--assume`.
 */
export type StepResult = 'already' | 'changed' | 'assumed'

/**
 * A step that was held back because it would have cost a quorum its majority, with the member counts that it
 * would have caused.
 */
export interface HeldStep {
  readonly step: StepId
  readonly quorum: string
  readonly up: number
  readonly members: number
}

/**
 * All events of a run. The journal, progress display, JSON output and reports are built from them. `at` is RFC 3339
 * in UTC. `attempt` counts from 1 and is part of the job names on the hosts.
 */
export type Event = { readonly at: string } & (
  | {
      readonly kind: 'run-started'
      readonly run: string
      readonly plan: Digest
      readonly name: string
      readonly steps: number
      readonly resumed: boolean
      /** Hosts that are excluded from this run. */
      readonly without?: readonly HostName[]
      /** Parts of the playbook that were selected for this run. */
      readonly only?: readonly string[]
      /** Quorums that are allowed to lose their majority, each with the operator's reason. */
      readonly overrides?: readonly { readonly quorum: string; readonly reason: string }[]
    }
  /**
   * Announces a batch of steps, and is written to the journal before the batch is sent.
   * The host runs the steps in order and stops at the first that does not complete.
   * Separate events report each step's result.
   */
  | {
      readonly kind: 'sent-ahead'
      readonly host: HostName
      readonly steps: readonly { readonly step: StepId; readonly attempt: number }[]
    }
  /**
   * Lists the steps of a batch that never started.
   * On resume, this includes the steps that were queued after an unfinished step.
   */
  | { readonly kind: 'came-back'; readonly host: HostName; readonly steps: readonly StepId[] }
  | { readonly kind: 'step-started'; readonly step: StepId; readonly attempt: number }
  | {
      readonly kind: 'op-started'
      readonly step: StepId
      readonly op: number
      readonly host: HostName
      readonly shown: string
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
  /** An operator declared whether a step with an unknown outcome had completed. */
  | { readonly kind: 'assumed'; readonly step: StepId; readonly done: boolean; readonly by: string }
  | { readonly kind: 'step-done'; readonly step: StepId; readonly how: StepResult }
  | { readonly kind: 'step-failed'; readonly step: StepId; readonly failure: Failure }
  | {
      readonly kind: 'run-ended'
      readonly outcome: Outcome
      /** Steps that were ready but would have cost a quorum its majority. */
      readonly held?: readonly HeldStep[]
    }
  | DrillEvent
)
