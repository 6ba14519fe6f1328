import { requireClusterName } from '../../adapters/terminal/consent.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { canReset } from '../../procedures/reset/index.ts'
import { resetCommand } from '../../workflow/planning/commands.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { RunArgs, PlanRequest } from '../../workflow/apply/planRequest.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'

export interface ResetArgs extends RunArgs {
  readonly file: string
  /** The cluster's name, given to confirm without a prompt. `--yes` is not enough. */
  readonly yesName?: string
}

/** Removes the registry, UCP and the swarm, in that order, after the user confirms with the cluster's name. */
export async function reset(args: ResetArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const playbook = await loadValidPlaybook(args.file, io)
  const { name } = playbook.topology
  if (!canReset(playbook.topology))
    throw new CommandError(
      'usage',
      `${args.file} declares no UCP, swarm or registry, so there is nothing to uninstall`,
    )
  const request: PlanRequest = {
    playbook,
    command: resetCommand,
    requireApproval: report =>
      requireClusterName(report, `This removes all of ${name} and cannot be undone`, args, io),
  }
  return (await planAndRun(request, args, io)).code
}
