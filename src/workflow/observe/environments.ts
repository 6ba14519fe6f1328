import { readdirSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { readPlaybookFiles } from '../../playbook/bases.ts'
import { listMissingOwnSections } from '../../playbook/mergeBases.ts'
import { createLocalFileReader, readFileKind, readText } from '../../playbook/read.ts'

/** Maximum folder depth of the search for environments, since the working folder may be a whole disk. */
export const SEARCH_DEPTH = 4

interface ExtendsChain {
  readonly path: string
  /** Absolute paths of the playbooks that this playbook extends, directly or indirectly. The direct base comes first. */
  readonly bases: readonly string[]
  readonly lacksNameOrHosts: boolean
}

function readExtendsChainOfPlaybook(path: string): ExtendsChain {
  const text = readText(path)
  if (typeof text !== 'string') return { path, bases: [], lacksNameOrHosts: false }
  const parseWithBases = (source: string) =>
    readPlaybookFiles(source, path, createLocalFileReader(dirname(path))).files
  const fileAndBases = parseWithBases(text)
  const [{ root }] = fileAndBases
  const hasSyntaxError = root === undefined
  // A file with a syntax error still counts as extending its base. Otherwise a pull request's check would skip it.
  const extendsLineAlone = /^extends:.*/m.exec(text)?.[0] ?? ''
  const [, ...bases] = hasSyntaxError ? parseWithBases(extendsLineAlone) : fileAndBases
  const lacksNameOrHosts = !hasSyntaxError && listMissingOwnSections(root).length > 0
  return { path, bases: bases.map(({ file }) => resolve(file)), lacksNameOrHosts }
}

/** Lists the absolute paths of the files that a playbook extends, the nearest first. */
export function listBasesOfPlaybook(path: string): readonly string[] {
  return mayExtend(path) ? readExtendsChainOfPlaybook(path).bases : []
}

/**
 * A quick test for the key `extends`, which avoids parsing most files. It also matches escapes, since they could spell that key.
 */
function mayExtend(path: string): boolean {
  const text = readText(path)
  return typeof text === 'string' && /extends|\\[xuU\r\n]/.test(text)
}

/**
 * Lists the given playbook and all playbooks that extend it. Leaves out any playbook that cannot run by itself and just serves as
 * a base for other playbooks. The paths are relative to `cwd`.
 */
export function listRunnablePlaybooksBasedOn(file: string, cwd: string): readonly string[] {
  const path = resolve(cwd, file)
  const candidates = [cwd, dirname(path)].flatMap(folder => listYamlFiles(folder, cwd, SEARCH_DEPTH))
  const extendingPlaybooks = [...new Set(candidates)]
    .filter(mayExtend)
    .map(readExtendsChainOfPlaybook)
    .filter(({ bases }) => bases.includes(path))
  const isAbstractBase = (playbook: ExtendsChain): boolean =>
    playbook.lacksNameOrHosts && extendingPlaybooks.some(({ bases }) => bases.includes(playbook.path))
  return [readExtendsChainOfPlaybook(path), ...extendingPlaybooks]
    .filter(playbook => !isAbstractBase(playbook))
    .map(playbook => (playbook.path === path ? file : relative(cwd, playbook.path)))
}

/**
 * A playbook that lacks a name or hosts may just be a base that other playbooks extend. In that case, returns these other
 * playbooks. Otherwise returns the given file.
 */
export function expandAbstractBaseToRunnablePlaybooks(file: string, cwd: string): readonly string[] {
  const path = resolve(cwd, file)
  const isIncompletePlaybook =
    readFileKind(path) !== 'drill' && readExtendsChainOfPlaybook(path).lacksNameOrHosts
  return isIncompletePlaybook ? listRunnablePlaybooksBasedOn(file, cwd) : [file]
}

/**
 * Suggests alternatives to a file that does not exist, by listing the playbooks in the same folder. If the missing file is
 * drill.yml, lists the drill files instead.
 */
export function listFilesLike(missingFile: string, cwd: string): readonly string[] {
  const kind = missingFile === 'drill.yml' ? 'drill' : 'runbook'
  return listYamlFiles(dirname(missingFile), cwd, 0).filter(file => readFileKind(resolve(cwd, file)) === kind)
}

/** Lists the YAML files in and below a folder, except hidden ones and those in folders that this user may not read. */
export function listYamlFiles(folder: string, cwd: string, depth = Infinity): readonly string[] {
  if (depth < 0) return []
  try {
    return readdirSync(resolve(cwd, folder), { withFileTypes: true })
      .filter(({ name }) => !name.startsWith('.') && name !== 'node_modules')
      .flatMap(entry => {
        const path = join(folder, entry.name)
        return entry.isDirectory() ? listYamlFiles(path, cwd, depth - 1) : /\.ya?ml$/.test(path) ? path : []
      })
      .sort()
  } catch {
    return []
  }
}
