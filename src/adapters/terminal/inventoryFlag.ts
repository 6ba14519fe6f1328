/**
 * Remembers which inventory file (the hosts and variables of one environment) each playbook was loaded with. We need that to
 * reload the playbook, and to add `-i` to the commands that we suggest. The inventory's path comes from the `-i` flag, a saved
 * plan, a stored run or a drill file.
 */
import { dirname, join, relative, resolve } from 'node:path'

interface Choice {
  /** The playbook's path as the user typed it on the command line. */
  readonly typedPath: string
  /** The inventory file's path, relative to the playbook's folder. Saved plans and runs store the path in this form. */
  readonly inventory: string
}

const choicesByAbsolutePath = new Map<string, Choice>()

export function rememberInventory(path: string, typed: string, inventory: string | undefined): void {
  // `runbook resume` reloads the playbook by its absolute path. Keep the path that the user typed, for suggested commands.
  const typedPath = typed === path ? (choicesByAbsolutePath.get(path)?.typedPath ?? typed) : typed
  choicesByAbsolutePath.delete(path)
  if (inventory !== undefined) choicesByAbsolutePath.set(path, { typedPath, inventory })
}

/** Remembers which inventory (`-i`) was given for a playbook. `file` and `flag` are both paths relative to `cwd`. */
export function rememberInventoryFlag(file: string, flag: string | undefined, cwd: string): void {
  const path = resolve(cwd, file)
  rememberInventory(path, file, flag === undefined ? undefined : relative(dirname(path), resolve(cwd, flag)))
}

/**
 * Returns the path of a playbook's inventory, relative to the playbook's folder.
 * @param file the playbook's path, either absolute or exactly as the user typed it
 */
export function getInventory(file: string): string | undefined {
  const byTypedPath = () => [...choicesByAbsolutePath.values()].findLast(one => one.typedPath === file)
  return (choicesByAbsolutePath.get(file) ?? byTypedPath())?.inventory
}

/** Returns the inventory path to pass to `-i` in a suggested command for the playbook `file`. */
export function formatInventoryFlag(file: string): string | undefined {
  const inventory = getInventory(file)
  return inventory === undefined ? undefined : join(dirname(file), inventory)
}

/** Names a playbook and its inventory, as in 'app.yml -i production.yml'. */
export function nameWithInventory(file: string, inventory: string | undefined): string {
  return inventory === undefined ? file : `${file} -i ${join(dirname(file), inventory)}`
}

/** Names a playbook and the inventory that it was loaded with, as in 'app.yml -i production.yml'. */
export const nameEnvironment = (file: string): string => nameWithInventory(file, getInventory(file))

/**
 * Maps an inventory's path (absolute, and as typed) to its playbook. This is needed because flags such as `--from` accept an
 * inventory as shorthand for "the same playbook with this inventory".
 */
const playbooksByInventory = new Map<string, string>()

export function rememberOtherEnvironment(inventoryPath: string, typed: string, playbookPath: string): void {
  playbooksByInventory.set(inventoryPath, playbookPath).set(typed, playbookPath)
}

/** Returns the absolute path of the playbook that belongs to an inventory given in a flag such as `--from`. */
export function findPlaybookOfInventory(file: string): string | undefined {
  return playbooksByInventory.get(file)
}

export function forgetInventories(): void {
  playbooksByInventory.clear()
  choicesByAbsolutePath.clear()
}
