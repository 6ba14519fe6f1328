import { isDeferred } from '../../../steps/language/data.ts'
import { splitShellWords } from '../../shellWords.ts'
import type { ModuleArgs } from '../args.ts'
import { defineLoginHomeFact } from '../builtins.ts'
import { editAroundExpressions, fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { convertString } from '../strings.ts'
import { omitUndefined, type TaskContext, LOGIN_USER } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import { applySymbolicMode, formatMode, isRelativeMode } from './modes.ts'

export interface FileAttributes {
  readonly mode?: string
  readonly owner?: string
  readonly group?: string
}

/** runbook rejects `//` and `~` in paths, so they become `/` and a home folder. */
export function readAbsolutePathArgument(
  args: ModuleArgs,
  task: TaskContext,
  ...keys: readonly string[]
): string {
  const writtenPath = args.requireText(...keys)
  const expanded = writtenPath.replace(/^~(root)?(?=\/|$)/, (tilde, root?: string) => {
    if (root !== undefined || task.user === undefined) return '/root'
    return task.user === LOGIN_USER ? `\${{ ${defineLoginHomeFact(task.scope)} }}` : tilde
  })
  const path = editAroundExpressions(expanded, text => text.replaceAll(/\/(\.?\/)+/g, '/'))
  if (task.scope.listValuesOf(path).some(isDeferred))
    throw new UnsupportedError(
      'a plan must show this path, but it is a secret or may come from an encrypted file',
    )
  // A conditional task may have an empty path, which is common when the task is switched off.
  // runbook still rejects the empty path if the step does run.
  const possiblePaths = task.scope
    .listTextsOf(path)
    .filter(value => value !== '' || task.scope.fields.isUnconditional)
  const hostDependentPath = possiblePaths.find(value => !value.startsWith('/') || /\$[{\w]/.test(value))
  if (hostDependentPath !== undefined)
    throw new UnsupportedError(
      `Ansible expands the path '${hostDependentPath}' on the host: write the full path`,
    )
  if (!possiblePaths.some(value => value.includes('//'))) return path
  return `\${{ replaceMatches(${fromPlaybookValue(path).cel}, "/+", "/") }}`
}

/** Reads a file's mode, owner and group from the module arguments. A relative mode such as 'u+x' stays symbolic; others become octal. */
export function readModeAndOwnership(
  args: ModuleArgs,
  task: TaskContext,
  sourceMode?: string,
): FileAttributes {
  args.requireDefaults({ unsafe_writes: false })
  if (args.take('setype', 'seuser', 'serole', 'selevel') !== undefined)
    task.scope.warn('the SELinux label is not set')
  const mode = readMode(args, task, sourceMode)
  const [owner, group] = ['owner', 'group'].map(key => args.optionalText(key)?.replace(/^0$/, 'root'))
  if (/^\d+$/.test(owner ?? '') || /^\d+$/.test(group ?? ''))
    throw new UnsupportedError('numeric owners and groups are not supported: write the name')
  return omitUndefined({ mode, owner, group })
}

export function readAbsoluteModeAndOwnership(args: ModuleArgs, task: TaskContext): FileAttributes {
  const attributes = readModeAndOwnership(args, task)
  if (isRelativeMode(attributes.mode))
    throw new UnsupportedError(`mode '${attributes.mode}' depends on the current mode of the file`)
  return attributes
}

/** Reads mode, owner and group for a step that writes a whole file or folder, and warns where Ansible's defaults differ. */
export function readNewFileAttributes(
  args: ModuleArgs,
  task: TaskContext,
  sourceMode?: string,
): FileAttributes {
  return completeAttributes(readModeAndOwnership(args, task, sourceMode), 'file', task)
}

export function completeAttributes(
  given: FileAttributes,
  kind: 'file' | 'folder',
  task: TaskContext,
): FileAttributes {
  const attributes = { ...given }
  const defaultMode = kind === 'file' ? 0o644 : 0o755
  if (isRelativeMode(given.mode)) {
    attributes.mode = formatMode(applySymbolicMode(given.mode, defaultMode, kind === 'folder'))
    task.scope.warn(
      `mode '${given.mode}' becomes the fixed mode ${attributes.mode}; Ansible applies it to the existing ${kind}'s mode`,
    )
  }
  if (kind === 'file' && (attributes.owner === undefined || attributes.group === undefined))
    task.scope.warnOfRareCase(
      "a file that replaces a link keeps the owner and group of the link's target unless the step sets them",
    )
  if (task.user === undefined) return attributes
  task.scope.warn(
    "root writes the path and makes the task's user its owner; the path gets that user's group only if you set 'group'",
  )
  return { owner: task.user, ...attributes }
}

function readMode(
  args: ModuleArgs,
  { scope }: TaskContext,
  sourceMode: string | undefined,
): string | undefined {
  const given = args.peek('mode')
  const text = typeof given === 'string' ? convertString(given, scope) : given
  const values = typeof text === 'string' ? scope.listValuesOf(text) : [text]
  const number = values.find(value => typeof value === 'number')
  if (number !== undefined)
    throw new UnsupportedError(
      `mode ${number} without quotes is a different number to Ansible: quote it, as in '0644'`,
    )
  const isOctal = values.every(value => value === null || /^[0-7]{3,4}$/.test(stringifyValue(value)))
  const mode = isOctal ? args.optionalText('mode') : args.choice('mode')
  if (mode === undefined || mode.includes('${{')) return mode
  if (mode === 'preserve') return sourceMode
  if (/^0?[0-7]{3,4}$/.test(mode)) return mode.slice(-4)
  const [least, most] = [applySymbolicMode(mode, 0, false), applySymbolicMode(mode, 0o7777, true)]
  return least === most ? formatMode(least) : mode
}

/** Converts Ansible's `validate` argument, a command such as `visudo -cf %s` that checks a file before it is installed. */
export function readValidateCommand(args: ModuleArgs): { readonly validate?: { argv: string[] } } {
  const command = args.choice('validate')
  if (command === undefined || command === '') return {}
  if (!command.includes('%s')) throw new UnsupportedError("'validate' without %s")
  return { validate: { argv: splitShellWords(command).map(word => word.replaceAll('%s', '${{ file }}')) } }
}

export function remarkOnBackup(args: ModuleArgs, { scope }: TaskContext): void {
  if (args.flag('backup') === true)
    scope.warn("'backup' is left out: no copy of the old file is kept beside it")
}
