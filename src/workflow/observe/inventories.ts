// Finds the inventory files (each holds one environment's hosts and variables) near a playbook. A command that contacts hosts
// never picks an inventory by itself; the user has to name it.
import { existsSync, statSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { workingFolder } from '../../adapters/terminal/thisProcess.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import {
  getInventory,
  rememberInventory,
  rememberOtherEnvironment,
} from '../../adapters/terminal/inventoryFlag.ts'
import type { Finding } from '../../findings/finding.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { checkOtherInventories } from '../../playbook/otherInventories.ts'
import { createLocalFileReader, readFileKind, readText } from '../../playbook/read.ts'
import { listYamlFiles, SEARCH_DEPTH } from './environments.ts'

const MAX_NAMED_INVENTORIES = 10

const isInventory = (path: string): boolean => readFileKind(path) === 'inventory'

/** True for a playbook that has no hosts, and so needs an inventory or a file that extends it. */
function lacksHosts(path: string): boolean {
  const text = readText(path)
  if (typeof text !== 'string' || /^(\{|["']?(hosts|hostsFrom|drill|inventory)["']?[ \t]*:)/m.test(text))
    return false
  return /^["']?(runbook|extends)["']?[ \t]*:/m.test(text)
}

/**
 * Lists the inventory files that could provide the hosts for a playbook that has none. Searches the playbook's folder first, and
 * falls back to `cwd`. Subfolders are included.
 */
export function listInventoriesFor(file: string, cwd: string): readonly string[] {
  if (!lacksHosts(resolve(cwd, file))) return []
  const listBelow = (root: string): readonly string[] => {
    const files = listYamlFiles(root, cwd, SEARCH_DEPTH)
    // Skip the inventories of other projects. We recognize such a project by a playbook without hosts in its folder.
    const otherProjects = files
      .filter(name => lacksHosts(resolve(cwd, name)))
      .map(name => resolve(cwd, dirname(name)))
      .filter(folder => !resolve(cwd, file).startsWith(`${folder}/`))
    const isOwn = (path: string) => !otherProjects.some(folder => path.startsWith(`${folder}/`))
    return files.filter(name => isOwn(resolve(cwd, name)) && isInventory(resolve(cwd, name)))
  }
  const nearby = listBelow(dirname(file))
  return nearby.length > 0 ? nearby : listBelow('.')
}

/** Throws an error that lists the available inventories if the playbook needs one and `-i` is missing or names no file. */
export function requireInventory(file: string, inventory: string | undefined, cwd: string): void {
  const given = inventory === undefined ? undefined : join(dirname(file), inventory)
  if (given !== undefined && statSync(resolve(cwd, given), { throwIfNoEntry: false })?.isFile()) return
  const choices = joinFirstNames(listInventoriesFor(file, cwd), MAX_NAMED_INVENTORIES)
  if (choices === '') return
  const problem = given === undefined ? 'no inventory was given' : `there is no inventory file '${given}'`
  throw new CommandError(
    'invalid',
    `${file} has no hosts, and ${problem}; nothing was done`,
    `add -i with one of: ${choices}`,
  )
}

/**
 * Returns an inventory file for callers that just read the playbook's steps, so that any inventory will do. The file given with
 * `-i` is preferred. The path is relative to the playbook.
 */
export function findAnyInventory(path: string): string | undefined {
  const [first] = listInventoriesFor(path, workingFolder())
  return getInventory(path) ?? (first && relative(dirname(path), first))
}

/**
 * Lists the other inventories in an inventory's folder, and those with the same file name in sibling folders, as in
 * `inventories/staging/hosts.yml`. The argument and the results are relative to the playbook's folder.
 */
export function listNeighbours(inventory: string, playbookPath: string): readonly string[] {
  const playbookFolder = resolve(dirname(playbookPath))
  const path = resolve(playbookFolder, inventory)
  const folder = dirname(path)
  // If the inventory's folder also contains the playbook, don't search the sibling folders. They may be other checkouts of the
  // same git repository.
  const holdsPlaybook = `${playbookFolder}/`.startsWith(`${folder}/`)
  const namesakes = holdsPlaybook
    ? []
    : listYamlFiles(dirname(folder), '.', 1).filter(other => basename(other) === basename(path))
  return [...new Set([...listYamlFiles(folder, '.', 0), ...namesakes])]
    .filter(other => other !== path && isInventory(other))
    .map(other => relative(playbookFolder, other))
}

export function checkNeighbours(playbookPath: string, inventory: string): readonly Finding[] {
  const source = readText(playbookPath)
  if (typeof source !== 'string') return []
  const playbook = { source, file: playbookPath, read: createLocalFileReader(dirname(playbookPath)) }
  return checkOtherInventories(playbook, inventory, listNeighbours(inventory, playbookPath))
}

/**
 * Lets a flag that expects a second playbook, such as `--from`, take an inventory file instead. The file then stands for the
 * current playbook combined with that inventory.
 */
export function allowInventoryAsPlaybook(file: string, playbookPath: string, cwd: string): void {
  if (isInventory(resolve(cwd, file))) rememberOtherEnvironment(resolve(cwd, file), file, playbookPath)
}

/**
 * Chooses the inventory file for the earlier playbook that `--after` names.
 * Prefers the copy in the earlier playbook's own checkout, and falls back to the current inventory.
 */
export function chooseInventoryOfEarlierVersion(file: string, playbookPath: string, cwd: string): void {
  allowInventoryAsPlaybook(file, playbookPath, cwd)
  const [path, inventory] = [resolve(cwd, file), getInventory(playbookPath)]
  if (inventory === undefined || !lacksHosts(path)) return
  const current = relative(dirname(path), join(dirname(playbookPath), inventory))
  rememberInventory(path, file, existsSync(join(dirname(path), inventory)) ? inventory : current)
}
