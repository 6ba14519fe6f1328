import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { products } from '../../procedures/catalog/products.ts'
import { checkVendorAnswers } from '../../workflow/inspect/checkAnswers.ts'
import { savePlanOrSnapshot } from '../../workflow/plans/planFile.ts'
import { serializeSnapshot } from '../../workflow/plans/snapshot.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'
import { readHosts, requireReachable } from '../../workflow/observe/readHosts.ts'

/** Saves the hosts' current state as a snapshot for `plan --offline --snapshot`. The snapshot contains no secrets. */
export async function inspect(
  args: {
    readonly file: string
    readonly out?: string
    readonly check?: boolean
    readonly saveAnswers?: string
  },
  io: Io,
): Promise<number> {
  const playbook = await loadValidPlaybook(args.file, io)
  if (args.check === true || args.saveAnswers !== undefined) {
    if (args.out !== undefined)
      throw new CommandError(
        'usage',
        '--out saves a snapshot, which contains names and addresses',
        'save the answers of a check with --save-answers FILE',
      )
    return checkVendorAnswers(playbook, args.saveAnswers, io)
  }
  const { observation, sessions } = await readHosts(playbook, products, 'look', io)
  await sessions.closeAll()
  const snapshotJson = serializeSnapshot(observation, new Date(io.clock.now()).toISOString())
  if (args.out === undefined) io.out(snapshotJson)
  else savePlanOrSnapshot(args.out, snapshotJson, io)
  requireReachable(observation, playbook.topology.absent?.nodes)
  if (args.out !== undefined)
    io.err(
      `next: ${formatCommand({ verb: 'plan', file: args.file, flags: { offline: true, snapshot: args.out } })}\n`,
    )
  return exits.ok
}
