import { productsForRestore } from '../../catalog/backup/restoring.ts'
import type { RestoreSource } from '../../catalog/backup/plays/restore.ts'
import { requireClusterName } from '../../workflow/terminal/consent.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import type { ValidPlaybook } from '../../workflow/reach/load.ts'
import { planAndRun, requireValidArgs, type RunArgs } from '../../workflow/planAndRun.ts'
import { openBackups, verifySetForRestore } from '../../workflow/backups.ts'

export interface RestoreArgs extends RunArgs {
  readonly file: string
  /** Backup set to restore. Defaults to the newest complete set. */
  readonly set?: string
  /** The cluster's name, given to confirm without a prompt. */
  readonly yesName?: string
}

/**
 * Rebuilds a cluster from a backup set. Verifies the whole set first, then shows the plan and asks for the cluster's
 * name.
 */
export async function restore(args: RestoreArgs, io: Io): Promise<number> {
  requireValidArgs(args, io)
  const { playbook, found } = await openVerifiedBackupSet(args, io)
  const { set } = found.set
  const { code, steps } = await planAndRun(
    {
      playbook,
      of: productsForRestore(found),
      by: { verb: 'restore', set },
      agree: report =>
        requireClusterName(report, `${playbook.topology.name} becomes what it was in set ${set}`, args, io),
    },
    args,
    io,
  )
  if (code === exits.ok && steps > 0)
    io.err(
      playbook.topology.ucp || playbook.topology.swarm
        ? 'If UCP was restored, every user must download a new client bundle. If DTR was restored, download its vulnerability database again. Watch the cluster for 15 minutes, then make a new backup.\n'
        : 'Now make a new backup.\n',
    )
  return code
}

/** Opens the backup set and verifies all its files. Throws if any file is missing or damaged. */
async function openVerifiedBackupSet(
  args: RestoreArgs,
  io: Io,
): Promise<{ readonly playbook: ValidPlaybook; readonly found: RestoreSource }> {
  const opened = await openBackups(args.file, io)
  try {
    const found = await verifySetForRestore(opened, args.set, line => {
      io.err(`${line}\n`)
    })
    return { playbook: opened.playbook, found }
  } finally {
    await opened.sessions.closeAll()
  }
}
