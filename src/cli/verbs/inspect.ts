import { products } from '../../catalog/index.ts'
import { quote } from '../../plan/quote.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { loadValidPlaybook } from '../../workflow/reach/load.ts'
import { readHosts, requireReachable } from '../../workflow/reach/readHosts.ts'
import { savePlanOrSnapshot } from '../../workflow/review/planFile.ts'
import { serializeSnapshot } from '../../workflow/review/snapshot.ts'

/** Saves the hosts' current state as a snapshot for `plan --offline --from`. The snapshot contains no secrets. */
export async function inspect(
  args: { readonly file: string; readonly out?: string },
  io: Io,
): Promise<number> {
  const playbook = await loadValidPlaybook(args.file, io)
  const { seen: survey, sessions } = await readHosts(playbook, products, 'look', io)
  await sessions.closeAll()
  const snapshotJson = serializeSnapshot(survey, new Date(io.clock.now()).toISOString())
  if (args.out === undefined) io.out(snapshotJson)
  else savePlanOrSnapshot(args.out, snapshotJson, io)
  requireReachable(survey, playbook.topology.absent?.nodes)
  if (args.out !== undefined)
    io.err(`next: runbook plan ${quote(args.file)} --offline --from ${quote(args.out)}\n`)
  return exits.ok
}
