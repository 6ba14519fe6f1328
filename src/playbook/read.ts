import { isUtf8 } from 'node:buffer'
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
import { basename, dirname, isAbsolute, join, sep } from 'node:path'
import { digest } from '../plan/canonical.ts'
import { toUtf8, utf16OrderOf } from '../plan/encoding.ts'
import type { Finding } from '../plan/finding.ts'
import type { Digest } from '../plan/step.ts'
import { type Diagnostic, diagnosticAt, diagnosticOfFile, hasErrors, sorted } from './diagnostic.ts'
import { linesOf } from './lines.ts'
import type { ReadLocal, TreeEntry } from './localFile.ts'
import { severityOf } from './pages.ts'
import { type Placed, placeOf } from './placed.ts'
import type { Problem } from './problem.ts'
import { find, resolve } from './resolve.ts'
import { checkShape } from './shape.ts'
import { type Source, Sources } from './sources.ts'
import type { Topology } from './topology.ts'
import { parseYaml } from './yaml.ts'

/** 20,000 hosts fit; anything bigger is no playbook. */
export const playbookBytesMax = 2 * 1024 * 1024
const localBytesMax = 1024 * 1024

export interface Loaded {
  /** As the person named it. */
  readonly file: string
  readonly source: string
  /** Everything found, sorted by line. */
  readonly diagnostics: readonly Diagnostic[]
  /** The diagnostics as findings, for a plan. Present with the topology. */
  readonly findings?: readonly Finding[]
  /** Present only when no diagnostic is an error. */
  readonly topology?: Topology
  /** Of the topology: it changes when the meaning does, not when a comment or the order of hosts does. */
  readonly digest?: Digest
  /** Puts later findings (from facts) to their places in this file. */
  readonly place: (findings: readonly Finding[]) => readonly Diagnostic[]
  /** The same text held to other rules. Nothing is read or parsed again. */
  readonly under: (rules: Rules) => Loaded
}

type Rules = (topology: Topology) => readonly Finding[]

/**
 * Reads a playbook and everything beside it that it names. Never throws for what is in the file or that it is missing:
 * that is what the diagnostics are for. `rules` adds the products' findings; they are asked even when there already are
 * errors, so that all problems of a file come in one go.
 * @param given values in place of the playbook's, as 'NAME=VALUE'
 */
export function loadPlaybook(path: string, rules: Rules = () => [], given: readonly string[] = []): Loaded {
  const text = readText(path)
  if (typeof text !== 'string') {
    const loaded: Loaded = {
      file: path,
      source: '',
      diagnostics: [diagnosticOfFile(path, { severity: 'error', ...text })],
      place: findings => findings.map(finding => diagnosticOfFile(path, finding)),
      under: () => loaded,
    }
    return loaded
  }
  return readPlaybook(text, path, localReader(dirname(path)), rules, given)
}

/** The same for a text that is already there. */
export function readPlaybook(
  source: string,
  file: string,
  read: ReadLocal,
  rules: Rules = () => [],
  given: readonly string[] = [],
): Loaded {
  const at = { file, source, lines: linesOf(source) }
  const { root, problems } = parseYaml(source)
  const shape = root === undefined ? { problems: [] } : checkShape(root, source)
  const isShaped = new Set(shape.problems.map(({ range }) => range.start))
  // That 'no' is a text and 1.10 is 1.1 needs no saying where the schema has already refused it.
  const isSaid = (code: string) => code === 'RB0114' || code === 'RB0115'
  const fromText = problems.filter(({ code, range }) => !isSaid(code) || !isShaped.has(range.start))
  const placed = [...fromText, ...shape.problems].map(problem =>
    diagnosticAt(at, problem.range, { ...problem, severity: severityOf(problem.code) }),
  )
  const own = { ...at, root: root ?? nowhere }
  if (shape.playbook === undefined) {
    const place = (findings: readonly Finding[]) => sorted(findings.map(one => inSource(one, own)))
    const loaded: Loaded = { file, source, diagnostics: sorted(placed), place, under: () => loaded }
    return loaded
  }
  const sources = new Sources(file, read, find)
  const { topology, findings, placeOf: elsewhere } = resolve(shape.playbook, { read, sources, given })
  const place = (some: readonly Finding[]) =>
    sorted(
      some.map(one => {
        const { path, source: other = own } = elsewhere(one.path) ??
          sources.placeOf(one.path) ?? { path: one.path }
        return inSource({ ...one, path }, other)
      }),
    )
  let known: Digest | undefined
  const under = (held: Rules): Loaded => {
    const ofText = [...placed, ...sources.diagnostics]
    const ofRules = [...findings, ...held(topology)]
    const diagnostics = sorted([...ofText, ...place(ofRules)])
    const good = hasErrors(diagnostics)
      ? {}
      : { topology, digest: (known ??= digest(topology)), findings: [...ofText.map(toFinding), ...ofRules] }
    return { file, source, diagnostics, place, under, ...good }
  }
  return under(rules)
}

/** A problem of the text has no path, so its message names the line. */
function toFinding({ code, severity, message, help, file, line }: Diagnostic): Finding {
  return {
    code,
    severity,
    path: [],
    message: `${basename(file)}:${line}: ${message}`,
    ...(help !== undefined && { help }),
  }
}

function inSource(finding: Finding, source: Source): Diagnostic {
  return diagnosticAt(source, placeOf(source.root, finding.path), finding)
}

const nowhere: Placed = { value: null, range: { start: 0, end: 0 } }

/** Files are named relative to the playbook. */
export function localReader(directory: string): ReadLocal {
  const pathOf = (name: string): string => (isAbsolute(name) ? name : join(directory, name))
  const read = (name: string): ReturnType<ReadLocal> => {
    if (isOfGit(pathOf(name))) return 'of git'
    const content = bytesOf(pathOf(name), localBytesMax)
    return content instanceof Uint8Array ? content : content.why
  }
  return Object.assign(read, {
    sum: (name: string) => sumOf(pathOf(name)),
    size: (name: string) => sizeOf(pathOf(name)),
    list: (folder: string) => namesIn(pathOf(folder)),
    tree: (folder: string) => treeOf(pathOf(folder)),
  })
}

function sizeOf(path: string): number | undefined {
  const stat = statSync(path, { throwIfNoEntry: false })
  return stat?.isFile() === true ? stat.size : undefined
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).sort()
  } catch {
    return []
  }
}

/** More is not read: nobody wants a step for each. */
const MOST_ENTRIES = 1001

/** What belongs to git stays here. Nothing at all where a folder in it cannot be read: what it has would seem to be gone. */
function treeOf(folder: string): readonly TreeEntry[] | undefined {
  const found: TreeEntry[] = []
  const visit = (below: string): void => {
    const entries = readdirSync(join(folder, below), { withFileTypes: true })
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (entry.name === '.git' || found.length >= MOST_ENTRIES) continue
      const name = below === '' ? entry.name : `${below}/${entry.name}`
      const path = join(folder, name)
      if (entry.isDirectory()) {
        found.push({ name, kind: 'folder' })
        visit(name)
      } else if (entry.isSymbolicLink()) found.push({ name, kind: 'link', target: readlinkSync(path) })
      else found.push({ name, kind: 'file', ...((statSync(path).mode & 0o100) !== 0 && { runs: true }) })
    }
  }
  try {
    visit('')
    return found
  } catch {
    return undefined
  }
}

/** A plan shows what templates say, and the playbook may be a stranger's. Links are followed. */
function isOfGit(path: string): boolean {
  try {
    return realpathSync(path).toLowerCase().split(sep).includes('.git')
  } catch {
    return false
  }
}

/** Hosts have half a minute to say what a file holds, which is enough for this much. */
const sentBytesMax = 2 * 1024 * 1024 * 1024
const PIECE_BYTES = 1024 * 1024

function sumOf(path: string): { readonly sha256: string; readonly bytes: number } | undefined {
  let handle: number | undefined
  try {
    handle = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const stat = fstatSync(handle)
    if (!stat.isFile() || stat.size > sentBytesMax) return undefined
    const hash = createHash('sha256')
    const piece = Buffer.allocUnsafe(PIECE_BYTES)
    let bytes = 0
    for (let read = readSync(handle, piece); read > 0; read = readSync(handle, piece)) {
      hash.update(piece.subarray(0, read))
      bytes += read
    }
    return { sha256: hash.digest('hex'), bytes }
  } catch {
    return undefined
  } finally {
    if (handle !== undefined) closeSync(handle)
  }
}

/** The text of a file, or why there is none. */
export function readText(
  path: string,
  example = 'name a playbook; `playbooks/minimal.yml` is an example',
): string | Omit<Problem, 'range'> {
  const content = bytesOf(path, playbookBytesMax)
  if (!(content instanceof Uint8Array)) {
    const { why, detail } = content
    if (why === 'missing')
      return {
        code: 'RB0101',
        message: `there is no file '${path}'`,
        help: example,
      }
    if (why === 'too big')
      return {
        code: 'RB0103',
        message: `'${path}' has ${detail}; a playbook has at most ${playbookBytesMax} bytes`,
        help: 'name the playbook, not a log or an archive',
      }
    return {
      code: 'RB0102',
      message: `'${path}' cannot be read: ${detail}`,
      help: 'name a file that you may read',
    }
  }
  const bytes = toUtf8(content)
  if (isUtf8(bytes) && !bytes.includes(0)) return bytes.toString()
  return { code: 'RB0104', message: `'${path}' ${describeEncodingError(bytes)}`, help: 'save it as UTF-8' }
}

function describeEncodingError(bytes: Buffer): string {
  if (utf16OrderOf(bytes) !== undefined) return 'begins as UTF-16, but is cut off or damaged'
  if (bytes.includes(0))
    return 'is no text in UTF-8: it holds bytes of value 0, as UTF-16 does without a byte order mark'
  return `is not UTF-8: the first wrong byte is on line ${bytes.toString().split('\uFFFD')[0]?.split('\n').length ?? 1}`
}

function bytesOf(
  path: string,
  bytesMax: number,
): Uint8Array | { readonly why: 'missing' | 'unreadable' | 'too big'; readonly detail: string } {
  let handle: number | undefined
  try {
    // Without O_NONBLOCK a named pipe would hold us for ever.
    handle = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const stat = fstatSync(handle)
    if (!stat.isFile())
      return { why: 'unreadable', detail: stat.isDirectory() ? 'it is a directory' : 'it is no regular file' }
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
