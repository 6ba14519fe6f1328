import { confirmPlan } from '../../adapters/terminal/consent.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { requireNoBackupInRepository } from '../apply/fetchBackups.ts'
import type { PlanRequest, RunArgs } from '../apply/planRequest.ts'
import { convergeCommand } from '../planning/commands.ts'
import { planAndRun } from '../apply/planAndRun.ts'
import { type ApprovalArgs, requireApprovals } from '../approvals/approvals.ts'
import { loadValidPlaybook } from '../observe/load.ts'
import { loadSavedPlan } from '../plans/planFile.ts'
import { rememberFlagsOfPlan, requireSamePlan } from '../runs/stale.ts'

interface ConvergeArgs extends RunArgs, ApprovalArgs {
  /** Comma-separated hosts to skip. */
  readonly without?: string | undefined
  readonly out?: string
}

export async function converge(args: ConvergeArgs, io: Io): Promise<number> {
  const { file } = args
  const saved = args.plan === undefined ? undefined : loadSavedPlan(args.plan, io)
  rememberFlagsOfPlan(saved, file, io)
  const playbook = await loadValidPlaybook(args, io, false, args.without)
  // A stopped cluster needs two plans: the first starts it, and the second does the remaining work.
  // A saved plan can only be the first, so do not compare the second plan with it.
  let expected = saved
  const request: PlanRequest = {
    playbook,
    command: convergeCommand,
    ...(saved?.hostKeys && { pins: saved.hostKeys }),
    ...(args.out !== undefined && { out: args.out }),
    afterApproval: requireNoBackupInRepository,
    compareWithSavedPlan(current) {
      if (expected) requireSamePlan(expected, current)
      expected = undefined
    },
    requireApproval(report, current) {
      requireApprovals(args, file, current, io)
      return args.yes ? undefined : confirmPlan(report, io)
    },
  }
  return (await planAndRun(request, args, io)).code
}
