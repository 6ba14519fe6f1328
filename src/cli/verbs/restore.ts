import { restoreProducts } from '../../catalog/backup/restoring.ts'
import type { Found } from '../../catalog/backup/plays/restore.ts'
import { requireName } from '../../workflow/terminal/consent.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import type { ValidPlaybook } from '../../workflow/reach/load.ts'
import { planAndRun, requireValidArgs, type RunArgs } from '../../workflow/planAndRun.ts'
import { openBackups, verifiedSet } from '../../workflow/backups.ts'

export interface RestoreArgs extends RunArgs {
  readonly file: string
  /** Which one; the newest complete one without. */
  readonly set?: string
  /** The cluster's name, said beforehand. */
  readonly yesName?: string
}

/**
 * Builds the cluster of a playbook from a set: swarm, UCP, managers, workers, registry, replicas, balancer. The set is read whole first, and
 * refused by the name of the file that is wrong; then every host is asked; then the plan is shown, and the cluster's name wanted.
 */
export async function restore(args: RestoreArgs, io: Io): Promise<number> {
  requireValidArgs(args, io)
  const { playbook, found } = await setToRestore(args, io)
  const { set } = found.set
  const { code, steps } = await planAndRun(
    {
      playbook,
      of: restoreProducts(found),
      by: { verb: 'restore', set },
      agree: report =>
        requireName(report, `${playbook.topology.name} becomes what it was in set ${set}`, args, io),
    },
    args,
    io,
  )
  if (code === exits.ok && steps > 0)
    io.err(
      playbook.topology.ucp || playbook.topology.swarm
        ? 'Where UCP was restored everybody downloads their client bundle anew; where the registry was, its vulnerability database is to be downloaded again. Watch the cluster for 15 minutes, then make a new backup.\n'
        : 'Now make a new backup.\n',
    )
  return code
}

/** Reads the whole set before anything else. @throws Quit that names what is wrong with it */
async function setToRestore(
  args: RestoreArgs,
  io: Io,
): Promise<{ readonly playbook: ValidPlaybook; readonly found: Found }> {
  const opened = await openBackups(args.file, io)
  try {
    const found = await verifiedSet(opened, args.set, line => {
      io.err(`${line}\n`)
    })
    return { playbook: opened.playbook, found }
  } finally {
    await opened.sessions.closeAll()
  }
}
