// Several environments, such as staging and production, can share a playbook and a runs folder.
// Their runs can then be told apart only by the inventory file (`-i`).
import { dirname, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { getInventory, rememberInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { allowInventoryAsPlaybook } from '../observe/inventories.ts'
import { listRunIds, loadRun, readOriginIfIntact, type RunOrigin } from './runFolder.ts'

/**
 * Remembers the inventory file (`-i`) that a run was started with, so that it is used whenever this process loads the playbook or
 * suggests a command. Does not override an inventory that is already set for the playbook.
 */
export function rememberInventoryOfRun({ playbook, named, inventory, by }: RunOrigin): void {
  if (by?.verb === 'restore' && by.from !== undefined)
    allowInventoryAsPlaybook(by.from, playbook, dirname(playbook))
  if (getInventory(playbook) === undefined) rememberInventory(playbook, named, inventory)
}

export function rememberFlagsOfRun(origin: RunOrigin): void {
  rememberSetValues(origin.playbook, origin.named, origin.set)
  rememberInventoryOfRun(origin)
}

interface RunChoice {
  readonly run?: string | undefined
  readonly inventory?: string | undefined
  readonly runsDir: string
}

/**
 * Handles `-i INVENTORY` for a command that takes a run id, such as `runbook resume`.
 * Without an id, selects the latest run of that inventory. Throws if the given run belongs to another inventory.
 */
export function withRunOfInventory<Args extends RunChoice>(args: Args, cwd: string): Args {
  const { run, inventory: flag } = args
  if (flag === undefined) return args
  const runsDir = resolve(cwd, args.runsDir)
  const isOfInventory = ({ playbook = '', inventory }: Partial<RunOrigin> = {}): boolean =>
    inventory !== undefined && resolve(dirname(playbook), inventory) === resolve(cwd, flag)
  const id = run ?? listRunIds(runsDir).findLast(one => isOfInventory(readOriginIfIntact(runsDir, one)))
  if (id === undefined)
    throw new CommandError(
      'usage',
      `there is no run of the inventory ${flag} in ${runsDir}`,
      '`runbook history` lists the runs of this folder',
    )
  if (isOfInventory(loadRun(runsDir, id).origin)) return { ...args, run: id }
  throw new CommandError(
    'usage',
    `run ${id} was not made for the inventory ${flag}`,
    "nothing was changed; leave out -i, since a run knows its inventory, or leave out the run for that inventory's latest",
  )
}
