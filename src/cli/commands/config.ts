import { relative, resolve } from 'node:path'
import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { listInventoriesFor } from '../../workflow/observe/inventories.ts'
import { formatPlaybook } from '../../playbook/formatPlaybook.ts'
import {
  listRunnablePlaybooksBasedOn,
  listBasesOfPlaybook,
  expandAbstractBaseToRunnablePlaybooks,
} from '../../workflow/observe/environments.ts'
import { loadValidPlaybook } from '../../workflow/observe/load.ts'

/** Prints a playbook merged with its bases and its inventory, or lists its environments. Contacts no host. */
export async function config(
  args: { readonly file: string; readonly environments: boolean; readonly inventory?: string },
  io: Io,
): Promise<number> {
  if (args.environments)
    for (const file of listPlaybooksExtendingSameBase(args.file, io.cwd)) {
      const inventories = args.inventory === undefined ? listInventoriesFor(file, io.cwd) : [args.inventory]
      io.out(inventories.map(inventory => `${file}\t${inventory}\n`).join('') || `${file}\n`)
    }
  else {
    const { cluster } = await loadValidPlaybook(args.file, io)
    if (cluster !== undefined) io.out(formatPlaybook(cluster.written))
  }
  return exits.ok
}

/**
 * Lists the playbooks that share a base playbook with `file`. The first entry is `file` itself. Its path must stay exactly as
 * given, because it identifies the playbook's pull request comment.
 */
function listPlaybooksExtendingSameBase(file: string, cwd: string): readonly string[] {
  const path = resolve(cwd, file)
  const outermostBase = listBasesOfPlaybook(path).at(-1) ?? path
  const playbooks = listRunnablePlaybooksBasedOn(relative(cwd, outermostBase), cwd)
  const otherPlaybooks = playbooks.filter(other => resolve(cwd, other) !== path)
  const isRunnableItself = expandAbstractBaseToRunnablePlaybooks(file, cwd).includes(file)
  return isRunnableItself ? [file, ...otherPlaybooks] : otherPlaybooks
}
