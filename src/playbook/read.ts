import { createHash } from 'node:crypto'
import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs'
import { basename, dirname, join, sep } from 'node:path'
import { undefinedOnError } from '../plan/undefinedOnError.ts'
import { type Finding, tolerateRisk } from '../findings/finding.ts'
import { getFindingDoc } from '../findings/registry.ts'
import { digest } from '../plan/canonical.ts'
import { tryDecodeText } from '../plan/encoding.ts'
import type { Digest } from '../plan/step.ts'
import {
  getFileAt,
  joinSources,
  joinUnlessAbsolute,
  type PlaybookFiles,
  readPlaybookFiles,
  shiftRange,
} from './bases.ts'
import {
  type Diagnostic,
  createDiagnostic,
  createFileDiagnostic,
  hasErrors,
  sortDiagnostics,
} from './diagnostic.ts'
import type { Playbook } from './generated/schema.gen.ts'
import { addInventoryHosts, replaceRolesByHosts, type WithInventoryHosts } from './hostsFrom.ts'
import { readInventoryFile } from './inventoryFile.ts'
import type { ReadLocal, TreeEntry } from './localFile.ts'
import { mergeBases } from './mergeBases.ts'
import { mergeInventory } from './mergeInventory.ts'
import { type LocatedNode, type Range, findHighlightRangeForKeyPath } from './placed.ts'
import type { UnlocatedProblem } from './problem.ts'
import { resolvePlaybook } from './resolve.ts'
import { checkInheritedAddresses, checkOwnIdentity } from './separation.ts'
import { type Shape, validatePlaybookAgainstSchema } from './shape.ts'
import { Sources } from './sources.ts'
import type { GitSource } from './stepLock.ts'
import type { Topology } from './topology.ts'
import { chooseStandIn, type Input } from './inputs.ts'

/** Maximum playbook size in bytes, which is enough for 20,000 hosts. */
export const playbookBytesMax = 2 * 1024 * 1024
const localBytesMax = 1024 * 1024

export interface LoadedPlaybook {
  /** File path as the user typed it. */
  readonly file: string
  readonly source: string
  /** All diagnostics, sorted by line. */
  readonly diagnostics: readonly Diagnostic[]
  /** The playbook's warnings and notes, in the form that plans store. Absent if the playbook has errors. */
  readonly findings?: readonly Finding[]
  /** The resolved playbook. Present only if there are no errors. */
  readonly topology?: Topology
  /** Hash of the resolved playbook. Editing comments or reordering hosts does not change the hash. */
  readonly digest?: Digest
  /** Git repositories from which the playbook includes steps. Absent if the playbook has syntax or schema errors. */
  readonly gitSources?: readonly GitSource[]
  /** Paths of the files that the playbook extends, nearest first. Absent if the playbook has syntax or schema errors. */
  readonly bases?: readonly string[]
  /** The entries under `inputs:` for which no value was given. Each of them is also reported as an error. */
  readonly missingInputs?: readonly Input[]
  readonly hostsFile?: WithInventoryHosts['hostsFile']
  /**
   * The playbook before defaults and roles are resolved, but with `extends` merged, shorthand syntax expanded and imported hosts
   * added. Present only if there are no errors.
   */
  readonly written?: Playbook
  /** Adds this playbook's line numbers to errors and warnings that are found later, such as during planning. */
  readonly locateFindings: (findings: readonly Finding[]) => readonly Diagnostic[]
  /** Checks the same playbook against different rules without parsing it again. */
  readonly recheckWithRules: (rules: Rules) => LoadedPlaybook
}

type Rules = (topology: Topology) => readonly Finding[]

/**
 * Loads and checks a playbook, and returns problems instead of throwing.
 * @param setOptions the `--set` values
 * @param inventory the file of `-i`, relative to the playbook's folder
 */
export function loadPlaybook(
  path: string,
  rules: Rules = () => [],
  setOptions: readonly string[] = [],
  toleratesRisks = false,
  inventory?: string,
): LoadedPlaybook {
  const text = readText(path)
  if (typeof text !== 'string') return describeUnreadable(path, { ...text, file: path })
  const read = createLocalFileReader(dirname(path))
  return readPlaybook(text, path, read, rules, setOptions, toleratesRisks, inventory)
}

function describeUnreadable(
  playbookFile: string,
  { file, ...problem }: UnlocatedProblem & { readonly file: string },
): LoadedPlaybook {
  return withRecheckDisabled({
    file: playbookFile,
    source: '',
    diagnostics: [createFileDiagnostic(file, { severity: 'error', ...problem })],
    locateFindings: findings => findings.map(finding => createFileDiagnostic(playbookFile, finding)),
  })
}

/** Like `loadPlaybook`, but takes the playbook text instead of reading a file. */
export function readPlaybook(
  source: string,
  file: string,
  read: ReadLocal,
  rules: Rules = () => [],
  setOptions: readonly string[] = [],
  toleratesRisks = false,
  inventory?: string,
): LoadedPlaybook {
  const inventoryFile = inventory === undefined ? undefined : readInventoryFile(inventory, file, read)
  if (inventoryFile && 'code' in inventoryFile) return describeUnreadable(file, inventoryFile)
  const start = inventoryFile ? inventoryFile.source.length + 1 : 0
  const { files: chain, problem: brokenChain } = readPlaybookFiles(source, file, read, start)
  const files: PlaybookFiles = inventoryFile ? [inventoryFile, ...chain] : chain
  const joinedSource = joinSources(files)
  const merge = () => (inventoryFile ? mergeInventory(inventoryFile, chain, read) : mergeBases(chain, read))
  const { root: written, problems: fromMerge } = brokenChain ? { problems: [brokenChain] } : merge()
  const {
    root: withHosts,
    hostsFile,
    problems: fromHostsFile,
  } = addInventoryHosts(written, joinedSource, read)
  const root = withHosts && inventoryFile ? replaceRolesByHosts(withHosts) : withHosts
  const shape = root === undefined ? { problems: [] } : validatePlaybookAgainstSchema(root, joinedSource)
  const overlaps =
    root === undefined ? [] : [...checkOwnIdentity(root, chain), ...checkInheritedAddresses(root, files)]
  const schemaErrorOffsets = new Set(shape.problems.map(({ range }) => range.start))
  // Avoid double reports: drop the warning about an ambiguous value (an unquoted 0644) if it also has a schema error.
  const fromText = files
    .flatMap(({ problems }) => problems)
    .filter(({ code, range }) => code !== 'RB0114' || !schemaErrorOffsets.has(range.start))
  const placed = [...fromText, ...fromMerge, ...fromHostsFile, ...overlaps, ...shape.problems].map(problem =>
    locateInFiles(files, problem.range, { ...problem, severity: getFindingDoc(problem.code).severity }),
  )
  const locateInPlaybook = (finding: Finding): Diagnostic =>
    locateInFiles(files, findHighlightRangeForKeyPath(root ?? written ?? EMPTY_NODE, finding.path), finding)
  if (shape.playbook === undefined) {
    const locateFindings = (findings: readonly Finding[]) => sortDiagnostics(findings.map(locateInPlaybook))
    return withRecheckDisabled({ file, source, diagnostics: sortDiagnostics(placed), locateFindings })
  }
  const { playbook } = shape
  const sources = new Sources(file, read, playbook.bundle)
  const {
    topology: declared,
    findings,
    placeOf,
    inputs,
  } = resolvePlaybook(playbook, { read, sources, given: setOptions })
  const topology = inventory === undefined ? declared : { ...declared, inventory }
  const locateFindings = (laterFindings: readonly Finding[]) =>
    sortDiagnostics(
      laterFindings.map(finding => {
        const { path, source: other } = placeOf(finding.path) ??
          sources.placeOf(finding.path) ?? { path: finding.path }
        if (other === undefined) return locateInPlaybook({ ...finding, path })
        return createDiagnostic(other, findHighlightRangeForKeyPath(other.root, path), finding)
      }),
    )
  const isReadable = !hasErrors(placed)
  // Do not report inputs as missing in an invalid playbook, because the user was never prompted for them.
  const isUnaskedInput = ({ path: [section, name] }: Finding): boolean =>
    !isReadable && section === 'inputs' && inputs.missing.some(input => input.name === name)
  const isFollowUp = (finding: Finding): boolean =>
    mayFollowFromSchemaError(finding, shape) ||
    isAboutStandIn(finding, inputs.open) ||
    isUnaskedInput(finding)
  let cachedDigest: Digest | undefined
  const recheckWithRules = (activeRules: Rules): LoadedPlaybook => {
    const syntaxDiagnostics = [...placed, ...sources.diagnostics]
    const ruleFindings = [
      ...(toleratesRisks ? findings.map(tolerateRisk) : findings),
      ...activeRules(topology),
    ].filter(finding => !isFollowUp(finding))
    const diagnostics = sortDiagnostics([...syntaxDiagnostics, ...locateFindings(ruleFindings)])
    const resolved = hasErrors(diagnostics)
      ? {}
      : {
          topology,
          written: playbook,
          digest: (cachedDigest ??= digest(declared)),
          findings: [...syntaxDiagnostics.map(toFinding), ...ruleFindings],
        }
    return {
      file,
      source,
      diagnostics,
      locateFindings,
      recheckWithRules,
      bases: chain.slice(1).map(base => base.file),
      ...(hostsFile && { hostsFile }),
      ...(isReadable && inputs.missing.length > 0 && { missingInputs: inputs.missing }),
      ...(isReadable && { gitSources: sources.gitSources }),
      ...resolved,
    }
  }
  return recheckWithRules(rules)
}

/**
 * True if an error or warning may be a side effect of a misspelt key, so that its advice would mislead.
 * Any error about a risky setup qualifies, because the key that fixes or accepts the risk could be in any section.
 */
function mayFollowFromSchemaError(finding: Finding, { problems, maybeMisspelt = [] }: Shape): boolean {
  if (problems.length === 0) return false
  const { code, path, message, help = '' } = finding
  if (getFindingDoc(code).isRisk) return true
  const words = `${message} ${help}`.split(/\W+/)
  return maybeMisspelt.some(
    ({ section, key }) => section.every((part, i) => part === path[i]) && words.includes(key),
  )
}

/** True if an error or warning is caused by the placeholder value that we substitute for a missing input. */
function isAboutStandIn({ path, message }: Finding, open: readonly Input[]): boolean {
  const madeUp = open
    .filter(({ type = 'string', choices }) => type === 'string' && !choices)
    .map(chooseStandIn)
  const mayBeHostName = madeUp.length > 0 && path[0] === 'steps' && path.at(-1) === 'hosts'
  if (mayBeHostName) return true
  return path[0] !== 'inputs' && madeUp.some(text => message.includes(String(text)))
}

function withRecheckDisabled(unreadable: Omit<LoadedPlaybook, 'recheckWithRules'>): LoadedPlaybook {
  const loaded: LoadedPlaybook = { ...unreadable, recheckWithRules: () => loaded }
  return loaded
}

/** Converts a diagnostic to the form that plans store. The line number moves into the message. */
function toFinding({ code, severity, message, help, file, line }: Diagnostic): Finding {
  const messageWithLine = `${basename(file)}:${line}: ${message}`
  return { code, severity, path: [], message: messageWithLine, ...(help !== undefined && { help }) }
}

function locateInFiles(files: PlaybookFiles, range: Range, problem: Omit<Finding, 'path'>): Diagnostic {
  const origin = getFileAt(files, range)
  return createDiagnostic(origin, shiftRange(range, -origin.offset), problem)
}

const EMPTY_NODE: LocatedNode = { value: null, range: { start: 0, end: 0 } }

export function createLocalFileReader(directory: string): ReadLocal {
  const resolvePath = (name: string): string => joinUnlessAbsolute(directory, name)
  const read = (name: string): ReturnType<ReadLocal> => {
    if (isInsideGitFolder(resolvePath(name))) return 'inside .git'
    const content = readFileBytes(resolvePath(name), localBytesMax)
    return content instanceof Uint8Array ? content : content.why
  }
  return Object.assign(read, {
    hash: (name: string) => hashFile(resolvePath(name)),
    size: (name: string) => getFileSize(resolvePath(name)),
    list: (folder: string) => undefinedOnError(() => readdirSync(resolvePath(folder)).sort()) ?? [],
    // Never return a partial list after an error. The missing files would look as if they had been deleted.
    tree: (folder: string) => undefinedOnError(() => listFolderTreeExceptGit(resolvePath(folder))),
  })
}

function getFileSize(path: string): number | undefined {
  const stat = undefinedOnError(() => statSync(path))
  return stat?.isFile() ? stat.size : undefined
}

/** Maximum number of folder entries to list. One more than the 1000 allowed, so that too many can be detected. */
const MAX_ENTRIES = 1001

function listFolderTreeExceptGit(folder: string): readonly TreeEntry[] {
  const tree: TreeEntry[] = []
  const visit = (subfolder: string): void => {
    const entries = readdirSync(join(folder, subfolder), { withFileTypes: true })
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (entry.name === '.git' || tree.length >= MAX_ENTRIES) continue
      const name = subfolder === '' ? entry.name : `${subfolder}/${entry.name}`
      const path = join(folder, name)
      if (entry.isDirectory()) {
        tree.push({ name, kind: 'folder' })
        visit(name)
      } else if (entry.isSymbolicLink()) tree.push({ name, kind: 'link', target: readlinkSync(path) })
      else tree.push({ name, kind: 'file', ...((statSync(path).mode & 0o100) !== 0 && { runs: true }) })
    }
  }
  visit('')
  return tree
}

/** Playbooks may not read files under `.git`, where CI systems store access tokens that a plan could then print. */
function isInsideGitFolder(path: string): boolean {
  const realPath = undefinedOnError(() => realpathSync(path)) ?? ''
  return realPath.toLowerCase().split(sep).includes('.git')
}

/** Maximum size of a file to upload. Hosts must be able to hash it within 30 seconds. */
const sentBytesMax = 2 * 1024 * 1024 * 1024
const PIECE_BYTES = 1024 * 1024

function hashFile(path: string): { readonly sha256: string; readonly bytes: number } | undefined {
  let handle: number | undefined
  try {
    handle = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const stat = fstatSync(handle)
    if (!stat.isFile() || stat.size > sentBytesMax) return undefined
    const hash = createHash('sha256')
    const buffer = Buffer.allocUnsafe(PIECE_BYTES)
    let bytes = 0
    for (let read = readSync(handle, buffer); read > 0; read = readSync(handle, buffer)) {
      hash.update(buffer.subarray(0, read))
      bytes += read
    }
    return { sha256: hash.digest('hex'), bytes }
  } catch {
    return undefined
  } finally {
    if (handle !== undefined) closeSync(handle)
  }
}

export function readText(
  path: string,
  helpIfMissing = 'check the path; `runbook new` writes a first playbook',
): string | UnlocatedProblem {
  const content = readFileBytes(path, playbookBytesMax)
  if (!(content instanceof Uint8Array)) {
    const { why, detail } = content
    if (why === 'missing')
      return { code: 'RB0101', message: `there is no file '${path}'`, help: helpIfMissing }
    if (why === 'too big')
      return {
        code: 'RB0103',
        message: `'${path}' is too large for a playbook: it has ${detail}, and the limit is ${playbookBytesMax} bytes`,
        help: 'check that the path points to your playbook, and not to a log file or an archive',
      }
    return {
      code: 'RB0102',
      message: `'${path}' cannot be read: ${detail}`,
      help: 'give the path of a regular file that you have permission to read',
    }
  }
  const text = tryDecodeText(content, `'${path}'`)
  return typeof text === 'string' ? text : { code: 'RB0104', message: text.message, help: 'save it as UTF-8' }
}

/** Tells playbooks, drills and inventories apart by the version key, even if the rest of the file is broken. */
export function readFileKind(path: string): 'runbook' | 'drill' | 'inventory' | undefined {
  const text = readText(path)
  if (typeof text !== 'string') return undefined
  const hasKey = (key: string): boolean => new RegExp(`^["']?${key}["']?[ \\t]*:`, 'm').test(text)
  // A playbook with `extends` need not have a `runbook:` key, so recognize it by `extends` together with its hosts.
  // `extends` is not enough, because other tools' YAML files have that key too.
  const isEnvironment = hasKey('extends') && hasKey('hosts(From)?')
  const isInventory = /^["']?inventory["']?[ \t]*:[ \t]*\d/m.test(text) && hasKey('hosts(From)?')
  return isEnvironment
    ? 'runbook'
    : ((['runbook', 'drill'] as const).find(hasKey) ?? (isInventory ? 'inventory' : undefined))
}

function readFileBytes(
  path: string,
  bytesMax: number,
): Uint8Array | { readonly why: 'missing' | 'unreadable' | 'too big'; readonly detail: string } {
  let handle: number | undefined
  try {
    // Without O_NONBLOCK, opening a named pipe would block forever.
    handle = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const stat = fstatSync(handle)
    if (!stat.isFile())
      return {
        why: 'unreadable',
        detail: stat.isDirectory() ? 'it is a directory' : 'it is not a regular file',
      }
    if (stat.size > bytesMax) return { why: 'too big', detail: `${stat.size} bytes` }
    return readFileSync(handle)
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? String(error)
    if (code === 'ENOENT' || code === 'ENOTDIR') return { why: 'missing', detail: code }
    return { why: 'unreadable', detail: code === 'EACCES' ? 'permission denied' : code }
  } finally {
    if (handle !== undefined) closeSync(handle)
  }
}
