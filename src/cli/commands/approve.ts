import { exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { sshHome } from '../../hosts/login/home.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { quote } from '../../plan/quote.ts'
import { renderPlanText } from '../../views/text.ts'
import { approvalsPath, approvePlan } from '../../workflow/approvals/approvals.ts'
import { loadSavedPlan, getPlanReport } from '../../workflow/plans/planFile.ts'

/** Signs the hash of a saved plan with the user's SSH key, so that the approval is valid for this plan only. */
export function approve(
  args: { readonly plan: string; readonly key?: string; readonly as?: string },
  io: Io,
): number {
  const savedPlan = loadSavedPlan(args.plan, io)
  const hint = `To see every command: runbook show ${quote(args.plan)} --commands`
  io.err(renderPlanText(getPlanReport(savedPlan), io.errStyle, { hint }))
  const approver = args.as ?? localUserName()
  approvePlan(args.plan, savedPlan, approver, args.key ?? `${sshHome(io.env)}/.ssh/id_ed25519`, io)
  io.out(`${approver} approves plan ${savedPlan.digest.slice(0, 12)}: ${approvalsPath(args.plan)}\n`)
  io.err(`next: ${formatCommand({ verb: 'apply', file: args.plan })}\n`)
  return exits.ok
}
