import type { Io } from '../../adapters/terminal/io.ts'
import type { OutputKind, OnFailure } from '../../adapters/terminal/options.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef, Plan } from '../../plan/step.ts'
import type { Waiver } from '../../run/event.ts'
import type { Run } from '../../run/fold.ts'
import type { JournalContents } from '../../run/journal.ts'
import type { LeaseSnapshot } from '../../run/lease.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { RunReport } from '../../views/summary.ts'
import type { RunFolder } from './runFolder.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'

/** Options for a run that is just one part of a larger command, such as `runbook repair` or `runbook ci apply`. */
export interface Nesting {
  /**
   * True if the run is one of several stages, as in a repair. The run then prints a short summary and suggests no next command.
   */
  readonly isStage?: true | undefined
  /** True to shorten the output of a repair stage to its impact and its result, without the progress of each step. */
  readonly isBrief?: boolean | undefined
  /** True within `ci apply`, whose run folder is deleted with the job. That command prints its own advice on how to continue. */
  readonly isPipeline?: true | undefined
  /** The command to suggest when `runbook resume` does not apply, as for a temporary run folder or a stage of a repair. */
  readonly insteadOfResume?: string | undefined
}

export interface JournaledRun {
  readonly plan: Plan
  readonly at: RunFolder
  readonly past?: JournalContents
  readonly observed: {
    readonly facts: Facts
    readonly refs: readonly FactRef[]
    /** The state of the hosts' locks when the hosts were read for planning. */
    readonly before?: LeaseSnapshot
  }
  readonly runtime: Runtime
  readonly sessions: Sessions
  readonly output: OutputKind
  readonly verbose?: boolean
  readonly nesting?: Nesting | undefined
  /** The plan report that the user was shown before the run. Absent for a resumed run. */
  readonly report?: PlanReport
  readonly numbered?: PlanReport['numbered']
  readonly parallel: number
  /** Sends steps to a host one at a time instead of in sequences. */
  readonly oneByOne?: boolean
  /** True to run only the cleanup steps and print no summary. `runbook repair` uses this to end an unfinished run. */
  readonly onlyCleansUp?: true
  /** Commands to suggest after the run: `done` on success, `resume` otherwise. */
  readonly next: {
    readonly done: string | (() => Promise<string>)
    readonly resume: string
    /** Returns a command to suggest instead of `runbook resume`, if resuming would just fail in the same way. */
    readonly failed?: (run: Run) => Promise<AdvisedCommand | undefined>
    /** If the run failed because the cluster itself is broken, returns advice to print instead of the suggested command. */
    readonly remedy?: (
      report: RunReport,
      suggestedVerb: string | undefined,
    ) => Promise<readonly string[] | undefined>
  }
  /** Runs the checks of `runbook status`, so that the summary of a failed run can say whether the cluster is still healthy. */
  readonly readVerdict?: () => Promise<string | undefined>
  readonly io: Io
  /** What to do if a step fails (`--on-failure`). With 'rollback', the hosts stay locked until the rollback has run. */
  readonly onFailure?: OnFailure
  /** The operator's decision (`--assume`) on whether a step with an unknown outcome has completed. */
  readonly assume?: { readonly step: string; readonly done: boolean }
  /**
   * The user's `--assume` decisions on steps that are unsafe to repeat, such as a POST request.
   * Maps a step's id to true (skip it) or false (run it again).
   */
  readonly requests?: ReadonlyMap<string, boolean>
  /** The check that the user skips with `runbook resume --waive`. Waivers from earlier resumes are in the journal. */
  readonly waiver?: Waiver | undefined
  /** For a resumed run: the hosts that are undisturbed since the interruption, with no reboot and no other run. */
  readonly continued?: ReadonlySet<string>
  /** Keeps the host locks alive. Absent if the plan changes nothing and therefore needs no locks. */
  readonly guard?: LeaseHooks
}

export interface LeaseHooks {
  /** Renews the host locks. If the lock on a host was lost, returns that host's name. */
  readonly renewLocks: () => Promise<string | undefined>
  /** Copies a journal record to the hosts. `isIntent` is true if the record announces a command that is about to be sent. */
  readonly replicateRecord: (record: Uint8Array, isIntent: boolean) => void
}
