import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, extname, join, relative, resolve } from 'node:path'
import { Quit } from '../../adapters/terminal/exit.ts'
import { importInventory } from '../../import/ansible/importInventory.ts'
import { parseIniInventory } from '../../import/ansible/ini.ts'
import {
  emptyInventory,
  type Inventory,
  type InventoryValues,
  mergeInventory,
} from '../../import/ansible/inventory.ts'
import type { VarsFiles, VarsFolder } from '../../import/ansible/precedence.ts'
import type { VariableMap } from '../../import/ansible/samples.ts'
import { NO_SETTINGS, reportSettings } from '../../import/ansible/settings.ts'
import { createVaultNote, isEncrypted, parseVaultNames, VAULT_KEY } from '../../import/ansible/vaultFiles.ts'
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

export function readTextOrQuit(path: string, helpIfMissing: string): string {
  const text = readText(path, helpIfMissing)
  if (typeof text === 'string') return text
  throw new Quit('usage', text.message, text.help)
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
  const imported = importInventory(inventory, readVarsFolders(inventory, [dirname(path)]), {
    name: playbookNameFromPath(path),
    head: [headerComment],
    mayBeInVault: parseVaultNames(vaultVars),
    settings,
  })
  return 'message' in imported
    ? imported
    : { ...imported, said: [...reportSettings(settings), ...imported.said] }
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

/** Names that Ansible passes over in an inventory folder: its default `inventory_ignore_extensions`, and folders of variables. */
const NOT_AN_INVENTORY =
  /^\.|^(group_vars|host_vars|vars_plugins)$|(~|\.(pyc|pyo|swp|bak|rpm|md|txt|rst|orig|ini|cfg|retry))$/

/** Lists the files of an inventory, which is a file or a folder. */
export function listInventoryFiles(path: string): readonly string[] {
  if (!isFolder(path)) return [path]
  const names = readdirSync(path).filter(name => !NOT_AN_INVENTORY.test(name))
  return names.sort().flatMap(name => listInventoryFiles(join(path, name)))
}

const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory()

/**
 * Reads the sources of an inventory. `readVars` reads the variable files beside them and beside a playbook.
 * @param sources paths as the user has typed them, relative to `cwd`
 */
export function readInventoryWithVars(
  sources: readonly string[],
  cwd: string,
): { readonly inventory: Inventory; readonly readVars: (playbookFolder: string) => VarsFiles } {
  const inventory = emptyInventory()
  const encrypted: InventoryValues[] = []
  const paths = sources.map(source => resolve(cwd, source))
  const files = paths.flatMap((path, i) =>
    listInventoryFiles(path).map(file => [file, join(sources[i] ?? '', relative(path, file))] as const),
  )
  for (const [file, shown] of files) {
    const text = readTextOrQuit(file, 'name the inventory that the playbook is for')
    if (isEncrypted(text)) {
      encrypted.push(readVarsFile(file, shown))
      continue
    }
    const parsed = parseInventory(text)
    if ('message' in parsed)
      throw new Quit('invalid', `${shown}:${parsed.line}: ${sanitizeOutput(parsed.message)}`)
    mergeInventory(inventory, parsed, file === paths[0] ? undefined : shown)
  }
  if (inventory.hosts.size === 0)
    throw new Quit(
      'invalid',
      `the inventory ${sources.join(', ')} names no host in a file that runbook reads`,
      'encrypted files are not opened, and in a folder Ansible passes over *.ini; name a readable file with --inventory',
    )
  // An encrypted file of the inventory may set variables for any host.
  const ofInventory = {
    groups: new Map(),
    hosts: new Map([...inventory.hosts.keys()].map(host => [host, encrypted])),
  }
  const homes = paths.map(path => (isFolder(path) ? path : dirname(path)))
  return { inventory, readVars: folder => [ofInventory, ...readVarsFolders(inventory, [...homes, folder])] }
}

/** Returns a note of the first file with encrypted values in the folders' `group_vars` and `host_vars`, or else nothing. */
export function findUnplacedVault(folders: readonly string[], base: string): VariableMap {
  const file = folders
    .flatMap(folder => [join(folder, 'group_vars'), join(folder, 'host_vars')])
    .filter(isFolder)
    .flatMap(listVarsFiles)
    .find(path => {
      const text = readText(path)
      return typeof text === 'string' && text.includes('$ANSIBLE_VAULT')
    })
  return file === undefined ? {} : { [VAULT_KEY]: createVaultNote(relative(base, file)) }
}

function readVarsFolders({ groups, hosts }: Inventory, folders: readonly string[]): readonly VarsFolder[] {
  return [...new Set(folders)].map(folder => ({
    groups: readAnsibleGroupOrHostVars('group_vars', ['all', ...groups.keys()], folder),
    hosts: readAnsibleGroupOrHostVars('host_vars', hosts.keys(), folder),
  }))
}

/** Reads each Ansible group's or host's variables from NAME (a file or folder), NAME.yml, NAME.yaml or NAME.json. */
function readAnsibleGroupOrHostVars(
  varsFolder: string,
  names: Iterable<string>,
  base: string,
): ReadonlyMap<string, readonly InventoryValues[]> {
  const varsByName = new Map<string, readonly InventoryValues[]>()
  for (const name of names) {
    if (name.includes('/')) continue
    const path = VARS_FILE_EXTENSIONS.map(ending => join(base, varsFolder, `${name}${ending}`)).find(
      candidate => existsSync(candidate),
    )
    if (path === undefined) continue
    const files = statSync(path).isDirectory() ? listVarsFiles(path) : [path]
    varsByName.set(
      name,
      files.map(file => readVarsFile(file, relative(base, file))),
    )
  }
  return varsByName
}

const VARS_FILE_EXTENSIONS = ['', '.yml', '.yaml', '.json']

function listVarsFiles(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && !name.endsWith('~'))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(entry => {
      const path = join(folder, entry.name)
      if (entry.isDirectory()) return listVarsFiles(path)
      return VARS_FILE_EXTENSIONS.includes(extname(entry.name)) ? [path] : []
    })
}

function readVarsFile(path: string, displayPath: string): InventoryValues {
  const text = readTextOrQuit(path, 'make the file readable, or remove it')
  const values = parseVarsFile(text, displayPath)
  if ('message' in values) throw new Quit('invalid', `${displayPath}:${values.line}: ${values.message}`)
  return values
}
