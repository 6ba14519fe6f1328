import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, extname, join, relative, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { type NamedGroups, createExampleInventory } from '../../import/ansible/exampleInventory.ts'
import { importInventory } from '../../import/ansible/importInventory.ts'
import { parseIniInventory } from '../../import/ansible/ini.ts'
import {
  emptyInventory,
  type Inventory,
  type InventoryValues,
  mergeInventory,
} from '../../import/ansible/inventory.ts'
import type { VarsFiles, VarsFolder } from '../../import/ansible/precedence.ts'
import { NO_SETTINGS, reportSettings } from '../../import/ansible/settings.ts'
import {
  createEncryptedFileMarker,
  isEncrypted,
  parseVaultNames,
  ENCRYPTED_FILE_KEY,
  type SopsFile,
} from '../../import/ansible/vaultFiles.ts'
import { readYamlInventory } from '../../import/ansible/yamlInventory.ts'
import { parseVarsFile } from '../../import/ansible/yamlValues.ts'
import type { ImportResult } from '../../import/launchpad.ts'
import type { ParseError } from '../../import/leaves.ts'
import { readText } from '../../playbook/read.ts'
import { sanitizeOutput } from '../../views/clean.ts'

const YAML_START = /^(?:---|["']?[\w.-]+["']?[ \t]*:(?:[ \t]|\r?$)|\{)/m
const INI_GROUP_OR_HOST_LINE = /^[ \t]*(?:\[[^\]\s]+\]|[\w.[\]:-]+[ \t]+\w+=\S)/m
const KEY_OF_OTHER_FORMAT = /^(?:apiVersion|runbook|spec)[ \t]*:/m
const YAML_INVENTORY_KEY = /^(?:[ \t]+|[ \t]*\{.*)["']?(?:hosts|children|hostvars)["']?[ \t]*:/ms

export function isInventory(text: string): boolean {
  if (KEY_OF_OTHER_FORMAT.test(text)) return false
  return YAML_START.test(text) ? YAML_INVENTORY_KEY.test(text) : INI_GROUP_OR_HOST_LINE.test(text)
}

export function readTextOrFail(path: string, helpIfMissing: string): string {
  const text = readText(path, helpIfMissing)
  if (typeof text === 'string') return text
  throw new CommandError('usage', text.message, text.help)
}

export function requireParsed<Result extends object>(file: string, result: Result | ParseError): Result {
  if ('message' in result)
    throw new CommandError('invalid', `${file}:${result.line}: ${sanitizeOutput(result.message)}`)
  return result
}

/** Imports an Ansible inventory together with the `group_vars` and `host_vars` next to it. */
export function importAnsibleInventoryFile(
  text: string,
  path: string,
  headerComment: string,
  vaultVars?: string,
  settings = NO_SETTINGS,
): ImportResult {
  const inventory = parseInventory(text)
  if ('message' in inventory) return inventory
  const imported = importInventory(inventory, readVarsFolders(inventory, [dirname(path)], dirname(path)), {
    name: playbookNameFromPath(path),
    head: [headerComment],
    mayBeInVault: parseVaultNames(vaultVars),
    settings,
  })
  return 'message' in imported
    ? imported
    : { ...imported, reportEntries: [...reportSettings(settings), ...imported.reportEntries] }
}

export function playbookNameFromPath(path: string): string {
  const name = basename(path)
    .replace(/\.\w+$/, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
  return name.replaceAll(/^-+|-+$/g, '').slice(0, 60) || 'hosts'
}

const parseInventory = (text: string): Inventory | ParseError =>
  YAML_START.test(text) ? readYamlInventory(text) : parseIniInventory(text)

/** Files that Ansible ignores in an inventory folder: its default `inventory_ignore_extensions`, and the variable folders. */
const NOT_AN_INVENTORY =
  /^\.|^(group_vars|host_vars|vars_plugins)$|(~|\.(pyc|pyo|swp|bak|rpm|md|txt|rst|orig|ini|cfg|retry))$/

/** Lists the files of an inventory, which is a file or a folder. */
export function listInventoryFiles(path: string): readonly string[] {
  if (!isFolder(path)) return [path]
  const names = readdirSync(path).filter(name => !NOT_AN_INVENTORY.test(name))
  return names.sort().flatMap(name => listInventoryFiles(join(path, name)))
}

export const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory()

/** Given the path of an Ansible Vault file, returns the SOPS-encrypted file that replaces it, or undefined if there is none. */
export type FindSopsFile = (vault: string) => SopsFile | undefined

export interface InventoryWithVars {
  readonly inventory: Inventory
  /** Reads the variable files beside the inventory and beside a playbook. */
  readonly readVars: (playbookFolder: string, findSopsFile?: FindSopsFile) => VarsFiles
}

/** @param sources paths as the user has typed them, relative to `cwd` */
export function readInventoryWithVars(sources: readonly string[], cwd: string): InventoryWithVars {
  const inventory = emptyInventory()
  const encrypted: InventoryValues[] = []
  const paths = sources.map(source => resolve(cwd, source))
  const files = paths.flatMap((path, i) =>
    listInventoryFiles(path).map(file => [file, join(sources[i] ?? '', relative(path, file))] as const),
  )
  for (const [file, shown] of files) {
    const text = readTextOrFail(file, 'name the inventory that the playbook is for')
    if (isEncrypted(text)) {
      encrypted.push(readVarsFile(file, shown))
      continue
    }
    const parsed = requireParsed(shown, parseInventory(text))
    mergeInventory(inventory, parsed, file === paths[0] ? undefined : shown)
  }
  if (inventory.hosts.size === 0)
    throw new CommandError(
      'invalid',
      `the inventory ${sources.join(', ')} names no host in a file that runbook reads`,
      'encrypted files are not opened, and Ansible ignores *.ini files in a folder; name a readable file with --inventory',
    )
  const inventoryFolders = paths.map(path => (isFolder(path) ? path : dirname(path)))
  return withVarsFilesReader(inventory, inventoryFolders, encrypted, cwd)
}

function withVarsFilesReader(
  inventory: Inventory,
  inventoryFolders: readonly string[],
  unopenedVaultFiles: readonly InventoryValues[],
  cwd: string,
): InventoryWithVars {
  const readVars = (playbookFolder: string, findSopsFile?: FindSopsFile): VarsFiles => [
    assumeVaultMaySetVarsOfAnyHost(inventory, unopenedVaultFiles),
    ...readVarsFolders(inventory, [...inventoryFolders, playbookFolder], cwd, findSopsFile),
  ]
  return { inventory, readVars }
}

function assumeVaultMaySetVarsOfAnyHost(
  { hosts }: Inventory,
  vaultFiles: readonly InventoryValues[],
): VarsFolder {
  return { groups: new Map(), hosts: new Map([...hosts.keys()].map(host => [host, vaultFiles])) }
}

/**
 * Generates an example inventory with placeholder hosts for the given Ansible groups. In the result, `unread` lists the paths in
 * `group_vars` and `host_vars` that were skipped because they match no group or host of the example.
 */
export function createExampleInventoryWithVars(
  groups: NamedGroups,
  inventoryFolders: readonly string[],
  cwd: string,
): InventoryWithVars & { readonly unread: readonly string[] } {
  const listEntries = (kind: string): readonly string[] =>
    [...new Set(inventoryFolders)]
      .map(folder => join(folder, kind))
      .filter(isFolder)
      .flatMap(folder =>
        readdirSync(folder)
          .filter(name => !name.startsWith('.'))
          .map(name => join(folder, name)),
      )
  const getGroupOrHostName = (path: string): string => basename(path).replace(/\.(ya?ml|json)$/, '')
  const [groupVarsPaths, hostVarsPaths] = [listEntries('group_vars'), listEntries('host_vars')]
  const inventory = createExampleInventory(
    groups,
    name => name.includes('.') || hostVarsPaths.map(getGroupOrHostName).includes(name),
  )
  const isKnownGroup = (name: string): boolean => name === 'all' || inventory.groups.has(name)
  const unread = [
    ...groupVarsPaths.filter(path => !isKnownGroup(getGroupOrHostName(path))),
    ...hostVarsPaths.filter(path => !inventory.hosts.has(getGroupOrHostName(path))),
  ]
  // A skipped file may still apply to the user's real hosts. If it is encrypted with Ansible Vault, we cannot see which variables
  // it sets, so assume that it can override any variable.
  const encrypted = unread
    .flatMap(listVarsFiles)
    .filter(path => JSON.stringify(readText(path)).includes('$ANSIBLE_VAULT'))
    .slice(0, 1)
    .map(path => relative(cwd, path))
    .map(file => new Map([[ENCRYPTED_FILE_KEY, { value: createEncryptedFileMarker(file), file, line: 1 }]]))
  return {
    ...withVarsFilesReader(inventory, inventoryFolders, encrypted, cwd),
    unread: unread.map(path => relative(cwd, path)),
  }
}

function readVarsFolders(
  { groups, hosts }: Inventory,
  folders: readonly string[],
  cwd: string,
  findSopsFile?: FindSopsFile,
): readonly VarsFolder[] {
  return [...new Set(folders)].map(folder => ({
    groups: readAnsibleGroupOrHostVars('group_vars', ['all', ...groups.keys()], folder, cwd, findSopsFile),
    hosts: readAnsibleGroupOrHostVars('host_vars', hosts.keys(), folder, cwd, findSopsFile),
  }))
}

/** Reads each Ansible group's or host's variables from NAME (a file or folder), NAME.yml, NAME.yaml or NAME.json. */
function readAnsibleGroupOrHostVars(
  varsFolder: string,
  names: Iterable<string>,
  base: string,
  cwd: string,
  findSopsFile?: FindSopsFile,
): ReadonlyMap<string, readonly InventoryValues[]> {
  const varsByName = new Map<string, readonly InventoryValues[]>()
  for (const name of names) {
    if (name.includes('/')) continue
    const path = VARS_FILE_EXTENSIONS.map(ending => join(base, varsFolder, `${name}${ending}`)).find(
      candidate => existsSync(candidate),
    )
    if (path === undefined) continue
    const values = listVarsFiles(path).map(file => readVarsFile(file, relative(cwd, file), findSopsFile))
    varsByName.set(name, values)
  }
  return varsByName
}

const VARS_FILE_EXTENSIONS = ['', '.yml', '.yaml', '.json']

function listVarsFiles(fileOrFolder: string): readonly string[] {
  if (!isFolder(fileOrFolder)) return [fileOrFolder]
  return readdirSync(fileOrFolder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && !name.endsWith('~'))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(entry => {
      const path = join(fileOrFolder, entry.name)
      if (entry.isDirectory()) return listVarsFiles(path)
      return VARS_FILE_EXTENSIONS.includes(extname(entry.name)) ? [path] : []
    })
}

function readVarsFile(path: string, displayPath: string, findSopsFile?: FindSopsFile): InventoryValues {
  const text = readTextOrFail(path, 'make the file readable, or remove it')
  const sops = isEncrypted(text) ? findSopsFile?.(path) : undefined
  const values = parseVarsFile(sops?.standIn ?? text, displayPath)
  if ('message' in values)
    throw new CommandError('invalid', `${displayPath}:${values.line}: ${values.message}`)
  return sops ? new Map([...values].map(([name, one]) => [name, { ...one, sopsFile: sops.path }])) : values
}
