import { splitShellWords } from '../../shellWords.ts'
import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { convertString } from '../strings.ts'
import { omitUndefined, type TaskContext } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

export interface FileAttributes {
  readonly mode?: string
  readonly owner?: string
  readonly group?: string
}

/** Reads a path argument, collapsing repeated slashes and expanding `~` for root, because runbook rejects both. */
export function readPath(args: ModuleArgs, task: TaskContext, ...keys: readonly string[]): string {
  const writtenPath = args.requireText(...keys)
  const expanded = task.user === undefined ? writtenPath.replace(/^~(root)?(?=\/|$)/, '/root') : writtenPath
  const path = expanded.replaceAll(/\/(\.?\/)+/g, '/')
  const possiblePaths = task.scope.listValuesOf(path).map(String)
  const hostDependentPath = possiblePaths.find(value => !value.startsWith('/') || /\$[{\w]/.test(value))
  if (hostDependentPath !== undefined)
    throw new UnsupportedError(
      `Ansible works out the path '${hostDependentPath}' on the host: write it in full`,
    )
  if (!possiblePaths.some(value => value.includes('//'))) return path
  return `\${{ replaceMatches(${fromPlaybookValue(path).cel}, "/+", "/") }}`
}

export function readAttributes(args: ModuleArgs, task: TaskContext, sourceMode?: string): FileAttributes {
  args.requireDefaults({ unsafe_writes: false })
  const mode = readMode(args, task, sourceMode)
  const [owner, group] = ['owner', 'group'].map(key => args.optionalText(key)?.replace(/^0$/, 'root'))
  if (/^\d+$/.test(owner ?? '') || /^\d+$/.test(group ?? ''))
    throw new UnsupportedError('an owner or group is given by its number: write its name')
  return omitUndefined({ mode, owner, group })
}

/** Reads mode, owner and group for a step that writes a whole file or folder, and warns where Ansible's defaults differ. */
export function readNewFileAttributes(
  args: ModuleArgs,
  task: TaskContext,
  kind: 'file' | 'folder',
  sourceMode?: string,
): FileAttributes {
  const attributes = readAttributes(args, task, sourceMode)
  if (attributes.mode === undefined || attributes.mode.includes('null'))
    task.scope.warn(
      `no mode is given, and Ansible keeps that of an existing ${kind}: here it becomes ${kind === 'file' ? '0644' : '0755'}`,
    )
  if (task.user === undefined) return attributes
  task.scope.warn(
    'the task runs as another user: here root writes the path, and its group is not that of the user unless it is named',
  )
  return { owner: task.user, ...attributes }
}

function readMode(
  args: ModuleArgs,
  { scope }: TaskContext,
  sourceMode: string | undefined,
): string | undefined {
  const given = args.take('mode')
  if (given === undefined) return undefined
  if (given === 'preserve') return sourceMode
  const text = typeof given === 'string' ? convertString(given, scope) : given
  const values = typeof text === 'string' ? scope.listValuesOf(text) : [text]
  const number = values.find(value => typeof value === 'number')
  if (number !== undefined || typeof text !== 'string')
    throw new UnsupportedError(
      `mode ${number} without quotes is another number to Ansible: write it as in '0644'`,
    )
  if (!text.includes('${{')) return toOctalMode(text)
  const symbolic = values.find(value => value !== null && !/^[0-7]{3,4}$/.test(stringifyValue(value)))
  if (symbolic !== undefined)
    throw new UnsupportedError(`a variable holds the mode '${stringifyValue(symbolic)}', which is not octal`)
  return text === '${{ null }}' ? undefined : text
}

/** Converts 'u=rw,go=r' to octal. Rejects relative modes such as 'u+x'. */
function toOctalMode(text: string): string {
  if (/^0?[0-7]{3,4}$/.test(text)) return text.slice(-4)
  const digitByClass: { [userClass: string]: number } = {}
  for (const clause of text.split(',')) {
    const [, classes = '', bits] = /^([ugoa]+)=([rwx]*)$/.exec(clause) ?? []
    if (bits === undefined)
      throw new UnsupportedError(`mode '${text}' depends on the current mode of the file`)
    const digit = ['x', 'w', 'r'].reduce((sum, bit, i) => sum + (bits.includes(bit) ? 2 ** i : 0), 0)
    for (const userClass of classes.replace('a', 'ugo')) digitByClass[userClass] = digit
  }
  const [user, group, others] = [digitByClass['u'], digitByClass['g'], digitByClass['o']]
  if (user === undefined || group === undefined || others === undefined)
    throw new UnsupportedError(`mode '${text}' depends on the current mode of the file`)
  return `0${user}${group}${others}`
}

/** Converts a `validate` command such as `visudo -cf %s`. */
export function readValidateCommand(args: ModuleArgs): { readonly validate?: { argv: string[] } } {
  const command = args.choice('validate')
  if (command === undefined || command === '') return {}
  if (!command.includes('%s')) throw new UnsupportedError("'validate' without %s")
  return { validate: { argv: splitShellWords(command).map(word => word.replaceAll('%s', '${{ file }}')) } }
}

export function remarkOnBackup(args: ModuleArgs, { scope }: TaskContext): void {
  if (args.flag('backup') === true) scope.warn('no backup of the old file is left beside it')
}
