import type { Io } from '../../adapters/terminal/io.ts'
import { resolveOrStartDatabase } from '../../team/database.ts'
import { runWorker } from '../../team/worker.ts'

/** Runs a team worker for the current folder until it is interrupted. */
export async function start(
  args: { readonly database?: string; readonly approvalsFrom?: string },
  io: Io,
): Promise<number> {
  const approvalRulesBranch = args.approvalsFrom ?? (io.env['RUNBOOK_APPROVALS_FROM'] || 'HEAD')
  return runWorker(await resolveOrStartDatabase(args.database, io), approvalRulesBranch, io)
}
