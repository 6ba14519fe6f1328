import type { Io } from '../../adapters/terminal/io.ts'
import type { OnFailure } from '../../adapters/terminal/options.ts'
import type { PinnedHostKeys } from '../../hosts/login/pins.ts'
import type { Command } from '../planning/command.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { ConclusionArgs } from '../runs/conclude.ts'
import type { DisplayFlags } from '../runs/display.ts'
import type { BackupChoice, ValidPlaybook } from '../observe/load.ts'
import type { HostsRead } from '../observe/readHosts.ts'
import type { Observation } from '../observe/observation.ts'
import type { Recording } from '../runs/updateRecord.ts'
import type { Continuation } from '../../plan/step.ts'

/** Options shared by all commands that show a plan and run it. */
export interface RunArgs extends DisplayFlags, BackupChoice, ConclusionArgs {
  readonly dryRun: boolean
  readonly yes?: boolean
  readonly parallel: number
  /** Sends steps to a host one at a time instead of in batches. */
  readonly oneByOne?: boolean
  readonly runsDir: string
  /** How long to wait for hosts that another run holds. By default there is no wait. */
  readonly lockTimeout?: string
  /** The operator's reason for running despite a change freeze on the hosts. */
  readonly despiteFreeze?: string
  readonly onFailure?: OnFailure
  /** Ids of the interrupted runs that this run replaces. This run takes over their host locks. */
  readonly continues?: readonly string[]
  /**
   * For `runbook resume --edited`: the state carried over from the earlier runs, such as the steps that have already finished.
   */
  readonly continuation?: Continuation | undefined
  /** The git branch whose approvals.yml says who must approve the plan. */
  readonly approvalsFrom?: string
  /** If this run replaces an interrupted run: the git branches whose approval rules applied to the interrupted run. */
  readonly approvalBranches?: readonly string[] | undefined
  /** The commit that `runbook ci apply` is applying. If set, the run saves extra data so that a later CI job can resume it. */
  readonly mergedCommit?: string
  /** Called with the plan before the guards check it. */
  readonly onPlan?: (report: PlanReport) => void
  /** An earlier plan of the same command, whose findings are not printed again. */
  readonly shownBefore?: PlanReport | undefined
  /**
   * Set if this plan is one of the several plans (stages) that `runbook repair` runs.
   * Such a plan must not change healthy cluster members, and is printed as a short summary.
   */
  readonly stage?: {
    /**
     * Codes of the warnings that the cluster already had before this stage of the repair. A dry run prints just the number of
     * these warnings, and a real run omits them.
     */
    readonly knownCodes: readonly string[]
    /** True if this stage needs the user's consent to lose a host or data, but no prompt is possible. */
    readonly isUnagreed?: boolean
    readonly requireConsent: (report: PlanReport) => Promise<void>
  }
}

export interface PlanRequest {
  readonly playbook: ValidPlaybook
  readonly command: Command
  readonly pins?: PinnedHostKeys
  /**
   * The machines that this run declares lost. If such a machine comes back, `runbook status` reports it and `runbook repair`
   * stops it.
   */
  readonly formerMachines?: Recording['formerMachines']
  /** Returns text to print before the plan. */
  readonly introduce?: (report: PlanReport, observation: Observation) => string
  readonly brief?: boolean
  /** Treat an interrupted run as failed, so that `--on-failure rollback` applies to it too. */
  readonly rollsBackIfInterrupted?: true
  readonly out?: string
  /** Compares the new plan with a previously saved plan, and throws if they differ. Also called in a dry run. */
  readonly compareWithSavedPlan?: (current: SavedPlan, show: (text: string) => void) => void
  /** Asks for the plan's approval, and throws if it is not given. */
  readonly requireApproval: (report: PlanReport, current: SavedPlan) => Promise<void> | void
  /** A last safety check that runs after the approval. It may change hosts in order to decide, and throws to refuse the plan. */
  readonly afterApproval?: (planned: PlannedRun) => Promise<void>
}

/** Everything that is needed to show, check and run a plan once it has been built. */
export interface PlannedRun {
  readonly request: PlanRequest
  readonly args: RunArgs
  readonly hosts: HostsRead
  readonly saved: SavedPlan
  readonly report: PlanReport
  readonly io: Io
}

/** Returns stderr if stdout is reserved for JSON, and stdout otherwise. */
export function choosePlanStream({ output }: RunArgs, io: Io): (text: string) => void {
  return output === 'json' ? io.err : io.out
}
