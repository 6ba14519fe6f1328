import { requireClusterName } from '../../adapters/terminal/consent.ts'
import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { productsForRestore } from '../../procedures/restore/products.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import { summarizeRestore } from '../../procedures/restore/summary.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime, wrapText } from '../../views/layout.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanReport } from '../../views/text.ts'
import {
  planAndRun,
  requireRunnable,
  type RunArgs,
  type PlanRequest,
} from '../../workflow/apply/planAndRun.ts'
import { openBackups, verifyBackupForRestore } from '../../workflow/backups/backups.ts'
import type { ValidPlaybook } from '../../workflow/survey/load.ts'

export interface RestoreArgs extends RunArgs {
  readonly file: string
  readonly set?: string
  /** The cluster's name, given to confirm without a prompt. */
  readonly yesName?: string
  /** Skips reading the archives, for a dry run that only asks whether the plan is accepted. */
  readonly trustsArchives?: boolean
}

/** Rebuilds a cluster from a backup set. Verifies the whole set before it shows the plan and asks for confirmation. */
export async function restore(args: RestoreArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const { playbook, restoreSource } = await openVerifiedBackupSet(args, io)
  const { set } = restoreSource.set
  const brief = !args.dryRun && args.commands !== true && args.verbose !== true
  const hint = brief ? ' (--dry-run lists every step)' : ''
  const request: PlanRequest = {
    playbook,
    products: productsForRestore(restoreSource),
    by: { verb: 'restore', set },
    introduce: report => describeRestore(restoreSource, report, io),
    brief,
    requireApproval: report =>
      requireClusterName(report, `This restores set ${set}${hint}`, { ...args, brief }, io),
  }
  const { code, steps } = await planAndRun(request, args, io)
  if (code === exits.ok && steps > 0 && !args.dryRun)
    io.err(
      playbook.topology.ucp || playbook.topology.swarm
        ? 'If UCP was restored, every user must download a new client bundle. If DTR was restored, download its vulnerability database again. Watch the cluster for 15 minutes, then make a new backup.\n'
        : 'Now make a new backup.\n',
    )
  return code
}

function describeRestore({ set, keptAt }: RestoreSource, report: PlanReport, io: Io): string {
  const lines = [
    `Restore of set ${set.set}, made ${keptAt === undefined ? 'at an unknown time' : formatUtcTime(keptAt)}`,
    ...summarizeRestore(set, listPendingSteps(report)).map(line => `  ${line}`),
  ]
  return `${lines.flatMap(line => wrapText(sanitizeOutput(line), io.outPaint.columns, '    ')).join('\n')}\n\n`
}

async function openVerifiedBackupSet(
  args: RestoreArgs,
  io: Io,
): Promise<{ readonly playbook: ValidPlaybook; readonly restoreSource: RestoreSource }> {
  const backups = await openBackups(args.file, io)
  try {
    const restoreSource = await verifyBackupForRestore(backups, args.set, line => io.err(`${line}\n`), args)
    return { playbook: backups.playbook, restoreSource }
  } finally {
    await backups.sessions.closeAll()
  }
}
