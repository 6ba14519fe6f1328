import type { Value } from './step.ts'
import { unwrapCommand } from './wrapped.ts'

/** The paths a command reads and writes. */
export interface AccessedPaths {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
}

/** Programs that access no files, whatever their arguments. */
const PROGRAMS_WITHOUT_FILES = new Set(['true', 'false', ':', 'echo', 'printf', 'sleep', 'exit'])
/** Programs that read their operands, with the number of leading operands that are not files. */
const READING_PROGRAMS: { readonly [program: string]: number } = {
  cat: 0,
  cmp: 0,
  diff: 0,
  grep: 1,
  head: 0,
  ls: 0,
  readlink: 0,
  sha256sum: 0,
  stat: 0,
  tail: 0,
  wc: 0,
}
/** Programs that write their operands, with the number of leading operands that are not files. */
const WRITING_PROGRAMS: { readonly [program: string]: number } = {
  chmod: 1,
  chown: 1,
  mkdir: 0,
  mv: 0,
  rm: 0,
  rmdir: 0,
  tee: 0,
  touch: 0,
}

/** Folders in which any program may change any file. */
export const VOLATILE_FOLDERS = ['/run', '/tmp', '/var/tmp', '/proc', '/dev']

/** Symlinks that every distribution has, such as /var/run and /bin. */
const STANDARD_SYMLINKS = [
  [/^\/var\/run(?=\/|$)/, '/run'],
  [/^\/(?=(?:bin|sbin|lib)(?:\/|$))/, '/usr/'],
] as const

/** Removes trailing slashes and resolves the standard symlinks. */
export function normalizePath(path: string): string {
  const trimmed = path.length > 1 ? path.replace(/\/+$/, '') : path
  return STANDARD_SYMLINKS.reduce((current, [link, target]) => current.replace(link, target), trimmed)
}

/** True if `path` is `folder` or lies inside it. */
export function isInFolder(path: string, folder: string): boolean {
  // This function is on a hot path, so it avoids building strings.
  return (
    path.startsWith(folder) &&
    (folder === '/' || path.length === folder.length || path[folder.length] === '/')
  )
}

/**
 * Returns the files that a command reads and writes, if it only runs well-known programs on absolute paths. Returns undefined
 * if the command may do anything else.
 */
export function findAccessedPaths(argv: readonly Value[]): AccessedPaths | undefined {
  if (!accessedPathsCache.has(argv)) accessedPathsCache.set(argv, analyzeCommand(argv))
  return accessedPathsCache.get(argv)
}

/** Cached, because each command is compared with every earlier command. */
const accessedPathsCache = new WeakMap<readonly Value[], AccessedPaths | undefined>()

function analyzeCommand(wrapped: readonly Value[]): AccessedPaths | undefined {
  const argv = unwrapCommand(wrapped)
  if (!argv.every(word => typeof word === 'string')) return undefined
  const [program, flag, line, ...more] = argv
  const isShell = program === 'sh' && flag === '-c' && line !== undefined && more.length === 0
  const commands = isShell ? parseShellLine(line) : [{ words: argv, into: [], from: [] }]
  const found = commands?.map(({ words, into, from }) => {
    const operands = findPathsAccessedByProgram(words)
    return operands && { reads: [...operands.reads, ...from], writes: [...operands.writes, ...into] }
  })
  if (found === undefined || !found.every(paths => paths !== undefined)) return undefined
  const isFile = (path: string): boolean => path !== '/dev/null'
  const reads = found.flatMap(paths => paths.reads).filter(isFile)
  const writes = found.flatMap(paths => paths.writes).filter(isFile)
  // Give up on relative paths, and on writes to /proc, /sys or /dev, which change more than a file.
  if (![...reads, ...writes].every(path => path.startsWith('/'))) return undefined
  if (writes.some(path => /^\/(?:proc|sys|dev)\//.test(path) || /\/\.\.?(?:\/|$)/.test(path)))
    return undefined
  return { reads: reads.map(normalizePath), writes: writes.map(normalizePath) }
}

function findPathsAccessedByProgram(argv: readonly string[]): AccessedPaths | undefined {
  const [program = '', ...words] = argv[0] === '!' ? argv.slice(1) : argv
  if (PROGRAMS_WITHOUT_FILES.has(program)) return { reads: [], writes: [] }
  if (program === 'test' || program === '[') {
    const paths = words.filter(word => word.startsWith('/'))
    const isPlain = words.every(word => paths.includes(word) || /^(?:-[a-zA-Z]{1,2}|!|\]|\d+)$/.test(word))
    return isPlain ? { reads: paths, writes: [] } : undefined
  }
  const operands = words.filter(word => !/^-[A-Za-z]+$/.test(word))
  // An option's value, as in `mkdir -m 0755`, looks like a relative path.
  // The caller then safely treats the command's effects as unknown.
  const files = operands.slice(READING_PROGRAMS[program] ?? WRITING_PROGRAMS[program] ?? 0)
  if (Object.hasOwn(READING_PROGRAMS, program)) return { reads: files, writes: [] }
  if (Object.hasOwn(WRITING_PROGRAMS, program)) return { reads: [], writes: files }
  return program === 'cp' ? { reads: files.slice(0, -1), writes: files.slice(-1) } : undefined
}

interface SimpleCommand {
  readonly words: string[]
  readonly into: string[]
  readonly from: string[]
}

/** Parses a shell line into commands. Returns undefined if it uses more than plain words, quotes, redirections and `&& || ; |`. */
function parseShellLine(line: string): readonly SimpleCommand[] | undefined {
  const token =
    /[ \t]*(?:(&&|\|\||[;|\n])|(2>&1)|([12]?>>?|<)|(\[(?=\s)|\](?=\s|[;&|]|$)|(?:'[^']*'|"[^"$`\\]*"|[^\s'"$`\\*?[\]{}()<>|&;~#])+))[ \t]*/y
  const commands: SimpleCommand[] = [{ words: [], into: [], from: [] }]
  let into: 'words' | 'into' | 'from' = 'words'
  while (token.lastIndex < line.length) {
    const [, separator, , redirect, word] = token.exec(line) ?? []
    if (token.lastIndex === 0) return undefined
    if (separator !== undefined) commands.push({ words: [], into: [], from: [] })
    else if (redirect !== undefined) into = redirect === '<' ? 'from' : 'into'
    else if (word !== undefined) {
      commands.at(-1)?.[into].push(word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'))
      into = 'words'
    }
  }
  return commands.filter(({ words, into: files }) => words.length + files.length > 0)
}

/** True if a command's text mentions the path or a parent folder. A glob counts up to its first wildcard. */
export function mentionsPath(text: string, path: string, mustExist: boolean): boolean {
  const candidates = [...text.matchAll(/(?<![\w:/.$}~-])\/[^\s"'`\\;|&<>()=,:]*/g)].map(([word]) => word)
  return candidates.some(word => {
    const wildcard = /[*?[{$]/.exec(word)
    if (wildcard !== null) return path.startsWith(word.slice(0, wildcard.index))
    const mentioned = normalizePath(word)
    // A folder that should be absent is also recreated by writing a path inside it.
    return isInFolder(path, mentioned) || (!mustExist && isInFolder(mentioned, path))
  })
}

const PROGRAM = /^(?:(?:\/usr)?\/s?bin\/)?([A-Za-z0-9_.:+[\]-]+)$/
const INTERPRETER = /^(?:\.|source|eval|sh|bash|dash|python[\d.]*|perl|ruby|node|make)$/
/** Matches the operators and keywords that separate the commands of a shell line. */
const COMMAND_SEPARATOR = /&&|\|\||[;|&\n(){}`!]|\b(?:if|then|elif|else|while|until|do|exec|sudo|env|nohup)\s/

/** True if a command runs a script, a custom program or generated code, so that its effects cannot be read from its text. */
export function runsUnknownCode(argv: readonly Value[]): boolean {
  const [program = '', flag, line = ''] = unwrapCommand(argv).map(word =>
    typeof word === 'string' ? word : '$',
  )
  if (!/^(?:ba|da)?sh$/.test(program) || flag !== '-c') return isUnknownProgram(program)
  return line
    .replaceAll(/'[^']*'|"[^"$`]*"/g, 'text')
    .split(COMMAND_SEPARATOR)
    .map(part => part.trim().replace(/^(?:\w+=\S*\s*)+/, ''))
    .some(part => part !== '' && !part.startsWith('#') && isUnknownProgram(part.split(/\s/)[0] ?? ''))
}

function isUnknownProgram(program: string): boolean {
  const name = PROGRAM.exec(program)?.[1]
  return name === undefined || INTERPRETER.test(name)
}
