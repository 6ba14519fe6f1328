import type { Repair } from '../../compile/repair.ts'
import type { SshOptions } from '../../hosts/login/options.ts'
import type { Connect } from '../../hosts/session.ts'
import type { Host } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Clock } from '../../run/runtime.ts'
import type { Style } from '../../views/layout.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { Terminal } from '../../views/screen.ts'
import type { WorkflowCommand } from '../../views/workflowCommand.ts'

/** Redirects connections to simulated hosts, which run behind a real SSH server on this machine. */
export interface SandboxRedirect {
  readonly at: (host: Host) => Host
  readonly options: Pick<SshOptions, 'knownHosts' | 'privateKeys' | 'agent'>
}

/** Makes a command run against simulated hosts instead of the real hosts in the playbook. */
interface SimulationHooks {
  /** Connects to a simulated host. `open` lists the SSH settings that the playbook does not specify. */
  readonly connect: (host: Host, open?: readonly string[]) => ReturnType<Connect>
  /** Called with each playbook that is loaded. */
  readonly onPlaybook?: (playbook: {
    readonly topology: Topology
    readonly digest: string
    readonly path: string
  }) => void
  /** Called with each plan that is shown to the user before it runs. */
  readonly onPlan: (report: PlanReport) => void
  /** Called before each stage of `runbook repair`. Returns a callback that receives the stage's exit code. */
  readonly onStage?: (repair: Repair) => (code: number) => void
}

/** Collects the content of the notification (mail, webhook or command) that is sent when a runbook command ends. */
export interface NoticeDraft {
  /** Records the overall result of a command that runs several plans, such as `runbook repair`. */
  noteConclusion(text: string): void
  /** Called with each playbook that is loaded. The first playbook determines where the notification is sent. */
  readonly notePlaybook: (playbook: { readonly topology: Topology; readonly path: string }) => void
  /** Called when a drill (a failure recovery exercise) is about to contact real hosts. */
  readonly noteDrill: () => void
  /** Called with the summary of each drill, and of each run that had steps to execute. `folder` identifies the run's playbook. */
  readonly noteResult: (result: {
    readonly id: string
    readonly folder?: string
    readonly summary: string
  }) => void
}

/** Input and output of a command. Results go to `out`, and everything else to `err`. */
export interface Io {
  readonly out: (text: string) => void
  readonly err: (text: string) => void
  /** Shows a long result in a pager. If absent, use `out`. */
  readonly page?: (text: string) => void
  /** Writes a GitHub Actions annotation. The normal output functions cannot, because they escape annotation syntax. */
  readonly annotate?: (command: WorkflowCommand, stream?: 'out' | 'err') => void
  readonly outStyle: Style
  readonly errStyle: Style
  readonly coloured: { readonly out: boolean; readonly err: boolean }
  /** Terminal for animated progress. Undefined if the output must be plain lines. */
  readonly terminal: Terminal | undefined
  readonly interactive: boolean
  /** True if all output goes to a terminal, and none to a file, a pipe or a CI log. */
  readonly isScreen?: boolean
  /** Opens standard input. Absent if that is a terminal, or is known to be empty. */
  readonly readInput?: () => AsyncIterable<Uint8Array>
  readonly env: NodeJS.ProcessEnv
  readonly cwd: string
  /** The clock to use for the current time and for sleeping. In the demo, this clock runs faster than real time. */
  readonly clock: Clock
  readonly redirect?: SandboxRedirect
  readonly simulation?: SimulationHooks
  readonly set?: readonly string[]
  /** Present if a notification is to be sent when the command ends. */
  readonly notice?: NoticeDraft
  /** Called for each playbook before its hosts are contacted. @throws CommandError if the playbook is not allowed */
  readonly admit?: (playbook: { readonly path: string; readonly digest: string }) => void
  /** Prompts the operator. @throws CommandError if the session is not interactive, or if `signal` cancels the prompt */
  readonly question: (text: string, signal?: AbortSignal) => Promise<string>
}
