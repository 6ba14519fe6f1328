import { createHash } from 'node:crypto'
import type { Exit, Fact } from '../../plan/fact.ts'
import { buildPathProbe, parsePathProbe } from '../../plan/pathProbe.ts'
import type { Check, Json, Op, Value } from '../../plan/step.ts'
import { getOsState } from '../../catalog/os/bareHost.ts'
import { exit } from '../../catalog/os/model.ts'
import { getProperty, textArg } from '../../catalog/os/text.ts'
import { type CommandSimulator, parseScriptCall, type HostContext } from '../stepKind.ts'
import { invalidValue, type StepError } from '../errors.ts'
import { hasUser, editStepState, readStepState } from './simulatedState.ts'
import { pathShellCheck, existsShellCheck } from './shellChecks.ts'
import type { ValueReader } from '../language/reader.ts'

const COMPARE_SCRIPT =
  'stat -c "%F|%a|%U|%G" -- "$1" || exit; if [ "$(sha256sum)" = "$(sha256sum <"$1")" ]; then echo same; else echo other; fi'

/** Identifies the script that moves an uploaded file into place, so that the simulator can recognize it. */
export const MOVE_UPLOAD_SCRIPT_NAME = 'runbook-step-place'

export const existsFact: Fact = {
  name: 'step.there',
  about: 'Whether anything exists at args {path}: true or false.',
  scope: 'host',
  probe: args => ({ argv: buildPathProbe('there', textArg(args, 'path')) }),
  parse({ code, stdout, stderr }) {
    if (code === 0) return stdout === 'there\n' ? true : undefined
    return isNotFoundError(stderr) ? false : undefined
  },
  shellCheck: (_, is) => existsShellCheck(is),
}

/** The type, mode, owner and group of a path, or null if it does not exist. Does not read the content. */
export const pathFact: Fact = {
  name: 'step.path',
  about: "What is at args {path}: null, or {kind: 'file'|'directory'|'other', mode: '0755', owner, group}.",
  scope: 'host',
  probe: args => ({ argv: buildPathProbe('path', textArg(args, 'path')) }),
  parse: result => parseStatOutput(result)?.seen,
  shellCheck: (_, is) => pathShellCheck(is, true),
}

/** Like `pathFact`, plus the sha256 of the content ('' unless the path is a regular file). */
export const fileFact: Fact = {
  name: 'step.file',
  about:
    'What is at args {path}: null, or {kind, mode, owner, group, sha256}; sha256 is empty unless it is a file.',
  scope: 'host',
  probe: args => ({ argv: buildPathProbe('file', textArg(args, 'path')) }),
  parse(result) {
    const parsed = parseStatOutput(result)
    if (!parsed?.seen) return parsed?.seen
    const sha256 = /^([0-9a-f]{64})\b/.exec(parsed.rest)?.[1] ?? ''
    return parsed.seen.kind === 'file' && sha256 === '' ? undefined : { ...parsed.seen, sha256 }
  },
  shellCheck: (_, is) => pathShellCheck(is, false),
}

/**
 * Like `pathFact`, plus whether the file has the given content. Used for content with secrets, whose digest must stay out of
 * the plan. The content is sent on standard input and compared on the host.
 */
export const sameContentFact: Fact = {
  name: 'step.same',
  about:
    'Whether the file at args {path} has the content args {content}: null, or {kind, mode, owner, group, same}.',
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', COMPARE_SCRIPT, 'runbook-step-same', textArg(args, 'path')],
    stdin: (getProperty(args, 'content') ?? '') as unknown as Value,
  }),
  parse(result) {
    const parsed = parseStatOutput(result)
    if (!parsed?.seen) return parsed?.seen
    const answer = parsed.rest.trim()
    if (parsed.seen.kind === 'file' && answer !== 'same' && answer !== 'other') return undefined
    return { ...parsed.seen, same: answer === 'same' }
  },
  shellCheck: (_, is) => pathShellCheck(is, false),
}

interface PathStatus {
  readonly [name: string]: Json
  readonly kind: 'file' | 'directory' | 'other'
}

function isNotFoundError(stderr: string): boolean {
  return /No such file or directory/.test(stderr)
}

/** Returns undefined if the output is inconclusive. `seen` is null if the path does not exist. */
function parseStatOutput({
  code,
  stdout,
  stderr,
}: Exit): { readonly seen: PathStatus | null; readonly rest: string } | undefined {
  if (code !== 0) return isNotFoundError(stderr) ? { seen: null, rest: '' } : undefined
  const [line = '', ...rest] = stdout.split('\n')
  const [type = '', mode = '', owner = '', group = ''] = line.split('|')
  if (!/^[0-7]{1,4}$/.test(mode) || owner === '' || group === '') return undefined
  const kind = type.startsWith('regular') ? 'file' : type === 'directory' ? 'directory' : 'other'
  return { seen: { kind, mode: mode.padStart(4, '0'), owner, group }, rest: rest.join('\n') }
}

/** The path, mode and ownership of a file or folder on one host. */
export interface FileTarget {
  readonly path: string
  readonly mode: string
  readonly owner?: string
  readonly group?: string
}

export interface FileTargetSpec {
  readonly path: string
  readonly mode?: string
  readonly owner?: string
  readonly group?: string
}

/** Evaluates and validates the path, mode, owner and group of a step. @throws StepError */
export function readFileTarget(
  spec: FileTargetSpec,
  defaultMode: string,
  { read }: HostContext,
  at: StepError['path'],
  validatePath: typeof validateAbsolutePath = validateAbsolutePath,
): FileTarget {
  const mode = spec.mode === undefined ? defaultMode : readMode(read, spec.mode, [...at, 'mode'])
  const owner = spec.owner === undefined ? undefined : readAccountName(read, spec.owner, [...at, 'owner'])
  const group = spec.group === undefined ? undefined : readAccountName(read, spec.group, [...at, 'group'])
  return {
    path: validatePath(read.text(spec.path, [...at, 'path']), [...at, 'path']),
    mode,
    ...(owner !== undefined && { owner }),
    ...(group !== undefined && { group }),
  }
}

/** Returns a mode as four octal digits. @throws StepError */
export function readMode(read: ValueReader, text: string, at: StepError['path']): string {
  const mode = read.text(text, at)
  if (/^[0-7]{3,4}$/.test(mode)) return mode.padStart(4, '0')
  throw invalidValue(
    at,
    `'${mode}' is not a valid file mode`,
    "three or four octal digits in quotes, as in '0644'",
  )
}

/** Returns the path without trailing slashes. @throws StepError unless it is absolute and free of `.`, `..` and `//` */
export function validateAbsolutePath(path: string, at: StepError['path']): string {
  const trimmed = path.length > 1 ? path.replace(/\/+$/, '') : path
  if (/^\/[^\u0000-\u001f]*$/.test(trimmed) && !/(^|\/)\.{1,2}(\/|$)|\/\//.test(trimmed)) return trimmed
  throw invalidValue(at, `'${path}' is not a plain absolute path`, "begin at '/', without '..', '.' and '//'")
}

/** Like `validateAbsolutePath`, but rejects a trailing slash, which would name a folder. */
export function validateFilePath(path: string, at: StepError['path']): string {
  if (!path.endsWith('/')) return validateAbsolutePath(path, at)
  throw invalidValue(
    at,
    `'${path}' is the path of a folder, and not that of a file`,
    `write the whole path of the file, as in ${path}NAME`,
  )
}

export function readPath(read: ValueReader, text: string, at: StepError['path']): string {
  return validateAbsolutePath(read.text(text, at), at)
}

export function readAccountName(read: ValueReader, text: string, at: StepError['path']): string {
  return validateAccountName(read.text(text, at), at)
}

export function validateAccountName(name: string, at: StepError['path']): string {
  if (/^[A-Za-z_][A-Za-z0-9_.-]{0,31}\$?$/.test(name)) return name
  throw invalidValue(
    at,
    `'${name}' is not a valid user or group name`,
    'names, not numbers: letters, digits, _ . -',
  )
}

export function expectedAttributes({ mode, owner, group }: FileTarget): { readonly [name: string]: Json } {
  return { mode, ...(owner !== undefined && { owner }), ...(group !== undefined && { group }) }
}

/** Returns the operations that set owner and group, or none if neither is given. */
export function buildChownOps({ path, mode, owner, group }: FileTarget): readonly Op[] {
  if (owner === undefined && group === undefined) return []
  const ownership = group === undefined ? (owner ?? '') : `${owner ?? ''}:${group}`
  return [
    { exec: { argv: ['chown', ownership, path] }, timeoutSeconds: 30 },
    // chown clears the setuid and setgid bits, so set the mode again.
    ...(mode.startsWith('0') ? [] : [{ exec: { argv: ['chmod', mode, path] }, timeoutSeconds: 30 }]),
  ]
}

/** Returns a check that a file has the given content, mode and ownership. */
export function buildFileContentCheck(target: FileTarget, content: Value, host: string): Check {
  const is = expectedAttributes(target)
  const { path } = target
  if (typeof content === 'string') {
    const sha256 = createHash('sha256').update(content).digest('hex')
    return { fact: fileFact.name, host, args: { path }, is: { kind: 'file', ...is, sha256 } }
  }
  if ('file' in content)
    return { fact: fileFact.name, host, args: { path }, is: { kind: 'file', ...is, sha256: content.sha256 } }
  return {
    fact: sameContentFact.name,
    host,
    args: { path, content: content as unknown as Json },
    is: { kind: 'file', ...is, same: true },
  }
}

export const simulateFileCommands: CommandSimulator = (line, host, estate) => {
  const files = estate.hosts[host]?.files ?? {}
  const statLine = (asked: string): string | undefined => {
    const path = asked.replace(/\/$/, '')
    const [user = 'root', group = 'root'] = (readStepState(estate, host).owners[path] ?? 'root:root').split(
      ':',
    )
    const file = files[path]
    if (file !== undefined)
      return `${file.content === '' ? 'regular empty file' : 'regular file'}|${stripLeadingZeros(file.mode)}|${user}|${group}\n`
    const folder = files[`${path}/`]
    return folder === undefined ? undefined : `directory|${stripLeadingZeros(folder.mode)}|${user}|${group}\n`
  }
  const missing = (path: string) => exit(1, '', `stat: cannot statx '${path}': No such file or directory\n`)
  const script = parseScriptCall(line)
  const [program, ...words] = line.argv
  const last = words.at(-1) ?? ''
  const asked = parsePathProbe(line.argv)
  if (asked?.asks === 'there' || asked?.asks === 'path') {
    const status = statLine(last)
    return status === undefined ? missing(last) : exit(0, asked.asks === 'there' ? 'there\n' : status)
  }
  if (script?.name === 'runbook-step-file' || script?.name === 'runbook-step-same') {
    const [path = ''] = script.words
    const status = statLine(path)
    if (status === undefined) return missing(path)
    const content = files[path]?.content
    if (content === undefined)
      return exit(0, script.name === 'runbook-step-same' ? `${status}other\n` : status)
    if (script.name === 'runbook-step-same')
      return exit(0, `${status}${content === line.stdin ? 'same' : 'other'}\n`)
    return exit(0, `${status}${simulatedDigest(content)}  -\n`)
  }
  if (script?.name === MOVE_UPLOAD_SCRIPT_NAME) {
    const [part = '', sha256 = '', path = ''] = script.words
    const uploaded = files[part]
    Reflect.deleteProperty(files, part)
    if (
      uploaded === undefined ||
      simulatedDigest(uploaded.content) !== sha256 ||
      files[`${path}/`] !== undefined
    )
      return exit(1, '', 'what came is not what was planned\n')
    files[path] = uploaded
    return exit(0)
  }
  if (program === 'chmod') {
    const [mode = '', path = ''] = words
    const at = files[path] === undefined ? `${path}/` : path
    const before = files[at]
    if (before === undefined)
      return exit(1, '', `chmod: cannot access '${path}': No such file or directory\n`)
    files[at] = { ...before, mode }
    return exit(0)
  }
  if (program === 'chown') {
    const [ownership = '', path = ''] = words
    if (statLine(path) === undefined)
      return exit(1, '', `chown: cannot access '${path}': No such file or directory\n`)
    const [user = 'root', group = 'root'] = (readStepState(estate, host).owners[path] ?? 'root:root').split(
      ':',
    )
    const [newUser = '', newGroup = ''] = ownership.split(':')
    // Assume that installed packages create users named after them.
    // For any other unknown user, leave the command unsimulated instead of failing.
    const isOfPackage = Object.keys(getOsState(estate, host).packages).some(name => name.startsWith(newUser))
    if (newUser !== '' && !isOfPackage && !hasUser(estate, host, newUser)) return undefined
    const { owners } = editStepState(estate, host)
    owners[path] = `${newUser === '' ? user : newUser}:${newGroup === '' ? group : newGroup}`
    return exit(0)
  }
  if (program === 'rm') {
    for (const gone of words.filter(word => word.startsWith('/')))
      for (const path of Object.keys(files))
        if (path === gone || path.startsWith(`${gone}/`)) Reflect.deleteProperty(files, path)
    return exit(0)
  }
  return undefined
}

/** A simulated host stores a large file as `sha256:DIGEST` instead of its content. */
function simulatedDigest(content: string): string {
  const [, sum] = /^sha256:([0-9a-f]{64})$/.exec(content) ?? []
  return sum ?? createHash('sha256').update(content).digest('hex')
}

function stripLeadingZeros(mode: string): string {
  return mode.replace(/^0+(?=\d)/, '')
}
