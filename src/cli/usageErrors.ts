import { findClosestMatch } from '../plan/nearest.ts'
import { Quit } from '../workflow/terminal/exit.ts'
import { type FlagName, flags, findRepeatedListFlag } from './flags.ts'
import type { VerbEntry } from './verbEntry.ts'
import { getCommandName, verbTable } from './verbTable.ts'

const GLOBAL_FLAGS = ['help', 'version', 'debug', 'color', 'input']
const verbs = verbTable.map(getCommandName)

/** A command with its full name, such as 'plan diff'. */
interface NamedCommand {
  readonly name: string
  readonly entry: VerbEntry
}

const allCommands: readonly NamedCommand[] = verbTable.flatMap(entry => [
  { name: getCommandName(entry), entry },
  ...(entry.more ?? []).map(subcommand => ({
    name: `${getCommandName(entry)} ${getCommandName(subcommand)}`,
    entry: subcommand,
  })),
])

/** Returns the arguments before `--`. The rest belong to the remote command. */
const argsBeforeSeparator = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

function findTypedCommand(argv: readonly string[]): NamedCommand | undefined {
  const first = argv.findIndex(word => verbs.includes(word))
  const [word, next] = first < 0 ? [] : argv.slice(first)
  return (
    allCommands.find(({ name }) => name === `${word} ${next}`) ??
    allCommands.find(({ name }) => name === word)
  )
}

/** Converts a yargs error message into a usage error, with a suggestion for a mistyped name. */
export function toUsageError(message: string, typed: readonly string[]): Quit {
  const argv = argsBeforeSeparator(typed)
  const command = findTypedCommand(argv)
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
    const near = findClosestMatch(word, verbs)
    const which = near === undefined ? `commands: ${verbs.join(', ')}` : `did you mean \`runbook ${near}\`?`
    return new Quit('usage', `unknown command '${word}'`, which)
  }
  if (message.startsWith('Not enough non-option arguments') && command !== undefined)
    return new Quit('usage', `${command.name} needs ${command.entry.needs ?? 'more'}`, help)
  const [, name = '', given = '', choices = ''] =
    /Argument: ([^,]+), Given: (.*), Choices: (.*)/.exec(message) ?? []
  if (name !== '') return new Quit('usage', `${name} cannot be ${given}`, `one of ${choices}`)
  return new Quit('usage', message.replaceAll(/\s*\n\s*/g, ' '), help)
}

const BOOLEAN_FLAGS = Object.entries(flags).flatMap(([name, flag]) =>
  'type' in flag && flag.type === 'boolean' ? [name, ...('alias' in flag ? [flag.alias] : [])] : [],
)

/**
 * Rejects arguments that yargs would silently misread: a boolean flag with a value such as `--dry-run=yes` (read as
 * false), and a repeated list flag (only the last is kept).
 */
export function rejectAmbiguousFlags(argv: readonly string[]): void {
  const repeatedFlag = findRepeatedListFlag(argsBeforeSeparator(argv))
  if (repeatedFlag !== undefined)
    throw new Quit(
      'usage',
      `--${repeatedFlag} stands there twice`,
      `name all in one: --${repeatedFlag} ONE,OTHER`,
    )
  for (const word of argsBeforeSeparator(argv)) {
    const [, dashes = '', flag = '', value = ''] = /^(--?)([^=]+)=(.*)$/s.exec(word) ?? []
    const name = flag.replace(/^no-/, '').replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    if (![...BOOLEAN_FLAGS, ...GLOBAL_FLAGS].includes(name) || ['true', 'false'].includes(value)) continue
    throw new Quit('usage', `${dashes}${flag} takes no '${value}'`, `${dashes}${flag} alone says yes`)
  }
}

function findUnknownFlagError(argv: readonly string[], command: NamedCommand | undefined): Quit | undefined {
  const own: readonly FlagName[] = command?.entry.flags ?? []
  const known = [...own, ...GLOBAL_FLAGS]
  const typed = argv.flatMap(word => /^--(?:no-)?([^=]+)/.exec(word)?.[1] ?? [])
  const unknown = typed.find(name => !known.includes(name))
  if (unknown === undefined) return undefined
  const near = findClosestMatch(unknown, known)
  const elsewhere = allCommands.filter(({ entry }) => entry.flags.some(flag => flag === unknown))
  if (elsewhere.length > 0)
    return new Quit(
      'usage',
      `${command?.name ?? 'runbook'} has no flag --${unknown}`,
      `it belongs to ${elsewhere.map(({ name }) => name).join(', ')}`,
    )
  const help =
    near === undefined ? `flags: ${known.map(flag => `--${flag}`).join(' ')}` : `did you mean --${near}?`
  return new Quit('usage', `unknown flag --${unknown}`, help)
}
