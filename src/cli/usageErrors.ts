import { existsSync } from 'node:fs'
import { CommandError, DefaultFileMissing } from '../adapters/terminal/exit.ts'
import { findClosestMatch } from '../plan/nearest.ts'
import { helpForAnsibleFlag } from './ansibleFlags.ts'
import { flags, findRepeatedListFlag } from './flags.ts'
import {
  type Command,
  getDefaultFile,
  listArgsBeforeSeparator,
  listCommandsBelow,
  listFlags,
  listSpellings,
  takesFileFlag,
} from './typedCommand.ts'
import { getCommandName, commandTable } from './commandTable.ts'

const GLOBAL_FLAGS = ['help', 'version', 'debug', 'color', 'input']
const commands = commandTable.map(getCommandName)

const allCommands = listCommandsBelow().flatMap(command => [
  command,
  ...listCommandsBelow(command).filter(({ action }) => action === undefined),
])

function findCommandInArgs(argv: readonly string[]): Command | undefined {
  const commandIndex = argv.findIndex(arg => commands.includes(arg))
  const [command, subcommand] = commandIndex < 0 ? [] : argv.slice(commandIndex)
  return (
    allCommands.find(({ name }) => name === `${command} ${subcommand}`) ??
    allCommands.find(({ name }) => name === command)
  )
}

export function toUsageError(message: string, typed: readonly string[]): CommandError {
  const argv = listArgsBeforeSeparator(typed)
  const command = findCommandInArgs(argv)
  const help = `runbook ${command === undefined ? '' : `${command.name} `}--help`
  const flag = findUnknownFlagError(argv, command)
  if (flag !== undefined) return flag
  const [, word] = /^Unknown (?:argument|command)s?: ([^,\n]+)/.exec(message) ?? []
  if (word !== undefined && command !== undefined)
    return new CommandError(
      'usage',
      `${command.name} takes no '${word}'`,
      command.name === 'exec' ? explainExecArguments(argv) : help,
    )
  if (word !== undefined) return createUnknownCommandError(word)
  if (message.startsWith('Not enough non-option arguments') && command !== undefined) {
    const file = getDefaultFile(command)
    const need = `${command.name} needs ${command.entry.requiredArguments ?? 'more'}`
    if (file === undefined || existsSync(file)) return new CommandError('usage', need, help)
    const hint = `there is no ${file} here, and \`runbook new\` writes one; see ${help}`
    return new DefaultFileMissing(file, 'usage', need, hint)
  }
  const [, name = '', given = '', choices = ''] =
    /Argument: ([^,]+), Given: (.*), Choices: (.*)/.exec(message) ?? []
  const subject = name === 'what' && command?.entry.actions ? `the subcommand of ${command.name}` : name
  if (name !== '') return new CommandError('usage', `${subject} cannot be ${given}`, `one of ${choices}`)
  return new CommandError('usage', message.replaceAll(/\s*\n\s*/g, ' '), help)
}

function explainExecArguments(argv: readonly string[]): string {
  const [where = ''] = argv.slice(argv.indexOf('exec') + 1)
  return /\.ya?ml$/.test(where)
    ? `name the hosts first, and the playbook with -f: runbook exec m1 -f ${where} -- docker ps`
    : 'the command stands behind --: runbook exec m1 -- docker ps'
}

export function createUnknownCommandError(word: string): CommandError {
  const aliases = commandTable.flatMap(({ alias }) => alias ?? [])
  const closestMatch = findClosestMatch(word, [...commands, ...aliases, 'help'])
  const help =
    closestMatch === undefined
      ? `commands: ${commands.join(', ')}`
      : `did you mean \`runbook ${closestMatch}\`?`
  return new CommandError('usage', `unknown command '${word}'`, help)
}

/** Lists the spellings of a command's flags, with their dashes. */
function listFlagSpellings(command: Command | undefined): readonly string[] {
  return command === undefined ? [] : listFlags(command).flatMap(([name, flag]) => listSpellings(name, flag))
}

const BOOLEAN_FLAGS = Object.entries(flags).flatMap(([name, flag]) =>
  'type' in flag && flag.type === 'boolean' ? [name, ...('alias' in flag ? [flag.alias] : [])] : [],
)

/**
 * Rejects flags that the yargs parser would silently misread:
 * - `--dry-run=yes` would be read as false.
 * - `--only a --only b` would lose the first value.
 */
export function rejectAmbiguousFlags(argv: readonly string[]): void {
  const repeatedFlag = findRepeatedListFlag(listArgsBeforeSeparator(argv))
  if (repeatedFlag !== undefined)
    throw new CommandError(
      'usage',
      `--${repeatedFlag} was given twice`,
      `list all values in one flag: --${repeatedFlag} ONE,OTHER`,
    )
  for (const arg of listArgsBeforeSeparator(argv)) {
    const [, dashes = '', flag = '', value = ''] = /^(--?)([^=]+)=(.*)$/s.exec(arg) ?? []
    const kebabCaseName = flag.replace(/^no-/, '').replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    if (![...BOOLEAN_FLAGS, ...GLOBAL_FLAGS].includes(kebabCaseName) || ['true', 'false'].includes(value))
      continue
    throw new CommandError(
      'usage',
      `${dashes}${flag} does not accept the value '${value}'`,
      `to enable it, write just ${dashes}${flag}`,
    )
  }
}

function findUnknownFlagError(
  argv: readonly string[],
  command: Command | undefined,
): CommandError | undefined {
  const validFlags = [...listFlagSpellings(command), ...GLOBAL_FLAGS.map(name => `--${name}`), '-h', '-V']
  if (command !== undefined && takesFileFlag(command.entry)) validFlags.push('-f')
  const typed = argv.flatMap(word => /^--[^=]+|^-[a-z]/i.exec(word.replace(/^--no-/, '--'))?.[0] ?? [])
  const unknown = typed.find(flag => !validFlags.includes(flag))
  if (unknown === undefined) return undefined
  const ansibleHelp = helpForAnsibleFlag(unknown)
  const commandsWithFlag = allCommands.filter(other => listFlagSpellings(other).includes(unknown))
  if (ansibleHelp === undefined && commandsWithFlag.length > 0)
    return new CommandError(
      'usage',
      `${command?.name ?? 'runbook'} has no flag ${unknown}`,
      ['--yes', '-y'].includes(unknown) && validFlags.includes('--yes-name')
        ? "confirm in advance with the cluster's name: --yes-name NAME"
        : `it belongs to ${commandsWithFlag.map(({ name }) => name).join(', ')}`,
    )
  const longFlags = validFlags.filter(flag => flag.startsWith('--'))
  const longFlagNames = longFlags.map(flag => flag.slice('--'.length))
  const closestMatch = findClosestMatch(unknown.replace(/^-+/, ''), longFlagNames)
  const help =
    closestMatch === undefined ? `flags: ${longFlags.join(' ')}` : `did you mean --${closestMatch}?`
  return new CommandError('usage', `unknown flag ${unknown}`, ansibleHelp ?? help)
}
