/** Finds the playbooks and inventories of an Ansible repository, and the SOPS files that replace its vaults. */
import { existsSync, readdirSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { nameSopsFile, parseSopsFile } from '../../import/ansible/layout/sopsFiles.ts'
import { resolveVariablesByHost } from '../../import/ansible/precedence.ts'
import { asList, asMap, type PlaybookVariables } from '../../import/ansible/variables.ts'
import { parseAnsibleYaml } from '../../import/ansible/yamlValues.ts'
import { quote } from '../../plan/quote.ts'
import { readText } from '../../playbook/read.ts'
import {
  type FindSopsFile,
  isFolder,
  isInventory,
  playbookNameFromPath,
  readInventoryWithVars,
  readTextOrFail,
} from './importInventory.ts'
import { findDefaultInventory, isAnsiblePlaybook, isStaticInventory } from './importPlaybook.ts'
import type { SopsFile } from '../../import/ansible/vaultFiles.ts'

export interface NamedInventory {
  readonly name: string
  /** The files and folders that make up the inventory, relative to the current directory. */
  readonly sources: readonly string[]
}

function listEntries(folder: string): readonly string[] {
  const names = isFolder(folder) ? readdirSync(folder).filter(name => !name.startsWith('.')) : []
  return names.sort().map(name => join(folder, name))
}

function hasText(path: string, test: (text: string) => boolean): boolean {
  const text = isFolder(path) ? undefined : readText(path)
  return typeof text === 'string' && test(text)
}

export function listAnsiblePlaybooks(root: string): readonly string[] {
  const hasPlays = (text: string): boolean => {
    const parsed = isAnsiblePlaybook(text) ? parseAnsibleYaml(text) : undefined
    // If a file looks like an Ansible playbook but has a syntax error, list it anyway, so that the import reports the error.
    if (parsed === undefined || 'message' in parsed) return parsed !== undefined && /\bhosts *:/.test(text)
    const keys = asList(parsed.value).flatMap(play => Object.keys(asMap(play)))
    return keys.some(key => key === 'hosts' || key.endsWith('import_playbook'))
  }
  const entries = ['.', 'playbooks', 'plays'].flatMap(folder => listEntries(join(root, folder)))
  return entries.filter(path => /\.ya?ml$/.test(path) && hasText(path, hasPlays))
}

/** Names an inventory after its file, or after its folder if the file is called `hosts` or the like. */
export function nameInventory(sources: readonly string[]): NamedInventory {
  const path = sources[0] ?? ''
  const names = [path, dirname(path)].filter(one => !/^\.*$/.test(basename(one))).map(playbookNameFromPath)
  return { name: names.find(name => !/^(hosts|inventory|inventories|main)$/.test(name)) ?? 'hosts', sources }
}

/** Finds Ansible inventories in their usual locations: next to the playbooks, and in folders such as `inventories`. */
export function listAnsibleInventories(root: string, io: Io): readonly NamedInventory[] {
  const isInventoryFile = (path: string): boolean =>
    /(^[^.]+|\.(ini|ya?ml|json))$/.test(basename(path)) &&
    hasText(path, text => !isAnsiblePlaybook(text) && isInventory(text)) &&
    isStaticInventory(path)
  const folders = ['inventory', 'inventories', 'environments'].flatMap(name => listEntries(join(root, name)))
  const environments = folders.filter(path => isFolder(path) && !/_vars$/.test(path))
  const isUsualName = (path: string): boolean => /^(hosts|inventory|prod|stag|dev|test)/.test(basename(path))
  const found = [
    ...environments.map(folder => listEntries(folder).filter(isInventoryFile)),
    ...[...folders, ...listEntries(root).filter(isUsualName)].filter(isInventoryFile).map(path => [path]),
  ].filter(paths => paths.length > 0)
  // If `ansible.cfg` names a folder as the inventory, all files in that folder form a single inventory, so do not also list them
  // separately.
  const usual = findDefaultInventory(root, io)?.map(path => resolve(io.cwd, path)) ?? []
  const isPartOfUsual = (path: string): boolean => usual.includes(path) || usual.includes(dirname(path))
  const all = [...(usual.length > 0 ? [usual] : []), ...found.filter(paths => !paths.some(isPartOfUsual))]
  const named = all.map(paths => nameInventory(paths.map(path => relative(io.cwd, path) || '.')))
  return named.map((one, i) =>
    named.findIndex(({ name }) => name === one.name) < i ? { ...one, name: `${one.name}-${i + 1}` } : one,
  )
}

/**
 * Finds the variables that are defined for some hosts but not for all, across several inventories. The converted playbook must
 * not rely on these variables.
 */
export function findUnevenNames(
  inventories: readonly NamedInventory[],
  playbookFolder: string,
  findSopsFile: FindSopsFile,
  cwd: string,
): PlaybookVariables['unevenNames'] {
  if (inventories.length < 2) return new Map()
  const valuesByInventory = inventories.map(({ sources }) => {
    const { inventory, readVars } = readInventoryWithVars(sources, cwd)
    const varsFiles = readVars(playbookFolder, findSopsFile)
    return [...resolveVariablesByHost([...inventory.hosts.keys()], inventory, varsFiles).values()]
  })
  const allHosts = valuesByInventory.flat()
  const names = [...new Set(allHosts.flatMap(Object.keys))].filter(name =>
    allHosts.some(host => !(name in host)),
  )
  const isAbsent = (name: string) => valuesByInventory.some(hosts => hosts.every(host => !(name in host)))
  return new Map(names.map(name => [name, { isAbsentFromAnInventory: isAbsent(name) }]))
}

/**
 * Tracks the Ansible Vault files that an import needs. We cannot read those files, so the user has to re-encrypt each with SOPS.
 */
export class Vaults {
  /**
   * Maps each Ansible Vault file that has no SOPS replacement yet to the path where the replacement belongs. Both are absolute.
   */
  readonly missing = new Map<string, string>()
  readonly #root: string
  readonly #outputFolder: string

  constructor(root: string, outputFolder: string) {
    this.#root = root
    this.#outputFolder = outputFolder
  }

  /**
   * Returns a function that looks up the SOPS replacement of an Ansible Vault file. Each file that it finds is added to `used`.
   */
  createFinder(used = new Map<string, SopsFile>()): FindSopsFile {
    return vault => {
      const name = nameSopsFile(relative(this.#root, vault))
      const path = join(this.#outputFolder, name)
      if (!existsSync(path)) return void this.missing.set(vault, path)
      const file = used.get(name) ?? parseSopsFile(name, readTextOrFail(path, 'make the file readable'))
      if (file === undefined)
        throw new CommandError(
          'invalid',
          `${path} is not a SOPS file, or has no value`,
          'delete it, and encrypt the vault with sops again',
        )
      used.set(name, file)
      return file
    }
  }

  /**
   * Returns the shell commands with which the user can convert the Ansible Vault files to SOPS. The commands use a pipe, so the
   * decrypted secrets are never written to disk.
   */
  listCommands(cwd: string): readonly string[] {
    const show = (path: string): string => quote(relative(cwd, path))
    return [
      `mkdir -p ${show(join(this.#outputFolder, 'secrets'))}`,
      ...[...this.missing].map(
        ([vault, path]) =>
          `ansible-vault view ${show(vault)} | sops encrypt --filename-override ${show(path)} --output ${show(path)}`,
      ),
    ]
  }
}
