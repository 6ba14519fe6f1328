import { resolve } from 'node:path'
import { confirmPlan } from '../../adapters/terminal/consent.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { productsForConverge } from '../../procedures/catalog/forConverge.ts'
import { requireNoBackupInRepository } from '../apply/fetchBackups.ts'
import type { PlanRequest, RunArgs } from '../apply/planRequest.ts'
import { startClusterThenRun } from '../apply/startClusterThenRun.ts'
import { type ApprovalArgs, requireApprovals } from '../approvals/approvals.ts'
import { loadValidPlaybook } from '../observe/load.ts'
import { loadSavedPlan } from '../plans/planFile.ts'
import { requireSamePlan } from '../runs/stale.ts'

interface ConvergeArgs extends RunArgs, ApprovalArgs {
  /** Comma-separated hosts to skip. */
  readonly without?: string | undefined
  readonly out?: string
}

/** Starts what is stopped and sets up what is missing: the steps of `apply` that change no healthy member. */
export async function converge(args: ConvergeArgs, io: Io): Promise<number> {
  const { file } = args
  const saved = args.plan === undefined ? undefined : loadSavedPlan(args.plan, io)
  rememberSetValues(resolve(io.cwd, file), file, saved?.set)
  const playbook = await loadValidPlaybook(args, io, false, args.without)
  // A stopped cluster takes two plans, of which only the first can have been saved.
  let expected = saved
  const request: PlanRequest = {
    playbook,
    products: productsForConverge,
    by: { verb: 'converge' },
    optionalHosts: () => [...(playbook.topology.absent?.nodes ?? []), ...playbook.without],
    excludedHostsHelp: 'repeat this command when they are back',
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
  return startClusterThenRun(request, args, io)
}
