import { Quit } from '../adapters/terminal/exit.ts'
import { findClosestMatch } from '../plan/nearest.ts'
import { type FlagName, flags, findRepeatedListFlag } from './flags.ts'
import type { VerbEntry } from './verbEntry.ts'
import { getCommandName, verbTable } from './verbTable.ts'

const GLOBAL_FLAGS = ['help', 'version', 'debug', 'color', 'input']
const verbs = verbTable.map(getCommandName)

interface NamedCommand {
  readonly name: string
  readonly entry: VerbEntry
}

const allCommands: readonly NamedCommand[] = verbTable.flatMap(entry => [
  { name: getCommandName(entry), entry },
  ...(entry.subcommands ?? []).map(subcommand => ({
    name: `${getCommandName(entry)} ${getCommandName(subcommand)}`,
    entry: subcommand,
  })),
])

/** Returns the arguments before `--`. Those after it are the command that `runbook exec` runs on the hosts. */
const argsBeforeSeparator = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

function findCommandInArgs(argv: readonly string[]): NamedCommand | undefined {
  const commandIndex = argv.findIndex(arg => verbs.includes(arg))
  const [command, subcommand] = commandIndex < 0 ? [] : argv.slice(commandIndex)
  return (
    allCommands.find(({ name }) => name === `${command} ${subcommand}`) ??
    allCommands.find(({ name }) => name === command)
  )
}

export function toUsageError(message: string, typed: readonly string[]): Quit {
  const argv = argsBeforeSeparator(typed)
  const command = findCommandInArgs(argv)
  const help = `runbook ${command === undefined ? '' : `${command.name} `}--help`
  const flag = findUnknownFlagError(argv, command)
  if (flag !== undefined) return flag
  const [, word] = /^Unknown (?:argument|command)s?: ([^,\n]+)/.exec(message) ?? []
  if (word !== undefined && command !== undefined)
    return new Quit(
      'usage',
      `${command.name} takes no '${word}'`,
      command.name === 'exec' ? 'the command stands behind --: runbook exec m1 -- docker ps' : help,
    )
  if (word !== undefined) {
    const closestMatch = findClosestMatch(word, verbs)
    const suggestion =
      closestMatch === undefined
        ? `commands: ${verbs.join(', ')}`
        : `did you mean \`runbook ${closestMatch}\`?`
    return new Quit('usage', `unknown command '${word}'`, suggestion)
  }
  if (message.startsWith('Not enough non-option arguments') && command !== undefined)
    return new Quit('usage', `${command.name} needs ${command.entry.requiredArguments ?? 'more'}`, help)
  const [, name = '', given = '', choices = ''] =
    /Argument: ([^,]+), Given: (.*), Choices: (.*)/.exec(message) ?? []
  if (name !== '') return new Quit('usage', `${name} cannot be ${given}`, `one of ${choices}`)
  return new Quit('usage', message.replaceAll(/\s*\n\s*/g, ' '), help)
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
  const repeatedFlag = findRepeatedListFlag(argsBeforeSeparator(argv))
  if (repeatedFlag !== undefined)
    throw new Quit(
      'usage',
      `--${repeatedFlag} was given twice`,
      `list all values in one flag: --${repeatedFlag} ONE,OTHER`,
    )
  for (const arg of argsBeforeSeparator(argv)) {
    const [, dashes = '', flag = '', value = ''] = /^(--?)([^=]+)=(.*)$/s.exec(arg) ?? []
    const kebabCaseName = flag.replace(/^no-/, '').replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    if (![...BOOLEAN_FLAGS, ...GLOBAL_FLAGS].includes(kebabCaseName) || ['true', 'false'].includes(value))
      continue
    throw new Quit(
      'usage',
      `${dashes}${flag} does not accept the value '${value}'`,
      `to enable it, write just ${dashes}${flag}`,
    )
  }
}

function findUnknownFlagError(argv: readonly string[], command: NamedCommand | undefined): Quit | undefined {
  const commandFlags: readonly FlagName[] = command?.entry.flags ?? []
  const validFlags = [...commandFlags, ...GLOBAL_FLAGS]
  const typed = argv.flatMap(word => /^--(?:no-)?([^=]+)/.exec(word)?.[1] ?? [])
  const unknown = typed.find(name => !validFlags.includes(name))
  if (unknown === undefined) return undefined
  const closestMatch = findClosestMatch(unknown, validFlags)
  const commandsWithFlag = allCommands.filter(({ entry }) => entry.flags.some(flag => flag === unknown))
  if (commandsWithFlag.length > 0)
    return new Quit(
      'usage',
      `${command?.name ?? 'runbook'} has no flag --${unknown}`,
      `it belongs to ${commandsWithFlag.map(({ name }) => name).join(', ')}`,
    )
  const help =
    closestMatch === undefined
      ? `flags: ${validFlags.map(flag => `--${flag}`).join(' ')}`
      : `did you mean --${closestMatch}?`
  return new Quit('usage', `unknown flag --${unknown}`, help)
}
