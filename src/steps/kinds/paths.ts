import { hash } from 'node:crypto'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { concealChecksum } from '../../os/fileSeal.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import { chooseMode, type FileMode, isClosedToOthers } from '../../plan/fileMode.ts'
import { buildPathProbe, isPathMissing, parsePathQueryCommand } from '../../plan/pathProbe.ts'
import type { Change, Check, Json, Op, Value } from '../../plan/step.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import type { ValueReader } from '../language/reader.ts'
import { pathShellCheck, existsShellCheck } from './shellChecks.ts'
import { hasUser, getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import type { HostContext } from './stepKind.ts'
import { listStartTimeFormats } from '../../plan/startTime.ts'

const COMPARE_SCRIPT =
  'stat -c "%F|%a|%U|%G" -- "$1" || exit; if [ "$(sha256sum)" = "$(sha256sum <"$1")" ]; then echo same; else echo other; fi'

/** Identifies the script that moves an uploaded file into place, so that the simulator can recognize it. */
export const MOVE_UPLOAD_SCRIPT_NAME = 'runbook-step-place'

export const existsFact: Fact = {
  name: 'step.there',
  about: 'Whether anything exists at args {path}: true or false.',
  scope: 'host',
  probe: args => ({ argv: buildPathProbe('there', requireStringArg(args, 'path')) }),
  parse(result) {
    if (result.code === 0) return result.stdout === 'there\n' ? true : undefined
    return isPathMissing(result) ? false : undefined
  },
  shellCheck: (_, is) => existsShellCheck(is),
}

export const pathFact: Fact = {
  name: 'step.path',
  about: "What is at args {path}: null, or {kind: 'file'|'directory'|'other', mode: '0755', owner, group}.",
  scope: 'host',
  probe: args => ({ argv: buildPathProbe('path', requireStringArg(args, 'path')) }),
  parse: result => parseStatOutput(result)?.status,
  shellCheck: (_, is) => pathShellCheck(is, true),
}

export const fileFact: Fact = {
  name: 'step.file',
  about:
    'What is at args {path}: null, or {kind, mode, owner, group, sha256}; sha256 is empty unless it is a file.',
  scope: 'host',
  probe: args => ({ argv: buildPathProbe('file', requireStringArg(args, 'path')) }),
  parse(result) {
    const parsed = parseStatOutput(result)
    if (!parsed?.status) return parsed?.status
    const sha256 = /^([0-9a-f]{64})\b/.exec(parsed.laterLines)?.[1] ?? ''
    return parsed.status.kind === 'file' && sha256 === '' ? undefined : { ...parsed.status, sha256 }
  },
  conceal: concealChecksum,
  shellCheck: (_, is) => pathShellCheck(is, false),
}

/** Compares a file on the host with content sent on stdin. Used for secrets, whose digest must stay out of the plan. */
export const sameContentFact: Fact = {
  name: 'step.same',
  about:
    'Whether the file at args {path} has the content args {content}: null, or {kind, mode, owner, group, same, private}. A private file grants nothing to other users than its owner and group.',
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', COMPARE_SCRIPT, 'runbook-step-same', requireStringArg(args, 'path')],
    stdin: (getProperty(args, 'content') ?? '') as unknown as Value,
  }),
  parse(result) {
    const parsed = parseStatOutput(result)
    if (!parsed?.status) return parsed?.status
    const answer = parsed.laterLines.trim()
    if (parsed.status.kind === 'file' && answer !== 'same' && answer !== 'other') return undefined
    return { ...parsed.status, same: answer === 'same', private: isClosedToOthers(parsed.status.mode) }
  },
  shellCheck: (_, is) => pathShellCheck(is, false),
}

interface PathStatus {
  readonly [name: string]: Json
  readonly kind: 'file' | 'directory' | 'other'
  readonly mode: string
}

type StatOutput = { readonly status: PathStatus | null; readonly laterLines: string }

/** Returns undefined if the output of `stat` is inconclusive. `status` is null if the path does not exist. */
function parseStatOutput(result: Exit): StatOutput | undefined {
  if (result.code !== 0) return isPathMissing(result) ? { status: null, laterLines: '' } : undefined
  const [line = '', ...laterLines] = result.stdout.split('\n')
  const [type = '', mode = '', owner = '', group = ''] = line.split('|')
  if (!/^[0-7]{1,4}$/.test(mode) || owner === '' || group === '') return undefined
  const kind = type.startsWith('regular') ? 'file' : type === 'directory' ? 'directory' : 'other'
  return { status: { kind, mode: mode.padStart(4, '0'), owner, group }, laterLines: laterLines.join('\n') }
}

export type GoalAndOps = Pick<Change, 'goal' | 'run'>

/** A file's path and permissions. If the step specifies no mode, `mode` is for a new file and `oldMode` for an existing file. */
export type FileTarget = FileTargetSpec & FileMode

export interface FileTargetSpec {
  readonly path: string
  readonly mode?: string
  readonly owner?: string
  readonly group?: string
}

export function readFileTarget(
  spec: FileTargetSpec,
  defaultMode: string,
  { read }: HostContext,
  keyPath: KeyPath,
  validatePath = validateAbsolutePath,
): FileTarget {
  const mode = spec.mode === undefined ? defaultMode : readMode(read, spec.mode, [...keyPath, 'mode'])
  const [owner, group] = (['owner', 'group'] as const).map(key =>
    spec[key] === undefined ? undefined : readAccountName(read, spec[key], [...keyPath, key]),
  )
  return {
    path: validatePath(read.text(spec.path, [...keyPath, 'path']), [...keyPath, 'path']),
    mode,
    ...(spec.mode === undefined && { oldMode: 'keep' }),
    ...(owner !== undefined && { owner }),
    ...(group !== undefined && { group }),
  }
}

export function readMode(read: ValueReader, text: string, keyPath: KeyPath): string {
  const mode = read.text(text, keyPath)
  if (/^[0-7]{3,4}$/.test(mode)) return mode.padStart(4, '0')
  throw invalidValue(
    keyPath,
    `'${mode}' is not a valid file mode`,
    "write three or four octal digits in quotes, as in '0644'",
  )
}

/** Returns the path without trailing slashes. @throws StepError if it is relative, or has `.`, `..` or a double slash */
export function validateAbsolutePath(path: string, keyPath: KeyPath): string {
  const trimmed = path.length > 1 ? path.replace(/\/+$/, '') : path
  const isAbsolute = /^\/[^\u0000-\u001f]*$/.test(trimmed)
  const hasDotsOrDoubleSlash = /(^|\/)\.{1,2}(\/|$)|\/\//.test(trimmed)
  if (isAbsolute && !hasDotsOrDoubleSlash) return trimmed
  throw invalidValue(
    keyPath,
    `'${path}' is not a plain absolute path`,
    "start the path with '/', and do not use '..', '.' or '//'",
  )
}

export function validateFilePath(path: string, keyPath: KeyPath): string {
  if (!path.endsWith('/')) return validateAbsolutePath(path, keyPath)
  throw invalidValue(
    keyPath,
    `'${path}' names a folder, but a file is required`,
    `write the whole path of the file, as in ${path}NAME`,
  )
}

export function readPath(read: ValueReader, text: string, keyPath: KeyPath): string {
  return validateAbsolutePath(read.text(text, keyPath), keyPath)
}

export function readAccountName(read: ValueReader, text: string, keyPath: KeyPath): string {
  return validateAccountName(read.text(text, keyPath), keyPath)
}

export function validateAccountName(name: string, keyPath: KeyPath): string {
  if (/^[A-Za-z_][A-Za-z0-9_.-]{0,31}\$?$/.test(name)) return name
  throw invalidValue(
    keyPath,
    `'${name}' is not a valid user or group name`,
    'write a name, not a number; use letters, digits, _ . -',
  )
}

export function expectedAttributes({ mode, oldMode, owner, group }: FileTarget): {
  readonly [name: string]: Json
} {
  return {
    ...(oldMode === undefined && { mode }),
    ...(oldMode === 'narrow' && { private: true }),
    ...(owner !== undefined && { owner }),
    ...(group !== undefined && { group }),
  }
}

export function buildChownOps({ path, mode, owner, group }: FileTarget): readonly Op[] {
  if (owner === undefined && group === undefined) return []
  const ownership = group === undefined ? (owner ?? '') : `${owner ?? ''}:${group}`
  const chown = { exec: { argv: ['chown', ownership, path] }, timeoutSeconds: 30 }
  // chown clears the setuid and setgid bits, so set the mode again.
  const restoreSpecialBits = { exec: { argv: ['chmod', mode, path] }, timeoutSeconds: 30 }
  const hasSetuidSetgidOrStickyBit = !mode.startsWith('0')
  return hasSetuidSetgidOrStickyBit ? [chown, restoreSpecialBits] : [chown]
}

export function buildFileContentCheck(target: FileTarget, content: Value, host: string): Check {
  const attributes = expectedAttributes(target)
  const { path } = target
  if (typeof content === 'string' ? listStartTimeFormats(content).length === 0 : 'file' in content) {
    const sha256 =
      typeof content === 'string'
        ? hash('sha256', content)
        : requireStringArg(content as unknown as Json, 'sha256')
    return { fact: fileFact.name, host, args: { path }, is: { kind: 'file', ...attributes, sha256 } }
  }
  return {
    fact: sameContentFact.name,
    host,
    args: { path, content: content as unknown as Json },
    is: { kind: 'file', ...attributes, same: true },
  }
}

export function draftWorldReadableFile(path: string, content: Value, host: string): GoalAndOps {
  const mode = '0644'
  return {
    goal: [buildFileContentCheck({ path, mode }, content, host)],
    run: [{ write: path, content, mode }],
  }
}

export function draftFileRemoval(paths: readonly string[], host: string): GoalAndOps {
  return {
    goal: paths.map(path => ({ fact: pathFact.name, host, args: { path }, is: null })),
    run: [{ exec: { argv: ['rm', '-f', '--', ...paths] }, timeoutSeconds: 30 }],
  }
}

export const simulateFileCommands: InstantSimulator = (line, host, simulation) => {
  const files = simulation.hosts[host]?.files ?? {}
  const ownerOf = (path: string) =>
    (readSimulatedHostState(simulation, host).owners[path] ?? 'root:root').split(':')
  const statLine = (asked: string): string | undefined => {
    const path = asked.replace(/\/$/, '')
    const [user = 'root', group = 'root'] = ownerOf(path)
    const file = files[path]
    if (file !== undefined)
      return `${file.content === '' ? 'regular empty file' : 'regular file'}|${stripLeadingZeros(file.mode)}|${user}|${group}\n`
    const folder = files[`${path}/`]
    return folder === undefined ? undefined : `directory|${stripLeadingZeros(folder.mode)}|${user}|${group}\n`
  }
  const missing = (path: string) => exit(1, '', `stat: cannot statx '${path}': No such file or directory\n`)
  const script = parseScriptCall(line)
  const [program, ...args] = line.argv
  const last = args.at(-1) ?? ''
  const asked = parsePathQueryCommand(line.argv)
  if (asked?.asks === 'there' || asked?.asks === 'path') {
    const status = statLine(last)
    return status === undefined ? missing(last) : exit(0, asked.asks === 'there' ? 'there\n' : status)
  }
  if (script?.name === 'runbook-step-file' || script?.name === 'runbook-step-same') {
    const [path = ''] = script.args
    const status = statLine(path)
    if (status === undefined) return missing(path)
    const content = files[path]?.content
    const isSame = content !== undefined && content === line.stdin
    if (script.name === 'runbook-step-same') return exit(0, `${status}${isSame ? 'same' : 'other'}\n`)
    return exit(0, content === undefined ? status : `${status}${simulatedDigest(content)}  -\n`)
  }
  if (script?.name === MOVE_UPLOAD_SCRIPT_NAME) {
    const [tempPath = '', sha256 = '', path = '', mode] = script.args
    const uploaded = files[tempPath]
    Reflect.deleteProperty(files, tempPath)
    const isIntact = uploaded !== undefined && simulatedDigest(uploaded.content) === sha256
    if (!isIntact || files[`${path}/`] !== undefined)
      return exit(1, '', 'what came is not what was planned\n')
    files[path] = { ...uploaded, mode: chooseMode(mode ?? uploaded.mode, files[path]?.mode) }
    return exit(0)
  }
  if (program === 'chmod') {
    const [mode = '', path = ''] = args
    const fileKey = files[path] === undefined ? `${path}/` : path
    const before = files[fileKey]
    if (before === undefined)
      return exit(1, '', `chmod: cannot access '${path}': No such file or directory\n`)
    files[fileKey] = { ...before, mode }
    return exit(0)
  }
  if (program === 'chown') {
    const [ownership = '', path = ''] = args
    if (statLine(path) === undefined)
      return exit(1, '', `chown: cannot access '${path}': No such file or directory\n`)
    const [user = 'root', group = 'root'] = ownerOf(path)
    const [newUser = '', newGroup = ''] = ownership.split(':')
    // The simulation assumes that a user exists if an installed package is named after it, because packages often create such users.
    const isOfPackage = Object.keys(getOsState(simulation, host).packages).some(name =>
      name.startsWith(newUser),
    )
    const isAssumed = isOfPackage || simulation.shared['assumesAccounts'] === true
    if (newUser !== '' && !isAssumed && !hasUser(simulation, host, newUser)) return undefined
    const { owners } = getMutableSimulatedHostState(simulation, host)
    owners[path] = `${newUser || user}:${newGroup || group}`
    return exit(0)
  }
  if (program === 'rm') {
    for (const removedPath of args.filter(word => word.startsWith('/')))
      for (const path of Object.keys(files))
        if (path === removedPath || path.startsWith(`${removedPath}/`)) Reflect.deleteProperty(files, path)
    return exit(0)
  }
  return undefined
}

/** A simulated host stores a large file as `sha256:DIGEST` instead of its content. */
function simulatedDigest(content: string): string {
  const [, sum] = /^sha256:([0-9a-f]{64})$/.exec(content) ?? []
  return sum ?? hash('sha256', content)
}

function stripLeadingZeros(mode: string): string {
  return mode.replace(/^0+(?=\d)/, '')
}
