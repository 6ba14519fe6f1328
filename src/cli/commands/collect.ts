import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { buildCollectCommand } from '../../workflow/planning/commands.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { RunArgs, PlanRequest } from '../../workflow/apply/planRequest.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'

export interface CollectArgs extends RunArgs {
  readonly file: string
  readonly yes: boolean
  readonly untagged?: boolean
}

/**
 * Runs garbage collection on the open-source registry. If the collection fails, it is rolled back so that the registry
 * does not stay read-only.
 */
export async function collect(args: CollectArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const playbook = await loadValidPlaybook(args.file, io)
  if (playbook.topology.registry === undefined)
    throw new CommandError(
      'usage',
      `${args.file} has no 'registry'`,
      'DTR collects garbage by itself, on the schedule in its own settings',
    )
  if (playbook.topology.registry.mirrorOf !== undefined)
    throw new CommandError(
      'usage',
      'a mirror needs no garbage collection: it deletes cached images itself after a week',
    )
  const request: PlanRequest = {
    playbook,
    command: buildCollectCommand(args.untagged),
    requireApproval: report => (args.yes ? undefined : confirmPlan(report, io)),
  }
  return (await planAndRun(request, { ...args, onFailure: 'rollback' }, io)).code
}
