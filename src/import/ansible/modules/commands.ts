import { listInterpretedWords } from '../../../steps/language/interpretedWords.ts'
import { isOneCommandList } from '../../../steps/language/stopAtFirstError.ts'
import { splitWordsBeforeComment } from '../../shellWords.ts'
import { type ModuleArgs, parseKeyValuePairs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { stripRoleOrPlaybookFolder } from '../includes.ts'
import { redactLiteralSecrets, SECRET_NOT_COPIED } from '../secretValues.ts'
import { convertString } from '../strings.ts'
import {
  omitUndefined,
  type ModuleConverter,
  type ModuleTable,
  shellScript,
  type TaskContext,
  noBecomeUser,
} from '../task.ts'
import { MissingFileError, UnsupportedError } from '../unsupported.ts'
import { UNSAFE } from '../yamlValues.ts'

const OPTIONS = /^(chdir|creates|removes|executable|warn|stdin|stdin_add_newline|strip_empty_ends)$/

const createCommandConverter =
  (isShell: boolean): ModuleConverter =>
  (args, task) => {
    const { pairs, rest } = parseKeyValuePairs(stringifyValue(args.take('_raw_params')), key =>
      OPTIONS.test(key),
    )
    const readOption = (key: string): string | undefined => {
      const inline = pairs[key]
      return inline === undefined ? args.text(key) : convertString(inline, task.scope)
    }
    args.ignore('warn', 'strip_empty_ends')
    const optionNames = ['chdir', 'creates', 'removes', 'executable', 'stdin']
    const [folder, creates, removes, program, stdin] = optionNames.map(readOption)
    const addsNewline = args.flag('stdin_add_newline') !== false
    const [createsPath, removesPath] = [creates, removes].map(
      path => path && resolveCreatesOrRemovesPath(path, folder, task),
    )
    const line = rest === '' ? stringifyValue(args.take('cmd')) : rest
    const script = isShell ? convertString(line, task.scope) : undefined
    const words =
      script === undefined
        ? readCommandArgv(line, args, task)
        : [program ?? 'sh', '-c', ...withResultsAsArguments(script, task)]
    if (words.length === 0 || script === '') throw new UnsupportedError('there is no command')
    const options = omitUndefined({
      stdin: stdin && (addsNewline ? appendNewlineUnlessEmpty(stdin, task) : stdin),
      env: task.env && { ...task.env },
      user: task.user,
    })
    const argv = [...(folder === undefined ? [] : ['env', `--chdir=${folder}`]), ...words]
    // A handler must run only when notified, but runbook's `creates` key would also run it whenever the path is missing.
    // So test the `creates` and `removes` paths in a wrapper script.
    if (task.isHandler && (createsPath ?? removesPath) !== undefined) {
      const check = `[ ! -e "$1" ] && { [ -z "$2" ] || [ -e "$2" ]; } || exit 0; shift 2; exec "$@"`
      return {
        command: { argv: shellScript(check, createsPath ?? '', removesPath ?? '', ...argv), ...options },
      }
    }
    if (createsPath !== undefined && removesPath !== undefined)
      throw new UnsupportedError("'creates' together with 'removes'")
    const goal = omitUndefined({
      creates: createsPath,
      unless: removesPath === undefined ? undefined : { argv: ['test', '!', '-e', removesPath] },
    })
    const isPlainShell =
      script !== undefined &&
      meansTheSameUnderShell(script, task) &&
      folder === undefined &&
      program === undefined
    return { command: { ...(isPlainShell ? { shell: script } : { argv }), ...goal, ...options } }
  }

/**
 * Returns the arguments for `sh -c`. The output of an earlier step is passed as a parameter such as "$1", so that the shell
 * cannot run it as code.
 * This works only where the output is a whole word of the script.
 */
function withResultsAsArguments(script: string, { scope }: TaskContext): readonly string[] {
  const results: string[] = []
  const withParameters = script.replaceAll(/(?<= )\$\{\{ facts\.\w+ \}\}(?=\s|$)/g, word =>
    scope.fields.store.facts.usesSavedResult(word) ? `"\${${results.push(word)}}"` : word,
  )
  const written = script.replaceAll(/\$\{\{.*?\}\}/g, 'VALUE')
  const hasQuotesOrParameters = /['"`(\\]|<<|\$\{?[\d@*#]|\b(?:set|shift|eval)\b/.test(written)
  const startsInterpreter =
    listInterpretedWords(written.split(/[\s;&|]+/)).length > 0 || /\| *\S*sh\b/.test(written)
  if (results.length === 0 || hasQuotesOrParameters || startsInterpreter) return [script]
  scope.warn("an earlier step's output is passed as one argument; Ansible splits it at spaces")
  return [withParameters, 'sh', ...results]
}

/**
 * True if the script can safely use runbook's `shell` key.
 * Unlike Ansible, that key stops a script at its first error, and shell-quotes the values of facts.
 */
function meansTheSameUnderShell(script: string, { scope }: TaskContext): boolean {
  const withoutExpressions = script.replaceAll(/\$\{\{.*?\}\}/g, '')
  return (
    !/\bfacts\./.test(script) && [withoutExpressions, ...scope.listTextsOf(script)].every(isOneCommandList)
  )
}

/** Ansible appends a newline to a command's stdin, unless stdin is empty. */
function appendNewlineUnlessEmpty(stdin: string, { scope }: TaskContext): string {
  const isEmptyOnSomeHost = scope.listTextsOf(stdin).includes('')
  if (!isEmptyOnSomeHost) return `${stdin}\n`
  const cel = `toText(${fromPlaybookValue(stdin).cel})`
  return `\${{ ${cel} == "" ? "" : ${cel} + "\\n" }}`
}

/** Makes the path of `creates` or `removes` absolute. Ansible resolves a relative path against the `chdir` folder. */
export function resolveCreatesOrRemovesPath(
  path: string,
  folder: string | undefined,
  { scope }: TaskContext,
): string {
  const values = scope.listTextsOf(path).filter(value => value !== '')
  const needsShellExpansion = (text: string): boolean => /[*?[~]|\$\w/.test(text)
  if ([path.replaceAll(/\$\{\{.*?\}\}/g, ''), ...values].some(needsShellExpansion))
    throw new UnsupportedError("wildcards, '~' and '$' are not supported in 'creates' or 'removes'")
  const possiblePaths = path.startsWith('${{') ? values : [path]
  if (possiblePaths.length === 0 && folder !== undefined)
    scope.warnOfRareCase(
      "the path under 'creates' or 'removes' must be absolute; Ansible resolves relative paths from 'chdir'",
    )
  const relativePaths = possiblePaths.filter(text => !text.startsWith('/'))
  if (relativePaths.length === 0) return path
  if (folder === undefined || relativePaths.length < possiblePaths.length)
    throw new UnsupportedError("'creates' or 'removes' is relative to an unknown folder")
  return `${folder}/${path}`
}

function readCommandArgv(line: string, args: ModuleArgs, task: TaskContext): readonly string[] {
  const argv = args.list('argv') ?? splitCommandLine(line, task)
  if ([...task.scope.listWordsOf(argv), ...argv].some(word => /^~|\$(\w|\{\w)/.test(word)))
    throw new UnsupportedError(
      "the command has '$' or '~', which Ansible expands on the host: write the full path",
    )
  return argv
}

/**
 * Matches text that is escaped from Jinja: `{{ '…' }}`, a `{% raw %}` block, or an `!unsafe` string.
 * Playbooks commonly do this for the braces in Docker's `--format` option.
 */
const LITERAL_TEXT = new RegExp(
  String.raw`\{\{ *(?:'([^'\\]*)'|"([^"\\]*)") *\}\}|\{% *raw *%\}([^]*?)\{% *endraw *%\}|^${UNSAFE}([^]*)`,
  'g',
)

/** Splits an Ansible command line into arguments. A variable whose value has spaces becomes several arguments, as in Ansible. */
function splitCommandLine(written: string, { scope }: TaskContext): readonly string[] {
  if (redactLiteralSecrets(written) !== written) throw new UnsupportedError(SECRET_NOT_COPIED)
  // Unwrap text such as `{% raw %}…{% endraw %}` before splitting the line, because its quotes and spaces matter.
  // Hide its braces for now, so that they are not mistaken for Jinja.
  const line = written.replaceAll(LITERAL_TEXT, (_, ...texts: readonly (string | undefined)[]) =>
    texts.slice(0, 4).join('').replaceAll('{', '\u0003'),
  )
  const expressions: { readonly text: string; readonly isQuoted: boolean }[] = []
  const marked = line.replaceAll(/\{\{[^]*?\}\}|\{%[^]*%\}/g, (text, index: number) => {
    const before = line.slice(0, index).replaceAll(/\{\{[^]*?\}\}|#/g, 'x')
    return `\u0001${expressions.push({ text, isQuoted: splitWordsBeforeComment(`${before}x`) === undefined }) - 1}\u0001`
  })
  const words = splitWordsBeforeComment(marked.replaceAll('#', '\u0002'))
  if (words === undefined) throw new UnsupportedError('the command has an unclosed quote')
  return words.map(word => {
    const parts = [...word.matchAll(/\u0001(\d+)\u0001/g)].flatMap(
      ([, index]) => expressions[Number(index)] ?? [],
    )
    const text = convertString(
      word
        .replaceAll('\u0002', '#')
        .replaceAll(/\u0003+/g, braces => `{{ '${'{'.repeat(braces.length)}' }}`)
        .replaceAll(/\u0001(\d+)\u0001/g, (_, index: string) => expressions[Number(index)]?.text ?? ''),
      scope,
    )
    const valuesOf = (part: (typeof parts)[number]): readonly string[] =>
      scope
        .listValuesOf(convertString(part.text, scope))
        .map(value => (typeof value === 'object' ? 'secret' : String(value)))
    const quotedPart = parts.find(part => valuesOf(part).some(value => /['"\\]/.test(value)))
    if (quotedPart !== undefined)
      throw new UnsupportedError(
        `${quotedPart.text} has quotes, which Ansible reads as part of the command line`,
      )
    const mayBeSplit = parts.some(
      part =>
        !part.isQuoted && (valuesOf(part).length === 0 || valuesOf(part).some(value => /^$|\s/.test(value))),
    )
    if (!mayBeSplit) return text
    if (scope.fields.store.facts.usesSavedResult(text)) {
      scope.warn("an earlier step's output is passed as one argument; Ansible splits it at spaces")
      return text
    }
    if (/\s/.test(word) || parts.some(part => part.isQuoted))
      throw new UnsupportedError('a variable that may contain spaces is joined to a quoted string')
    const { cel } = fromPlaybookValue(text)
    return `\${{ words(${cel.startsWith('text(') ? cel : `toText(${cel})`}) }}`
  })
}

/** Saves stdin to a temporary file and runs it as a script. The script's arguments are appended unquoted, as in Ansible. */
const RUN_SCRIPT =
  'script=$(mktemp) && trap \'rm -f "$script"\' EXIT && cat >"$script" && chmod 700 "$script" && "$script"'

const convertScript: ModuleConverter = (args, task) => {
  const line = stringifyValue(args.take('_raw_params', 'cmd'))
  const { pairs, rest } = parseKeyValuePairs(line, key => key === 'creates')
  if (redactLiteralSecrets(rest) !== rest) throw new UnsupportedError(SECRET_NOT_COPIED)
  const [, first = '', words = ''] =
    /^((?:\{\{.*?\}\}|"[^"]*"|'[^']*'|\S)*)([^]*)$/.exec(stripRoleOrPlaybookFolder(rest)) ?? []
  const [name = ''] = splitCommandLine(first, task)
  const text = task.scope.readFile(name, 'files')
  if (text === undefined) throw new MissingFileError(name)
  if (text.includes('${{') || redactLiteralSecrets(text) !== text || task.isHandler)
    throw new UnsupportedError(
      "the script cannot be copied into the playbook: put it on the host with 'file'",
    )
  const creates =
    pairs['creates'] === undefined ? args.text('creates') : convertString(pairs['creates'], task.scope)
  const options = omitUndefined({
    creates: creates && resolveCreatesOrRemovesPath(creates, undefined, task),
    env: task.env && { ...task.env },
    user: task.user,
  })
  return {
    command: { argv: shellScript(RUN_SCRIPT + convertString(words, task.scope)), stdin: text, ...options },
  }
}

const convertGit: ModuleConverter = (args, task) => {
  args.ignore('depth', 'accept_hostkey', 'accept_newhostkey', 'single_branch')
  args.requireDefaults({ update: true, clone: true, bare: false, remote: 'origin', track_submodules: false })
  if (args.flag('force') === true)
    task.scope.warn("'force' is left out: local changes in the checkout are never discarded")
  if (args.flag('recursive') !== false) task.scope.warn('submodules are not checked out')
  const url = args.requireText('repo', 'name')
  const path = args.requireText('dest')
  const version = args.text('version') ?? 'HEAD'
  const names = task.scope.listTextsOf(version)
  if (names.includes('HEAD'))
    task.scope.warn(
      'a checkout of another branch is switched to the default branch; Ansible keeps its branch',
    )
  // Ansible's `version` may be a commit, a tag or a branch, but runbook must be told which. So guess from the name.
  // A wrong guess is reported when the plan is made.
  const isFixed = names.every(name => /^([0-9a-f]{40}|v?\d+(\.\d+)+[\w.-]*|refs\/tags\/.+)$/.test(name))
  const revision = isFixed ? { version } : { branch: version }
  return { git: { url, path, ...revision, ...omitUndefined({ owner: task.user }) } }
}

const convertReboot: ModuleConverter = (args, task) => {
  args.ignore('msg', 'test_command', 'connect_timeout', 'post_reboot_delay', 'pre_reboot_delay')
  const seconds = args.choice('reboot_timeout')
  if (!task.isHandler)
    throw new UnsupportedError(
      "the task reboots in every run: use 'reboot: {}' to reboot if the system needs it, or 'onChange' to reboot after a change",
    )
  task.scope.warn(
    "'test_command' and the delays are ignored: runbook has its own check that the host is back",
  )
  return {
    reboot: seconds === undefined ? {} : { withinSeconds: Math.min(7200, Math.max(30, Number(seconds))) },
  }
}

export const commandModules: ModuleTable = {
  command: createCommandConverter(false),
  shell: createCommandConverter(true),
  raw: createCommandConverter(true),
  script: convertScript,
  git: convertGit,
  reboot: noBecomeUser(convertReboot),
}
