import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { Quit } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  importPlays,
  type ImportedPlays,
  type PlayImportOptions,
} from '../../import/ansible/convert/plays.ts'
import { importInventory } from '../../import/ansible/importInventory.ts'
import type { PlaybookFiles, FoundFile } from '../../import/ansible/task.ts'
import { parseVaultNames, type VaultNames } from '../../import/ansible/vaultFiles.ts'
import type { ParseError } from '../../import/leaves.ts'
import { decodeText } from '../../plan/encoding.ts'
import { readText } from '../../playbook/read.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import {
  findUnplacedVault,
  listInventoryFiles,
  readInventoryWithVars,
  playbookNameFromPath,
} from './importInventory.ts'

/** True if the text looks like an Ansible playbook, whose top level is a YAML list. */
export function isAnsiblePlaybook(text: string): boolean {
  return /^\uFEFF?(?:[ \t]*(?:#.*|---.*|%.*)?\r?\n)*(?:---[ \t]+)?[ \t]*-[ \t\r\n]/.test(text)
}

interface PlaybookImportOptions {
  readonly file: string
  readonly out: string
  readonly inventory?: string
  readonly vaultVars?: string
  readonly force: boolean
  readonly from: string
}

export function importAnsiblePlaybook(
  text: string,
  options: PlaybookImportOptions,
  io: Io,
): ImportedPlays | ParseError {
  const path = resolve(io.cwd, options.file)
  const folder = dirname(path)
  const outputFolder = dirname(resolve(io.cwd, options.out))
  const inventory = options.inventory ?? findDefaultInventory(folder, io)
  const mayBeInVault = parseVaultNames(options.vaultVars)
  const hosts = inventory === undefined ? undefined : loadInventoryHosts(inventory, folder, mayBeInVault, io)
  const imported = importPlays(text, {
    name: playbookNameFromPath(path),
    head: [options.from, ...listTodosForIgnoredAnsibleSettings(folder)],
    beside: createAnsibleFileLookup(folder, outputFolder),
    mayBeInVault,
    ...(hosts ? { hosts } : { unplacedVault: findUnplacedVault(listFoldersWithVars(folder), folder) }),
  })
  if ('message' in imported) return imported
  const conflict = [...imported.templates].find(([name, content]) =>
    existsWithOtherContent(join(outputFolder, name), content),
  )
  if (conflict !== undefined && !options.force)
    throw new Quit(
      'usage',
      `${conflict[0]} is there already`,
      'say --force, or name a playbook in another folder with --out',
    )
  return imported
}

function listTodosForIgnoredAnsibleSettings(folder: string): readonly string[] {
  return ['ansible_managed', 'hash_behaviour', 'jinja2_native', 'private_role_vars', 'become_user']
    .filter(name => readAnsibleConfigSetting(folder, name) !== undefined)
    .map(
      name => `TODO '${name}' in ansible.cfg is ignored: the imported steps use Ansible's default behaviour.`,
    )
}

function existsWithOtherContent(path: string, text: string): boolean {
  return existsSync(path) && decodeText(readFileSync(path)) !== text
}

function readAnsibleConfigSetting(folder: string, name: string): string | undefined {
  const settings = join(folder, 'ansible.cfg')
  const text = existsSync(settings) ? decodeText(readFileSync(settings)) : ''
  return new RegExp(`^[ \\t]*${name}[ \\t]*=[ \\t]*(\\S.*?)[ \\t]*$`, 'm').exec(text)?.[1]
}

/** Returns the inventory named in `ansible.cfg` next to the playbook, unless it is or has an executable, or has no file. */
function findDefaultInventory(folder: string, io: Io): string | undefined {
  const name = readAnsibleConfigSetting(folder, 'inventory')
  const path = name === undefined ? undefined : resolve(folder, name)
  if (path === undefined || !existsSync(path)) return undefined
  const files = listInventoryFiles(path)
  const isStatic = (file: string): boolean =>
    (statSync(file).mode & 0o111) === 0 && !/^plugin:/m.test(decodeText(readFileSync(file)))
  return files.length > 0 && files.every(isStatic) ? relative(io.cwd, path) || '.' : undefined
}

/** Lists where Ansible looks for `group_vars` and `host_vars`: beside the playbook, and in or beside the inventories of `ansible.cfg`. */
function listFoldersWithVars(folder: string): readonly string[] {
  const inventories = readAnsibleConfigSetting(folder, 'inventory')?.split(',') ?? []
  return [
    folder,
    ...inventories.map(name => resolve(folder, name.trim())).flatMap(path => [path, dirname(path)]),
  ]
}

function loadInventoryHosts(
  file: string,
  playbookFolder: string,
  mayBeInVault: VaultNames,
  io: Io,
): PlayImportOptions['hosts'] {
  const parsed = readInventoryWithVars(resolve(io.cwd, file), file, playbookFolder)
  const imported = importInventory(parsed.inventory, parsed.beside, { name: 'hosts', head: [], mayBeInVault })
  if ('message' in imported)
    throw new Quit('invalid', `${file}:${imported.line}: ${sanitizeOutput(imported.message)}`)
  return { ...parsed, ...imported, said: imported.said.map(reportEntry => ({ file, ...reportEntry })) }
}

export function writeTemplates(templates: ReadonlyMap<string, string>, folder: string, io: Io): void {
  for (const [name, text] of templates) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
    io.out(`wrote template ${name}\n`)
  }
}

/** Creates a file lookup with Ansible's search order: the role first, then the playbook's folder. */
function createAnsibleFileLookup(folder: string, outputFolder: string): PlaybookFiles {
  const toRelativePath = (path: string): string => relative(outputFolder, path) || '.'
  const roleFolders = ['roles', ...(readAnsibleConfigSetting(folder, 'roles_path')?.split(':') ?? []), '.']
  const findRoleFolder = (role: string): string =>
    [
      ...roleFolders.map(roles => resolve(folder, roles, role)),
      resolve(folder, role.replace(/^(\w+)\.(\w+)\./, 'collections/ansible_collections/$1/$2/roles/')),
    ].find(path => existsSync(path)) ?? resolve(folder, role)
  const describeFile = (path: string): FoundFile | undefined => {
    if (!existsSync(path)) return undefined
    const stat = statSync(path)
    return {
      path: toRelativePath(path),
      isFolder: stat.isDirectory(),
      mode: (stat.mode & 0o7777).toString(8).padStart(4, '0'),
    }
  }
  return {
    find(name, kind, role) {
      if (isAbsolute(name)) return describeFile(name)
      const bases = [...(role === undefined ? [] : [findRoleFolder(role)]), folder]
      return bases
        .flatMap(base => [join(base, kind, name), join(base, name)])
        .map(describeFile)
        .find(match => match !== undefined)
    },
    part(role, part, file = 'main') {
      const path = ['.yml', '.yaml', '']
        .map(ending => join(findRoleFolder(role), part, `${file}${ending}`))
        .find(candidate => existsSync(candidate))
      return path === undefined ? undefined : toRelativePath(path)
    },
    list(path) {
      const listed = resolve(outputFolder, path)
      if (describeFile(listed)?.isFolder !== true) return undefined
      return readdirSync(listed)
        .filter(name => describeFile(join(listed, name))?.isFolder === false)
        .sort()
    },
    read(path) {
      const text = readText(resolve(outputFolder, path))
      return typeof text === 'string' ? text : undefined
    },
  }
}
