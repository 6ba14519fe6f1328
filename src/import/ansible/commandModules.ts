import { splitWordsBeforeComment } from '../shellWords.ts'
import { parseKeyValuePairs } from './args.ts'
import { requireRootUser } from './privileges.ts'
import { inferKind, stringifyValue } from './celValue.ts'
import type { ModuleConverter, TaskContext } from './task.ts'
import { convertString } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

const OPTIONS = /^(chdir|creates|removes|executable|warn|stdin|stdin_add_newline|strip_empty_ends)$/

const createCommandConverter =
  (isShell: boolean): ModuleConverter =>
  (args, task) => {
    const rawParams = args.take('_raw_params')
    const { pairs, rest } = parseKeyValuePairs(typeof rawParams === 'string' ? rawParams : '', key =>
      OPTIONS.test(key),
    )
    const given = new Map(Object.entries(pairs))
    const text = (key: string): string | undefined => {
      const inline = given.get(key)
      return inline === undefined ? args.text(key) : convertString(inline, task.names)
    }
    args.ignore('warn', 'strip_empty_ends', 'stdin_add_newline')
    const [folder, creates, removes, program, stdin] = [
      'chdir',
      'creates',
      'removes',
      'executable',
      'stdin',
    ].map(text)
    if (removes !== undefined) throw new UnsupportedError("'removes': say with 'goal' what is so afterwards")
    if (creates !== undefined && /[*?[]/.test(creates))
      throw new UnsupportedError("a pattern under 'creates'")
    const isAbsolute = creates === undefined || /^(\/|\$\{\{)/.test(creates)
    if (!isAbsolute && folder === undefined) throw new UnsupportedError("'creates' from an unknown folder")
    const path = isAbsolute ? creates : `${folder}/${creates}`
    const options = {
      ...(path !== undefined && { creates: path }),
      ...(stdin !== undefined && { stdin: `${stdin}\n` }),
      ...(task.env !== undefined && { env: { ...task.env } }),
      ...(task.user !== undefined && { user: task.user }),
    }
    const chdirPrefix = folder === undefined ? [] : ['env', `--chdir=${folder}`]
    const line = rest === '' ? args.take('cmd') : rest
    if (isShell) {
      const words = convertString(stringifyValue(line), task.names) ?? ''
      if (words === '') throw new UnsupportedError('there is no command')
      if (folder === undefined && program === undefined) return { command: { shell: words, ...options } }
      return { command: { argv: [...chdirPrefix, program ?? 'sh', '-c', words], ...options } }
    }
    const argv = args.list('argv') ?? splitCommandLine(stringifyValue(line), task)
    if (argv.length === 0) throw new UnsupportedError('there is no command')
    return { command: { argv: [...chdirPrefix, ...argv], ...options } }
  }

/** Splits a command into arguments. Ansible splits after substituting variables, so each value must be a single word. */
function splitCommandLine(line: string, { names }: TaskContext): readonly string[] {
  const expressions: string[] = []
  const marked = line.replaceAll(
    /\{\{[^]*?\}\}/g,
    expression => `\u0001${expressions.push(expression) - 1}\u0001`,
  )
  if (/[$~]/.test(marked))
    throw new UnsupportedError("'$' or '~', which Ansible fills in on the host: write the path")
  const words = splitWordsBeforeComment(marked.replaceAll('#', '\u0002'))
  if (words === undefined) throw new UnsupportedError('a quote that is not closed')
  return words.map(word => {
    const text = word
      .replaceAll('\u0002', '#')
      .replaceAll(/\u0001(\d+)\u0001/g, (_, at: string) => expressions[Number(at)] ?? '')
    return convertString(text, requireSingleWordValues(names)) ?? ''
  })
}

function requireSingleWordValues(names: TaskContext['names']): TaskContext['names'] {
  return name => {
    const variable = names(name)
    const isSplit = (variable.values ?? []).some(value => typeof value === 'string' && /[\s'"\\]/.test(value))
    if (inferKind(variable) === 'text' && isSplit)
      throw new UnsupportedError(`'${name}' has blanks or quotes, and would be several words`)
    return variable
  }
}

const convertGit: ModuleConverter = (args, task) => {
  args.ignore('depth', 'accept_hostkey', 'accept_newhostkey', 'single_branch', 'umask')
  args.requireDefaults({
    force: false,
    update: true,
    clone: true,
    bare: false,
    remote: 'origin',
    track_submodules: false,
    recursive: true,
  })
  const url = args.requireText('repo', 'name')
  const path = args.requireText('dest')
  const version = args.text('version') ?? 'HEAD'
  // Guess from the name whether this is a tag or a branch. A wrong guess is reported at planning time.
  const isFixed = /^([0-9a-f]{40}|v?\d+(\.\d+)+[\w.-]*|refs\/tags\/.+|.*\$\{\{.*)$/.test(version)
  return {
    git: {
      url,
      path,
      ...(isFixed ? { version } : { branch: version }),
      ...(task.user !== undefined && { owner: task.user }),
    },
  }
}

const convertReboot: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.ignore('msg', 'test_command', 'connect_timeout', 'post_reboot_delay', 'pre_reboot_delay')
  const seconds = args.text('reboot_timeout')
  if (!task.isHandler)
    throw new UnsupportedError(
      "a reboot in every run: 'reboot: {}' reboots where the system asks for it, and 'onChange' after certain steps",
    )
  return { reboot: seconds === undefined ? {} : { withinSeconds: Number(seconds) } }
}

const convertWaitFor: ModuleConverter = args => {
  args.ignore('msg', 'sleep', 'connect_timeout')
  args.requireDefaults({ state: 'started', delay: 0 })
  const address = args.text('host')
  const port = args.requireText('port')
  const seconds = args.text('timeout')
  return {
    waitFor: {
      port: /^\d+$/.test(port) ? Number(port) : port,
      ...(address !== undefined && !/^(127\.0\.0\.1|localhost)$/.test(address) && { address }),
      ...(seconds !== undefined && { withinSeconds: Number(seconds) }),
    },
  }
}

export const commandModules: { readonly [name: string]: ModuleConverter } = {
  command: createCommandConverter(false),
  shell: createCommandConverter(true),
  raw: createCommandConverter(true),
  git: convertGit,
  reboot: convertReboot,
  wait_for: convertWaitFor,
}
