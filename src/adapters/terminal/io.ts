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

/** Simulated hosts, which a command uses in place of the playbook's. */
interface SimulationHooks {
  /** `open` has the fields of the login that are left to the SSH configuration. */
  readonly connect: (host: Host, open?: readonly string[]) => ReturnType<Connect>
  /** Called with each playbook that is loaded. */
  readonly onPlaybook?: (playbook: {
    readonly topology: Topology
    readonly digest: string
    readonly path: string
  }) => void
  /** Called with each plan that is shown before a run. */
  readonly onPlan: (report: PlanReport) => void
  /** Called before each stage of a repair. The function that it returns gets the stage's exit code. */
  readonly onStage?: (repair: Repair) => (code: number) => void
}

/** Collects what the notice of a command will say. */
export interface NoticeDraft {
  /** Notes what a command of several runs has concluded after the last one. */
  noteConclusion(text: string): void
  /** Called with each playbook that is loaded. The first one names the targets. */
  readonly notePlaybook: (playbook: { readonly topology: Topology; readonly path: string }) => void
  /** Called when a drill is about to contact real hosts. */
  readonly noteDrill: () => void
  /** Called with the summary of each run that had work, and of a drill. A run's folder tells its playbook. */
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
  /** True if all output goes to a person's terminal, and none to a file, a pipe or the log of a CI job. */
  readonly isScreen?: boolean
  /** Opens standard input. Absent if that is a terminal, or is known to be empty. */
  readonly readInput?: () => AsyncIterable<Uint8Array>
  readonly env: NodeJS.ProcessEnv
  readonly cwd: string
  /** Source of time. The demo uses a faster clock. */
  readonly clock: Clock
  readonly redirect?: SandboxRedirect
  readonly simulation?: SimulationHooks
  readonly set?: readonly string[]
  /** Set for a command whose end is announced. */
  readonly notice?: NoticeDraft
  /** Called for each playbook before its hosts are contacted. @throws CommandError if the playbook is not allowed */
  readonly admit?: (playbook: { readonly path: string; readonly digest: string }) => void
  /** Prompts the operator. @throws CommandError if the session is not interactive, or if `signal` cancels the prompt */
  readonly question: (text: string, signal?: AbortSignal) => Promise<string>
}
