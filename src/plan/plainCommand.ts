import type { Value } from './step.ts'
import { unwrapped } from './wrapped.ts'

/** The paths a command reads and writes. */
export interface Paths {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
}

/** What takes any words and touches nothing but where its output goes. */
const silent = new Set(['true', 'false', ':', 'echo', 'printf', 'sleep', 'exit'])
/** All operands are files that are read; after that many that are none. */
const readers: { readonly [program: string]: number } = {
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
/** All operands are files that are written; after that many that are none. */
const writers: { readonly [program: string]: number } = {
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

/** Links that every distribution has. */
const links = [
  [/^\/var\/run(?=\/|$)/, '/run'],
  [/^\/(?=(?:bin|sbin|lib)(?:\/|$))/, '/usr/'],
] as const

/** A path without the slash at its end, and by the name behind the usual links. */
export function plainPath(path: string): string {
  const trimmed = path.length > 1 ? path.replace(/\/+$/, '') : path
  return links.reduce((now, [link, target]) => now.replace(link, target), trimmed)
}

/** Whether `path` is `folder` or lies in it. */
export function isIn(path: string, folder: string): boolean {
  // Asked for each path of a step and each step before it, so it makes no texts.
  return (
    path.startsWith(folder) &&
    (folder === '/' || path.length === folder.length || path[folder.length] === '/')
  )
}

/**
 * All that a command touches, where its words say it: a few well-known programs on absolute paths, also several in a line for sh.
 * Undefined: it may do more than that.
 */
export function plainPaths(argv: readonly Value[]): Paths | undefined {
  if (!known.has(argv)) known.set(argv, readPaths(argv))
  return known.get(argv)
}

/** Each command is looked at beside each that comes before it. */
const known = new WeakMap<readonly Value[], Paths | undefined>()

function readPaths(wrapped: readonly Value[]): Paths | undefined {
  const argv = unwrapped(wrapped)
  if (!argv.every(word => typeof word === 'string')) return undefined
  const [program, flag, line, ...more] = argv
  const isShell = program === 'sh' && flag === '-c' && line !== undefined && more.length === 0
  const commands = isShell ? commandsOf(line) : [{ words: argv, into: [], from: [] }]
  const found = commands?.map(({ words, into, from }) => {
    const own = pathsOf(words)
    return own && { reads: [...own.reads, ...from], writes: [...own.writes, ...into] }
  })
  if (found === undefined || !found.every(one => one !== undefined)) return undefined
  const isFile = (path: string): boolean => path !== '/dev/null'
  const reads = found.flatMap(one => one.reads).filter(isFile)
  const writes = found.flatMap(one => one.writes).filter(isFile)
  // Whoever writes to the kernel's own files changes the machine.
  if (![...reads, ...writes].every(path => path.startsWith('/'))) return undefined
  if (writes.some(path => /^\/(?:proc|sys|dev)\//.test(path) || /\/\.\.?(?:\/|$)/.test(path)))
    return undefined
  return { reads: reads.map(plainPath), writes: writes.map(plainPath) }
}

function pathsOf(all: readonly string[]): Paths | undefined {
  const [program = '', ...words] = all[0] === '!' ? all.slice(1) : all
  if (silent.has(program)) return { reads: [], writes: [] }
  if (program === 'test' || program === '[') {
    const paths = words.filter(word => word.startsWith('/'))
    const isPlain = words.every(word => paths.includes(word) || /^(?:-[a-zA-Z]{1,2}|!|\]|\d+)$/.test(word))
    return isPlain ? { reads: paths, writes: [] } : undefined
  }
  const operands = words.filter(word => !/^-[A-Za-z]+$/.test(word))
  // An option that takes a word, as in `mkdir -m 0755`, leaves an operand that is no path: then nothing is said.
  const files = operands.slice(readers[program] ?? writers[program] ?? 0)
  if (Object.hasOwn(readers, program)) return { reads: files, writes: [] }
  if (Object.hasOwn(writers, program)) return { reads: [], writes: files }
  return program === 'cp' ? { reads: files.slice(0, -1), writes: files.slice(-1) } : undefined
}

interface Simple {
  readonly words: string[]
  readonly into: string[]
  readonly from: string[]
}

/** A line for sh as its commands. Undefined where it has anything but words, quotes without variables, plain redirections and && || ; | */
function commandsOf(line: string): readonly Simple[] | undefined {
  const token =
    /[ \t]*(?:(&&|\|\||[;|\n])|(2>&1)|([12]?>>?|<)|(\[(?=\s)|\](?=\s|[;&|]|$)|(?:'[^']*'|"[^"$`\\]*"|[^\s'"$`\\*?[\]{}()<>|&;~#])+))[ \t]*/y
  const commands: Simple[] = [{ words: [], into: [], from: [] }]
  let into: 'words' | 'into' | 'from' = 'words'
  while (token.lastIndex < line.length) {
    const [, end, , redirect, word] = token.exec(line) ?? []
    if (token.lastIndex === 0) return undefined
    if (end !== undefined) commands.push({ words: [], into: [], from: [] })
    else if (redirect !== undefined) into = redirect === '<' ? 'from' : 'into'
    else if (word !== undefined) {
      commands.at(-1)?.[into].push(word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'))
      into = 'words'
    }
  }
  return commands.filter(({ words, into: files }) => words.length + files.length > 0)
}

/** Whether a command's text has this path or a folder above it; one with a pattern counts up to there. */
export function namesPath(text: string, path: string, isWanted: boolean): boolean {
  const named = [...text.matchAll(/(?<![\w:/.$}~-])\/[^\s"'`\\;|&<>()=,:]*/g)].map(([word]) => word)
  return named.some(word => {
    const start = /[*?[{$]/.exec(word)
    if (start !== null) return path.startsWith(word.slice(0, start.index))
    const one = plainPath(word)
    // What is to be absent is there as soon as anything lies in it.
    return isIn(path, one) || (!isWanted && isIn(one, path))
  })
}

const PROGRAM = /^(?:(?:\/usr)?\/s?bin\/)?([A-Za-z0-9_.:+[\]-]+)$/
const INTERPRETER = /^(?:\.|source|eval|sh|bash|dash|python[\d.]*|perl|ruby|node|make)$/
/** What stands between two commands of a line for sh. */
const BETWEEN = /&&|\|\||[;|&\n(){}`!]|\b(?:if|then|elif|else|while|until|do|exec|sudo|env|nohup)\s/

/** Whether a command starts a program by a path of its own, a script, or a text made on the way: its words say nothing of what that does. */
export function runsForeign(argv: readonly Value[]): boolean {
  const [program = '', flag, line = ''] = unwrapped(argv).map(word => (typeof word === 'string' ? word : '$'))
  if (!/^(?:ba|da)?sh$/.test(program) || flag !== '-c') return isForeign(program)
  return line
    .replaceAll(/'[^']*'|"[^"$`]*"/g, 'text')
    .split(BETWEEN)
    .map(part => part.trim().replace(/^(?:\w+=\S*\s*)+/, ''))
    .some(part => part !== '' && !part.startsWith('#') && isForeign(part.split(/\s/)[0] ?? ''))
}

function isForeign(program: string): boolean {
  const name = PROGRAM.exec(program)?.[1]
  return name === undefined || INTERPRETER.test(name)
}
