import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, extname, join, relative } from 'node:path'
import type { VarsFiles } from '../../import/ansible/precedence.ts'
import { parseIniInventory } from '../../import/ansible/ini.ts'
import type { Inventory, InventoryValues } from '../../import/ansible/inventory.ts'
import { importInventory } from '../../import/ansible/importInventory.ts'
import { readYamlInventory } from '../../import/ansible/yamlInventory.ts'
import { parseVarsFile } from '../../import/ansible/yamlValues.ts'
import type { ImportResult } from '../../import/launchpad.ts'
import type { ParseError } from '../../import/leaves.ts'
import { readText } from '../../playbook/read.ts'
import { Quit } from '../../workflow/terminal/exit.ts'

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
export function importAnsibleInventoryFile(text: string, path: string, headerComment: string): ImportResult {
  const parsed = readInventoryWithVars(text, [dirname(path)])
  if ('message' in parsed) return parsed
  return importInventory(parsed.inventory, parsed.beside, {
    name: playbookNameFromPath(path),
    head: [headerComment],
  })
}

export function playbookNameFromPath(path: string): string {
  const name = basename(path)
    .replace(/\.\w+$/, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
  return name.replaceAll(/^-+|-+$/g, '').slice(0, 60) || 'hosts'
}

/**
 * Parses an Ansible inventory and its variable files.
 * @param folders folders to search for `group_vars` and `host_vars`; later folders take precedence
 */
export function readInventoryWithVars(
  text: string,
  folders: readonly string[],
): { readonly inventory: Inventory; readonly beside: VarsFiles } | ParseError {
  const inventory = YAML_START.test(text) ? readYamlInventory(text) : parseIniInventory(text)
  if ('message' in inventory) return inventory
  const mergeVars = (varsFolder: string, names: readonly string[]): ReadonlyMap<string, InventoryValues> => {
    const perFolder = [...new Set(folders)].map(folder =>
      readAnsibleGroupOrHostVars(varsFolder, names, folder),
    )
    return new Map(names.map(name => [name, new Map(perFolder.flatMap(vars => [...(vars.get(name) ?? [])]))]))
  }
  return {
    inventory,
    beside: {
      groups: mergeVars('group_vars', ['all', ...inventory.groups.keys()]),
      hosts: mergeVars('host_vars', [...inventory.hosts.keys()]),
    },
  }
}

/** Reads each Ansible group's or host's variables from NAME (a file or folder), NAME.yml, NAME.yaml or NAME.json. */
function readAnsibleGroupOrHostVars(
  varsFolder: string,
  names: Iterable<string>,
  base: string,
): ReadonlyMap<string, InventoryValues> {
  const varsByName = new Map<string, InventoryValues>()
  for (const name of names) {
    if (name.includes('/')) continue
    const path = VARS_FILE_EXTENSIONS.map(ending => join(base, varsFolder, `${name}${ending}`)).find(
      candidate => existsSync(candidate),
    )
    if (path === undefined) continue
    const files = statSync(path).isDirectory() ? listVarsFiles(path) : [path]
    varsByName.set(name, new Map(files.flatMap(file => [...readVarsFile(file, relative(base, file))])))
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
