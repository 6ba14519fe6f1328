import { splitShellWords } from '../../shellWords.ts'
import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { convertString } from '../strings.ts'
import { definedMembers, type TaskContext } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

export interface FileAttributes {
  readonly mode?: string
  readonly owner?: string
  readonly group?: string
}

/** Reads a path argument and normalizes the forms that runbook rejects: `//`, `/./`, and `~` for root's home. */
export function readPath(args: ModuleArgs, task: TaskContext, ...keys: readonly string[]): string {
  const given = args.requireText(...keys)
  const path = (task.user === undefined ? given.replace(/^~(root)?(?=\/|$)/, '/root') : given).replaceAll(
    /\/(\.?\/)+/g,
    '/',
  )
  const values = task.scope.listValues(fromPlaybookValue(path).cel).map(String)
  const odd = values.find(value => !value.startsWith('/') || /\$[{\w]/.test(value))
  if (odd !== undefined)
    throw new UnsupportedError(`Ansible works out the path '${odd}' on the host: write it in full`)
  if (!values.some(value => value.includes('//'))) return path
  return `\${{ replaceMatches(${fromPlaybookValue(path).cel}, "/+", "/") }}`
}

/** Reads the mode, owner and group that the task names. */
export function readAttributes(args: ModuleArgs, task: TaskContext, preserved?: string): FileAttributes {
  args.requireDefaults({ unsafe_writes: false })
  const mode = readMode(args, task, preserved)
  const [owner, group] = ['owner', 'group'].map(key => args.optionalText(key)?.replace(/^0$/, 'root'))
  if (/^\d+$/.test(owner ?? '') || /^\d+$/.test(group ?? ''))
    throw new UnsupportedError('an owner or group is given by its number: write its name')
  return definedMembers({ mode, owner, group })
}

/** Like `readAttributes`, for a step that writes the whole file or folder and so always sets a mode. */
export function readNewAttributes(
  args: ModuleArgs,
  task: TaskContext,
  kind: 'file' | 'folder',
  preserved?: string,
): FileAttributes {
  const attributes = readAttributes(args, task, preserved)
  if (attributes.mode === undefined || attributes.mode.includes('null'))
    task.scope.remark(
      `no mode is given, and Ansible keeps that of an existing ${kind}: here it becomes ${kind === 'file' ? '0644' : '0755'}`,
    )
  if (task.user === undefined) return attributes
  task.scope.remark(
    'the task runs as another user: here root writes the path, and its group is not that of the user unless it is named',
  )
  return { owner: task.user, ...attributes }
}

function readMode(
  args: ModuleArgs,
  { scope }: TaskContext,
  preserved: string | undefined,
): string | undefined {
  const given = args.take('mode')
  if (given === undefined) return undefined
  if (given === 'preserve') return preserved
  const text = typeof given === 'string' ? convertString(given, scope) : given
  const values = typeof text === 'string' ? scope.listValues(fromPlaybookValue(text).cel) : [text]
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
  const digits: { [who: string]: number } = {}
  for (const part of text.split(',')) {
    const [, classes = '', bits] = /^([ugoa]+)=([rwx]*)$/.exec(part) ?? []
    if (bits === undefined)
      throw new UnsupportedError(`mode '${text}' depends on the current mode of the file`)
    const digit = ['x', 'w', 'r'].reduce((sum, bit, i) => sum + (bits.includes(bit) ? 2 ** i : 0), 0)
    for (const who of classes.replace('a', 'ugo')) digits[who] = digit
  }
  const [user, group, others] = [digits['u'], digits['g'], digits['o']]
  if (user === undefined || group === undefined || others === undefined)
    throw new UnsupportedError(`mode '${text}' depends on the current mode of the file`)
  return `0${user}${group}${others}`
}

/** Converts a `validate` command such as `visudo -cf %s`. */
export function readValidation(args: ModuleArgs): { readonly validate?: { argv: string[] } } {
  const command = args.choice('validate')
  if (command === undefined || command === '') return {}
  if (!command.includes('%s')) throw new UnsupportedError("'validate' without %s")
  return { validate: { argv: splitShellWords(command).map(word => word.replaceAll('%s', '${{ file }}')) } }
}

export function remarkOnBackup(args: ModuleArgs, { scope }: TaskContext): void {
  if (args.flag('backup') === true) scope.remark('no backup of the old file is left beside it')
}
