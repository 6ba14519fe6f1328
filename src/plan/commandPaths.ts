import type { Value } from './step.ts'
import { unwrapCommand } from './wrapped.ts'

export interface AccessedPaths {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
}

/** Programs that access no files, whatever their arguments. */
const PROGRAMS_WITHOUT_FILES = new Set(['true', 'false', ':', 'echo', 'printf', 'sleep', 'exit'])
/** Maps each program that reads files to the number of its leading arguments that are not file names. */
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
/** Maps each program that writes files to the number of its leading arguments that are not file names, like chmod's mode. */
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

/** Folders whose files any running program may change, so their state cannot be predicted. */
export const VOLATILE_FOLDERS = ['/run', '/tmp', '/var/tmp', '/proc', '/dev']

/** The folder symlinks that every Linux distribution has, each as a path pattern and its replacement. */
const STANDARD_SYMLINKS = [
  [/^\/var\/run(?=\/|$)/, '/run'],
  [/^\/(?=(?:bin|sbin|lib)(?:\/|$))/, '/usr/'],
] as const

export function normalizePath(path: string): string {
  const trimmed = path.length > 1 ? path.replace(/\/+$/, '') : path
  return STANDARD_SYMLINKS.reduce((current, [link, target]) => current.replace(link, target), trimmed)
}

export function isInFolder(path: string, folder: string): boolean {
  // Compare in place without concatenating strings, because planning calls this function very often.
  return (
    path.startsWith(folder) &&
    (folder === '/' || path.length === folder.length || path[folder.length] === '/')
  )
}

/** Returns the paths that a command reads and writes, if it runs only well-known programs such as `cat` on absolute paths. */
export function findAccessedPaths(argv: readonly Value[]): AccessedPaths | undefined {
  if (!accessedPathsCache.has(argv)) accessedPathsCache.set(argv, analyzeCommand(argv))
  return accessedPathsCache.get(argv)
}

/** Caches the paths that each command accesses, because planning compares every command with every earlier one. */
const accessedPathsCache = new WeakMap<readonly Value[], AccessedPaths | undefined>()

function analyzeCommand(wrapped: readonly Value[]): AccessedPaths | undefined {
  const argv = unwrapCommand(wrapped)
  if (!argv.every(word => typeof word === 'string')) return undefined
  const [program, flag, line, ...extraArgs] = argv
  const isShell = program === 'sh' && flag === '-c' && line !== undefined && extraArgs.length === 0
  const commands = isShell ? parseShellLine(line) : [{ words: argv, outputFiles: [], inputFiles: [] }]
  const pathsByCommand = commands?.map(({ words, outputFiles, inputFiles }) => {
    const operands = findPathsAccessedByProgram(words)
    return (
      operands && { reads: [...operands.reads, ...inputFiles], writes: [...operands.writes, ...outputFiles] }
    )
  })
  if (pathsByCommand === undefined || !pathsByCommand.every(paths => paths !== undefined)) return undefined
  const isFile = (path: string): boolean => path !== '/dev/null'
  const reads = pathsByCommand.flatMap(paths => paths.reads).filter(isFile)
  const writes = pathsByCommand.flatMap(paths => paths.writes).filter(isFile)
  // Give up on a path that is relative or has a `.` or `..` segment, because the file that it names is uncertain.
  if ([...reads, ...writes].some(path => !path.startsWith('/') || /\/\.\.?(?:\/|$)/.test(path)))
    return undefined
  if (writes.some(path => /^\/(?:proc|sys|dev)\//.test(path))) return undefined
  return { reads: reads.map(normalizePath), writes: writes.map(normalizePath) }
}

const TEST_OPERATOR_OR_NUMBER = /^(?:-[a-zA-Z]{1,2}|!|\]|\d+)$/
const SHORT_OPTION = /^-[A-Za-z]+$/

function findPathsAccessedByProgram(argv: readonly string[]): AccessedPaths | undefined {
  const [program = '', ...args] = argv[0] === '!' ? argv.slice(1) : argv
  if (PROGRAMS_WITHOUT_FILES.has(program)) return { reads: [], writes: [] }
  if (program === 'test' || program === '[') {
    const paths = args.filter(arg => arg.startsWith('/'))
    const onlyTestsPaths = args.every(arg => paths.includes(arg) || TEST_OPERATOR_OR_NUMBER.test(arg))
    return onlyTestsPaths ? { reads: paths, writes: [] } : undefined
  }
  const operands = args.filter(arg => !SHORT_OPTION.test(arg))
  // Treat the arguments as file names. An option's value, like the `0755` of `mkdir -m`, is mistaken for a file too.
  // That is safe: an extra file only makes the plan more cautious.
  const leadingNonFileCount = READING_PROGRAMS[program] ?? WRITING_PROGRAMS[program] ?? 0
  const files = operands.slice(leadingNonFileCount)
  if (Object.hasOwn(READING_PROGRAMS, program)) return { reads: files, writes: [] }
  if (Object.hasOwn(WRITING_PROGRAMS, program)) return { reads: [], writes: files }
  return program === 'cp' ? { reads: files.slice(0, -1), writes: files.slice(-1) } : undefined
}

interface SimpleCommand {
  readonly words: string[]
  readonly outputFiles: string[]
  readonly inputFiles: string[]
}

const SEPARATOR = /&&|\|\||[;|\n]/.source
const REDIRECT = /[12]?>>?|</.source
const PLAIN_WORD = /\[(?=\s)|\](?=\s|[;&|]|$)|(?:'[^']*'|"[^"$`\\]*"|[^\s'"$`\\*?[\]{}()<>|&;~#])+/.source
const SHELL_TOKEN = new RegExp(`[ \\t]*(?:(${SEPARATOR})|2>&1|(${REDIRECT})|(${PLAIN_WORD}))[ \\t]*`, 'y')

/** Parses a shell line into commands. Returns undefined if it uses more than plain words, quotes, redirections and `&& || ; |`. */
function parseShellLine(line: string): readonly SimpleCommand[] | undefined {
  const shellToken = new RegExp(SHELL_TOKEN)
  const commands: SimpleCommand[] = [{ words: [], outputFiles: [], inputFiles: [] }]
  let nextWordGoesTo: keyof SimpleCommand = 'words'
  while (shellToken.lastIndex < line.length) {
    const [, separator, redirect, word] = shellToken.exec(line) ?? []
    if (shellToken.lastIndex === 0) return undefined
    if (separator !== undefined) commands.push({ words: [], outputFiles: [], inputFiles: [] })
    else if (redirect !== undefined) nextWordGoesTo = redirect === '<' ? 'inputFiles' : 'outputFiles'
    else if (word !== undefined) {
      commands.at(-1)?.[nextWordGoesTo].push(word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'))
      nextWordGoesTo = 'words'
    }
  }
  return commands.filter(({ words, outputFiles }) => words.length + outputFiles.length > 0)
}

const ABSOLUTE_PATH = /(?<![\w:/.$}~-])\/[^\s"'`\\;|&<>()=,:]*/g

/** True if a shell command mentions the path or one of its parent folders. A glob is compared up to its first wildcard. */
export function commandMayTouchPath(commandText: string, path: string, isExpectedToExist: boolean): boolean {
  const absolutePaths: readonly string[] = commandText.match(ABSOLUTE_PATH) ?? []
  return absolutePaths.some(candidate => {
    const wildcard = /[*?[{$]/.exec(candidate)
    if (wildcard !== null) return path.startsWith(candidate.slice(0, wildcard.index))
    return mayChangeReachPath(normalizePath(candidate), path, isExpectedToExist)
  })
}

export function mayChangeReachPath(
  changedPath: string,
  checkedPath: string,
  isExpectedToExist: boolean,
): boolean {
  const changesItOrParentFolder = isInFolder(checkedPath, changedPath)
  if (changesItOrParentFolder) return true
  // Writing a file may create its parent folders, which would break a check that such a folder is absent.
  const mayCreateItAsFolder = !isExpectedToExist && isInFolder(changedPath, checkedPath)
  return mayCreateItAsFolder
}

const PROGRAM = /^(?:(?:\/usr)?\/s?bin\/)?([A-Za-z0-9_.:+[\]-]+)$/
const QUOTED_TEXT = /'[^']*'|"[^"$`]*"/g
const LEADING_ASSIGNMENTS = /^(?:\w+=\S*\s*)+/
const INTERPRETER = /^(?:\.|source|eval|sh|bash|dash|python[\d.]*|perl|ruby|node|make)$/
const COMMAND_SEPARATOR = /&&|\|\||[;|&\n(){}`!]|\b(?:if|then|elif|else|while|until|do|exec|sudo|env|nohup)\s/

/** True for a script or custom program, whose effects cannot be inferred from the command line. */
export function runsUnrecognizedProgram(argv: readonly Value[]): boolean {
  const [program = '', flag, script = ''] = unwrapCommand(argv).map(word =>
    typeof word === 'string' ? word : '$',
  )
  if (!/^(?:ba|da)?sh$/.test(program) || flag !== '-c') return isUnknownProgram(program)
  return script
    .replaceAll(QUOTED_TEXT, 'text')
    .split(COMMAND_SEPARATOR)
    .map(command => command.trim().replace(LEADING_ASSIGNMENTS, ''))
    .some(
      command => command !== '' && !command.startsWith('#') && isUnknownProgram(command.split(/\s/)[0] ?? ''),
    )
}

function isUnknownProgram(program: string): boolean {
  const name = PROGRAM.exec(program)?.[1]
  return name === undefined || INTERPRETER.test(name)
}
