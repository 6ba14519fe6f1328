import type { Outcome } from '../../run/event.ts'
import { insertPlaybookPath } from './formatCommand.ts'

/** All exit codes. Scripts rely on them, so codes may be added but never changed. */
export const exits = {
  ok: 0,
  bug: 1,
  changes: 2,
  invalid: 10,
  unreachable: 11,
  refused: 12,
  stale: 13,
  locked: 14,
  failed: 15,
  rolledBack: 16,
  inDoubt: 17,
  unsteady: 18,
  unanswered: 19,
  lost: 20,
  atRisk: 21,
  usage: 64,
  interrupted: 130,
  terminated: 143,
} as const

export const exitMeanings: { readonly [name in ExitName]: string } = {
  ok: 'Success.',
  bug: 'A bug in runbook. Please report it, with the stack trace that `--debug` prints. (`exec` returns the highest exit code of its command, which can also be 1.)',
  changes: 'With `--detailed-exitcode`: the plan contains changes, or two plans differ.',
  invalid: 'The playbook is invalid. Each message gives the line, the reason and the fix.',
  unreachable: 'A host is unreachable, its host key does not match the known key, or the login failed.',
  refused:
    "A safety rule refused the plan. The message includes the rule's code; run `runbook explain CODE` for details.",
  stale: 'The cluster has changed since the plan was made. Make a new plan and review it.',
  locked:
    'A host is locked by another run, or a change freeze is in effect. `runbook lock status FILE` shows who is responsible.',
  failed:
    'A step failed and the run stopped cleanly; `runbook resume` continues it. Also used when images are missing after a restore or recovery.',
  rolledBack: "A step failed, and the run's changes were rolled back (`--on-failure rollback`).",
  inDoubt:
    'The outcome of a step is unknown. Check the host, then run `runbook resume RUN --assume STEP=done` or `STEP=not-done`.',
  unsteady:
    '`status`: the cluster is degraded or not installed, or data is lost or at risk, but no quorum is lost. `drill`: an objective was missed, a fault is still active, or a drill is overdue. `inspect --check`: a response was not as expected.',
  unanswered:
    'A secret, an answer, an approval or a confirmation is missing, and runbook cannot prompt for it.',
  lost: '`status`: a cluster has lost its quorum.',
  atRisk:
    '`backup create`, `repair`, `recover`, `restore`, `resume`, `rollback`: the work is done, and a new backup can be restored, but there is a risk for which `apply` would be refused. `apply`: the work is done, but an SSH key or group that the playbook removes had to be kept. The message names the risk and its fix.',
  usage:
    'The command line is invalid, `--yes` is required because there is no terminal, or Node.js is too old.',
  interrupted: 'Interrupted by Ctrl-C. `runbook resume` continues the run.',
  terminated: 'Terminated by SIGTERM. `runbook resume` continues the run.',
}

export type ExitName = keyof typeof exits

/** An expected error that ends the command with a message and an exit code, without a stack trace. */
export class CommandError extends Error {
  override readonly name = 'Quit'
  readonly exit: ExitName
  readonly help: string | undefined
  constructor(exit: ExitName, message: string, help?: string) {
    super(message)
    this.exit = exit
    this.help = help
  }
}

/** Formats the message with which a command ends. */
export function formatCommandError({ message, help }: Pick<CommandError, 'message' | 'help'>): string {
  return `runbook: ${message}\n${help === undefined ? '' : `  = help: ${help}\n`}`
}

/** The command line names no playbook or drill, and the default `file` does not exist. */
export class DefaultFileMissing extends CommandError {
  readonly file: string
  constructor(file: string, ...error: ConstructorParameters<typeof CommandError>) {
    super(...error)
    this.file = file
  }
}

/** Replaces the placeholder FILE with the playbook's path in the help text of a `CommandError`. */
export function withPlaybookPath(error: unknown, file: string): unknown {
  if (!(error instanceof CommandError) || !error.help?.includes('FILE')) return error
  return Object.assign(error, { help: insertPlaybookPath(error.help, file) })
}

export function exitCodeOfRun(outcome: Outcome | undefined, stoppedBy: NodeJS.Signals | undefined): number {
  if (outcome === 'done') return exits.ok
  if (outcome === 'failed') return exits.failed
  if (outcome === 'in-doubt') return exits.inDoubt
  return stoppedBy === 'SIGTERM' ? exits.terminated : exits.interrupted
}
