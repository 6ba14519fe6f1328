import { existsSync } from 'node:fs'
import { CommandError, DefaultFileMissing } from '../adapters/terminal/exit.ts'
import { findClosestMatch } from '../plan/nearest.ts'
import { helpForAnsibleFlag } from './ansibleFlags.ts'
import { commandTable, getCommandName } from './commandTable.ts'
import {
  type Command,
  type Flags,
  getDefaultFile,
  getOwnFlags,
  listAllCommands,
  listArgsBeforeSeparator,
  listNames,
  listSpellings,
  SWITCHES,
  type TypedLine,
} from './commandTree.ts'
import { type Flag, flags, globalFlags } from './flags.ts'

const formatHelpCommand = (command?: Command): string =>
  command === undefined ? 'runbook --help' : `runbook ${command.name} --help`

/** Converts a yargs parse error into an error that tells the user what to type instead. */
export function toUsageError(
  message: string,
  argv: readonly string[],
  command: Command,
  accepted: Flags,
): CommandError {
  const unknownFlag = findUnknownFlagError(argv, command, accepted)
  if (unknownFlag !== undefined) return unknownFlag
  const [, name, given, choices] = /Argument: ([^,]+), Given: (.*), Choices: (.*)/.exec(message) ?? []
  if (name !== undefined) return new CommandError('usage', `${name} cannot be ${given}`, `one of ${choices}`)
  return new CommandError('usage', message.replaceAll(/\s*\n\s*/g, ' '), formatHelpCommand(command))
}

/** Creates the error for a command line that lacks a runnable command, such as `runbook` or `runbook backup` by itself. */
export function createNoCommandError(line: TypedLine, argv: readonly string[]): CommandError {
  const { command } = line
  const [word] = line.operands
  if (command !== undefined) {
    const choices = (command.entry.subcommands ?? []).map(getCommandName).join(', ')
    const message =
      word === undefined
        ? `${command.name} needs a subcommand`
        : `the subcommand of ${command.name} cannot be "${word}"`
    return new CommandError('usage', message, `one of ${choices}; see ${formatHelpCommand(command)}`)
  }
  if (word !== undefined) return createUnknownCommandError(word)
  const unknownFlag = findUnknownFlagError(argv, undefined, globalFlags)
  return unknownFlag ?? new CommandError('usage', 'which command?', formatHelpCommand())
}

export function createUnknownCommandError(word: string): CommandError {
  const commands = commandTable.map(getCommandName)
  const aliases = commandTable.flatMap(({ alias }) => alias ?? [])
  const closestMatch = findClosestMatch(word, [...commands, ...aliases, 'help'])
  const help =
    closestMatch === undefined
      ? `commands: ${commands.join(', ')}`
      : `did you mean \`runbook ${closestMatch}\`?`
  return new CommandError('usage', `unknown command '${word}'`, help)
}

export function createMissingOperandError(command: Command): CommandError {
  const file = getDefaultFile(command)
  const need = `${command.name} needs ${command.entry.requiredArguments ?? 'more'}`
  const help = formatHelpCommand(command)
  if (file === undefined || existsSync(file)) return new CommandError('usage', need, help)
  const hint = `there is no ${file} here, and \`runbook new\` writes one; see ${help}`
  return new DefaultFileMissing(file, 'usage', need, hint)
}

export function createSurplusOperandError(command: Command, word: string, line: TypedLine): CommandError {
  const help = command.name === 'exec' ? explainExecArguments(line) : formatHelpCommand(command)
  return new CommandError('usage', `${command.name} takes no '${word}'`, help)
}

function explainExecArguments({ operands: [where = ''] }: TypedLine): string {
  return /\.ya?ml$/.test(where)
    ? `name the hosts first, and the playbook with -f: runbook exec m1 -f ${where} -- docker ps`
    : 'put the command after --: runbook exec m1 -- docker ps'
}

const findFullName = (typed: string): string | undefined =>
  Object.entries<Flag>(flags).find(([name, flag]) => listNames(name, flag).includes(typed))?.[0]

/** Rejects flags that yargs would silently parse as false, such as `--dry-run=yes` or `--no-limit`. */
export function rejectMisreadFlags(argv: readonly string[]): void {
  for (const arg of listArgsBeforeSeparator(argv)) {
    const [, flag, negation, name = '', value] = /^(--?(no-)?([^=]+))(?:=(.*))?$/s.exec(arg) ?? []
    const negated = negation === undefined || SWITCHES.includes(name) ? undefined : findFullName(name)
    if (negated !== undefined)
      throw new CommandError('usage', `unknown flag ${flag}`, `leave it out, or give --${negated} a value`)
    if (value === undefined || !SWITCHES.includes(name) || ['true', 'false'].includes(value)) continue
    const help = `to enable it, write just ${flag}`
    throw new CommandError('usage', `${flag} does not accept the value '${value}'`, help)
  }
}

const listAllSpellings = (some: Flags): readonly string[] =>
  Object.entries(some).flatMap(([name, flag]) => listSpellings(name, flag))

function findUnknownFlagError(
  argv: readonly string[],
  command: Command | undefined,
  accepted: Flags,
): CommandError | undefined {
  const validFlags = listAllSpellings(accepted)
  const unknown = listArgsBeforeSeparator(argv)
    .flatMap(word => /^--[^=]+|^-[a-z]/i.exec(word.replace(/^--no-/, '--'))?.[0] ?? [])
    .find(flag => !validFlags.includes(flag))
  if (unknown === undefined) return undefined
  const ansibleHelp = helpForAnsibleFlag(unknown)
  const owners = listAllCommands().filter(({ entry }) =>
    listAllSpellings(getOwnFlags(entry)).includes(unknown),
  )
  if (ansibleHelp === undefined && owners.length > 0)
    return new CommandError(
      'usage',
      `${command?.name ?? 'runbook'} has no flag ${unknown}`,
      ['--yes', '-y'].includes(unknown) && validFlags.includes('--yes-name')
        ? "confirm in advance with the cluster's name: --yes-name NAME"
        : `that flag belongs to: ${owners.map(({ name }) => name).join(', ')}`,
    )
  const longFlags = validFlags.filter(flag => flag.startsWith('--'))
  const longFlagNames = longFlags.map(flag => flag.slice('--'.length))
  const closestMatch = findClosestMatch(unknown.replace(/^-+/, ''), longFlagNames)
  const help =
    closestMatch === undefined ? `flags: ${longFlags.join(' ')}` : `did you mean --${closestMatch}?`
  return new CommandError('usage', `unknown flag ${unknown}`, ansibleHelp ?? help)
}
