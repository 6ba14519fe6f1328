import { resolve } from 'node:path'
import { CommandError } from '../adapters/terminal/exit.ts'
import { COMMANDS_WITH_SET_FLAG, rememberSetValues } from '../adapters/terminal/setValues.ts'
import { splitCommandLine } from './typedCommand.ts'

/** Commands in which `--set NAME` selects a backup by name, unlike `--set NAME=VALUE`, which sets an input. */
const BACKUP_SET_COMMANDS = ['backup', 'restore']

function findCommandAcceptingSetFlag(typed: readonly string[]): string | undefined {
  const argv = splitCommandLine(typed)?.head ?? typed
  const commandIndex = argv.findIndex(arg => arg === 'drill' || COMMANDS_WITH_SET_FLAG.includes(arg))
  const [command = '', subcommand = ''] = commandIndex < 0 ? [] : argv.slice(commandIndex)
  const fullName = command === 'drill' ? `drill ${subcommand}` : command
  return COMMANDS_WITH_SET_FLAG.includes(fullName) ? fullName : undefined
}

/**
 * Separates the `--set NAME=VALUE` options from the other arguments. This happens before parsing, because the parser
 * would keep only the last `--set`.
 */
export function extractSetOptions(argv: readonly string[]): {
  readonly words: readonly string[]
  readonly set: readonly string[]
} {
  const command = findCommandAcceptingSetFlag(argv)
  if (command === undefined) return { words: argv, set: [] }
  const [words, set]: [string[], string[]] = [[], []]
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i] ?? ''
    if (word === '--') return { words: [...words, ...argv.slice(i)], set }
    const isJoined = word.startsWith('--set=')
    const value = isJoined ? word.slice('--set='.length) : word === '--set' ? argv[i + 1] : undefined
    if (value === undefined || (!value.includes('=') && BACKUP_SET_COMMANDS.includes(command))) {
      words.push(word)
      continue
    }
    if (!/^[A-Za-z_]\w*=/.test(value))
      throw new CommandError('usage', `--set cannot be '${value}'`, 'a name and its value: --set release=r4')
    set.push(value)
    if (!isJoined) i += 1
  }
  return { words, set }
}

/** Stores the `--set` values for the command's file, so that advice has them even before the playbook is loaded. */
export function rememberSetOptions(args: object, set: readonly string[]): void {
  if ('file' in args && typeof args.file === 'string' && set.length > 0)
    rememberSetValues(resolve(args.file), args.file, set)
}
