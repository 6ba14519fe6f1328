import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  importPlays,
  type ImportedPlays,
  type PlayImportOptions,
} from '../../import/ansible/convert/plays.ts'
import { type NamedGroups, addControlNodeAsPlaceholderHost } from '../../import/ansible/exampleInventory.ts'
import { importInventory } from '../../import/ansible/importInventory.ts'
import type { InventoryValue } from '../../import/ansible/inventory.ts'
import { convertInventoryExpressions } from '../../import/ansible/inventoryExpressions.ts'
import { type Settings, NO_SETTINGS, parseSettings, getSetting } from '../../import/ansible/settings.ts'
import { separateSecrets } from '../../import/ansible/separateSecrets.ts'
import type { PlaybookFiles, FoundFile } from '../../import/ansible/task.ts'
import { parseVaultNames, type VaultNames } from '../../import/ansible/vaultFiles.ts'
import type { ParseError } from '../../import/leaves.ts'
import { toUtf8 } from '../../plan/encoding.ts'
import type { Json } from '../../plan/step.ts'
import { readText } from '../../playbook/read.ts'
import {
  listInventoryFiles,
  readInventoryWithVars,
  playbookNameFromPath,
  readTextOrFail,
  requireParsed,
  createExampleInventoryWithVars,
  type FindSopsFile,
  type InventoryWithVars,
} from './importInventory.ts'

/** True if the text looks like an Ansible playbook, whose top level is a YAML list. */
export function isAnsiblePlaybook(text: string): boolean {
  return /^(?:[ \t]*(?:#.*|---.*|%.*)?\r?\n)*(?:---[ \t]+)?[ \t]*-[ \t\r\n]/.test(text)
}

export interface PlaybookImportOptions {
  readonly file: string
  readonly out: string
  readonly inventory?: string | readonly string[]
  readonly vaultVars?: string
  readonly from: string
  readonly findSopsFile?: FindSopsFile
  readonly sopsFiles?: PlayImportOptions['sopsFiles']
  readonly unevenNames?: PlayImportOptions['unevenNames']
  readonly invalid?: PlayImportOptions['invalid']
}

export function importAnsiblePlaybook(
  text: string,
  options: PlaybookImportOptions,
  io: Io,
): ImportedPlays | ParseError {
  const path = resolve(io.cwd, options.file)
  const folder = dirname(path)
  const outputFolder = dirname(resolve(io.cwd, options.out))
  const settings = readAnsibleCfg(folder, io)
  const named = listPathsOfSetting(settings, ['inventory'], ',', io)
  const sources = options.inventory ?? findDefaultInventory(folder, io)
  const { findSopsFile, sopsFiles, unevenNames } = options
  const mayBeInVault = parseVaultNames(options.vaultVars)
  const inventoryFolders = [
    ...named.filter(one => existsSync(one) && statSync(one).isDirectory()),
    ...named.map(dirname),
    folder,
  ]
  const galaxyFolders = io.env['HOME'] ? [join(io.env['HOME'], '.ansible'), '/usr/share/ansible'] : []
  const shared = {
    findSopsFile,
    roles: [
      ...listPathsOfSetting(settings, ['roles_path'], ':', io),
      ...[folder, io.cwd, ...galaxyFolders].map(base => join(base, 'roles')),
    ],
    collections: [
      ...listPathsOfSetting(settings, ['collections_path', 'collections_paths'], ':', io),
      ...galaxyFolders.map(base => join(base, 'collections')),
    ],
  }
  const convert = (groups: NamedGroups, isLocal: boolean): ImportedPlays | ParseError => {
    const read = sources
      ? { ...readInventoryWithVars([sources].flat(), io.cwd), unread: [] }
      : createExampleInventoryWithVars(groups, inventoryFolders, io.cwd)
    const localHost = isLocal ? addControlNodeAsPlaceholderHost(read.inventory, !sources) : undefined
    const file = [sources ?? []].flat()[0]
    const beside = createAnsibleFileLookup([folder], outputFolder, shared)
    const result = importPlays(text, {
      name: playbookNameFromPath(path),
      head: [options.from],
      beside,
      showPath: one => relative(io.cwd, resolve(outputFolder, one)),
      ...(sopsFiles && { sopsFiles }),
      ...(unevenNames && { unevenNames }),
      hosts: convertHosts(read, file, [folder, outputFolder], {
        mayBeInVault,
        settings,
        localHost,
        findSopsFile,
        beside,
        relocate: (key: string) => relative(outputFolder, resolve(io.cwd, key)),
      }),
      mayBeInVault,
      settings,
      unread: [
        ...describeUnreadAnsibleEnvVars(io),
        ...(sources ? [] : describeUnreadInventory(named, read.unread, io)),
      ],
      ...(options.invalid && { invalid: options.invalid }),
    })
    if ('message' in result || isLocal) return result
    // Without an inventory, we need example hosts for every group that the playbook uses. Converting may reveal more groups, so
    // repeat the conversion until it finds no new group.
    const more = [...result.namedGroups].filter(([name, size]) => size > (groups.get(name) ?? 0))
    if (!sources && more.length > 0) return convert(new Map([...groups, ...more]), false)
    return result.isLocal ? convert(groups, true) : result
  }
  return convert(new Map(), false)
}

/**
 * Finds and reads `ansible.cfg` in Ansible's search order. Unlike Ansible, we also look in the playbook's folder, right after the
 * current folder.
 */
export function readAnsibleCfg(playbookFolder: string, { cwd, env }: Io): Settings {
  const named = env['ANSIBLE_CONFIG']
  const path = [
    ...(named ? [resolve(cwd, named, 'ansible.cfg'), resolve(cwd, named)] : []),
    ...[cwd, playbookFolder].map(folder => join(folder, 'ansible.cfg')),
    ...(env['HOME'] ? [join(env['HOME'], '.ansible.cfg'), '/etc/ansible/ansible.cfg'] : []),
  ].find(candidate => existsSync(candidate) && statSync(candidate).isFile())
  if (path === undefined) return NO_SETTINGS
  return parseSettings(readTextOrFail(path, 'make the file readable'), relative(cwd, path))
}

/** Returns the paths that an `ansible.cfg` setting lists. Relative paths are resolved against the folder of `ansible.cfg`. */
function listPathsOfSetting(
  settings: Settings,
  names: readonly string[],
  separator: string,
  io: Io,
): readonly string[] {
  const paths = getSetting(settings, ...names)?.split(separator) ?? []
  const folder = dirname(resolve(io.cwd, settings.file))
  return paths.map(path => resolve(folder, path.trim().replace(/^(~|\$HOME)(?=\/)/, io.env['HOME'] ?? '~')))
}

/**
 * Returns the paths in the `inventory` setting of `ansible.cfg`. Returns undefined if there are none, or if any path is missing
 * or is a dynamic inventory.
 */
export function findDefaultInventory(playbookFolder: string, io: Io): readonly string[] | undefined {
  const named = listPathsOfSetting(readAnsibleCfg(playbookFolder, io), ['inventory'], ',', io)
  const isUsable = named.length > 0 && named.every(isStaticInventory)
  return isUsable ? named.map(one => relative(io.cwd, one) || '.') : undefined
}

export function isStaticInventory(path: string): boolean {
  const files = existsSync(path) ? listInventoryFiles(path) : []
  return files.length > 0 && files.every(file => !/^#!|^plugin:/m.test(toUtf8(readFileSync(file)).toString()))
}

function describeUnreadAnsibleEnvVars({ env }: Io): readonly string[] {
  const names = Object.keys(env).filter(name => name.startsWith('ANSIBLE_') && name !== 'ANSIBLE_CONFIG')
  return names.length === 0 ? [] : [`settings in the environment are not read: ${names.sort().join(', ')}`]
}

function describeUnreadInventory(
  named: readonly string[],
  unreadVars: readonly string[],
  { cwd }: Io,
): readonly string[] {
  const warnings: string[] = []
  if (named.length > 0)
    warnings.push(
      `the inventory of ansible.cfg is missing or dynamic, and is not read: ${named.map(path => relative(cwd, path)).join(', ')}; save \`ansible-inventory --list --export\` to a file, and name it with --inventory`,
    )
  if (unreadVars.length > 0)
    warnings.push(
      `without an inventory, the values in ${unreadVars.join(', ')} are not read, and the defaults are used instead`,
    )
  return warnings
}

/**
 * Converts an Ansible inventory and its variables.
 * @param file the inventory's first file or folder, or undefined if we generated an example inventory
 */
function convertHosts(
  { inventory: written, readVars }: InventoryWithVars,
  file: string | undefined,
  [playbookFolder, outputFolder]: readonly [string, string],
  options: {
    readonly mayBeInVault: VaultNames
    readonly settings: Settings
    readonly localHost: string | undefined
    readonly findSopsFile: FindSopsFile | undefined
    readonly beside: PlaybookFiles
    readonly relocate: (path: string) => string
  },
): PlayImportOptions['hosts'] {
  const { findSopsFile, beside, mayBeInVault } = options
  const readSources = (folder: string) =>
    separateSecrets({ inventory: written, varsFiles: readVars(folder, findSopsFile) })
  const { inventory, varsFiles } = readSources(playbookFolder)
  const expressions = new Map<InventoryValue, Json | undefined>()
  const convert = () =>
    requireParsed(
      file ?? '',
      importInventory(inventory, varsFiles, { name: 'hosts', head: [], ...options, expressions }),
    )
  let imported = convert()
  while (
    convertInventoryExpressions(
      expressions,
      imported.draft.playbook,
      { inventory, varsFiles },
      beside,
      mayBeInVault,
    )
  )
    imported = convert()
  return {
    ...imported,
    reportEntries: imported.reportEntries.map(reportEntry => ({ ...(file && { file }), ...reportEntry })),
    inventory,
    isExample: file === undefined,
    localHost: options.localHost,
    readVarsFiles: playbook =>
      readSources(playbook === undefined ? playbookFolder : dirname(resolve(outputFolder, playbook)))
        .varsFiles,
  }
}

/**
 * Creates a file lookup with Ansible's search order: first the role's folder, then `folders`.
 * @param folders the folder of the current task file (if any), followed by the playbook's folder
 */
function createAnsibleFileLookup(
  folders: readonly string[],
  outputFolder: string,
  shared: {
    readonly roles: readonly string[]
    readonly collections: readonly string[]
    readonly findSopsFile: FindSopsFile | undefined
  },
): PlaybookFiles {
  const toRelativePath = (path: string): string => relative(outputFolder, path) || '.'
  const folder = folders.at(-1) ?? ''
  const findRoleFolder = (role: string): string =>
    [
      ...[join(folder, 'roles'), ...shared.roles, folder].map(roles => resolve(roles, role)),
      ...[join(folder, 'collections'), ...shared.collections].map(collections =>
        resolve(collections, role.replace(/^(\w+)\.(\w+)\./, 'ansible_collections/$1/$2/roles/')),
      ),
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
      const bases = [...(role === undefined ? [] : [findRoleFolder(role)]), ...folders]
      return bases
        .flatMap(base => [join(base, kind, name), join(base, name)])
        .map(describeFile)
        .find(match => match !== undefined)
    },
    enter(path, kind) {
      const inner = dirname(resolve(outputFolder, path))
      return createAnsibleFileLookup(kind === 'playbook' ? [inner] : [inner, folder], outputFolder, shared)
    },
    part(role, part, file = 'main') {
      const path = ['.yml', '.yaml', '']
        .map(ending => join(findRoleFolder(role), part, `${file}${ending}`))
        .find(candidate => existsSync(candidate))
      return path === undefined ? undefined : toRelativePath(path)
    },
    locate: role => (role === undefined ? folder : findRoleFolder(role)),
    list(path) {
      const listed = resolve(outputFolder, path)
      if (describeFile(listed)?.isFolder !== true) return undefined
      return readdirSync(listed)
        .filter(name => describeFile(join(listed, name))?.isFolder === false)
        .sort()
    },
    readStandIn: path => shared.findSopsFile?.(resolve(outputFolder, path))?.standIn,
    read(path) {
      const text = readText(resolve(outputFolder, path))
      return typeof text === 'string' ? text : undefined
    },
  }
}
