import { Parser } from 'yargs/helpers'
import type { CommandEntry } from './commandEntry.ts'
import { commandTable, getCommandName } from './commandTable.ts'
import { type Flag, type FlagName, flags, globalFlags } from './flags.ts'

/** A CLI command or subcommand, with its full name. */
export interface Command {
  /** The command's full name as the user types it, such as 'backup list'. */
  readonly name: string
  readonly entry: CommandEntry
}

/** Lists the subcommands of `parent`. If `parent` is omitted, lists the top-level commands. */
export function listCommandsBelow(parent?: Command): readonly Command[] {
  const entries = parent === undefined ? commandTable : (parent.entry.subcommands ?? [])
  const prefix = parent === undefined ? '' : `${parent.name} `
  return entries.map(entry => ({ name: `${prefix}${getCommandName(entry)}`, entry }))
}

export function listAllCommands(parent?: Command): readonly Command[] {
  return listCommandsBelow(parent).flatMap(command => [command, ...listAllCommands(command)])
}

/** Finds the command that the first words select. */
export function findCommand([word, ...rest]: readonly string[], parent?: Command): Command | undefined {
  const command = listCommandsBelow(parent).find(({ entry }) =>
    [getCommandName(entry), entry.alias ?? []].flat().includes(word ?? ''),
  )
  return command === undefined ? parent : findCommand(rest, command)
}

export type Flags = { readonly [name: string]: Flag }

/** Returns the definitions of the flags that a command declares, with the command's `flagOverrides` applied. */
export function getOwnFlags(entry: CommandEntry): Flags {
  return Object.fromEntries(
    entry.flags.map(name => [name, { ...flags[name], ...entry.flagOverrides?.[name] }]),
  )
}

/**
 * Returns the flags that a command declares, plus the implied flags: `-f` if the command takes a file, and both `--json` and
 * `--format` if it can print JSON.
 */
export function getAcceptedFlags(entry: CommandEntry): Flags {
  const own = getOwnFlags(entry)
  const format = { describe: 'The output format', choices: ['text', 'json'] }
  return {
    ...own,
    ...(findJsonFlag(entry) && { json: own['json'] ?? flags.json, format: own['format'] ?? format }),
    ...(takesFileFlag(entry) && { file: flags.file }),
  }
}

/**
 * Returns the flag by which a command selects JSON output (`json`, `format` or `output`), or undefined if the command cannot
 * print JSON.
 */
export function findJsonFlag(entry: CommandEntry): FlagName | undefined {
  if (entry.flags.includes('json')) return 'json'
  const own = getOwnFlags(entry)
  return (['format', 'output'] as const).find(name => own[name]?.choices?.includes('json'))
}

export const listNames = (name: string, { alias = [] }: Flag): readonly string[] => [name, alias].flat()

/** Lists the ways to type a flag, with their dashes. */
export function listSpellings(name: string, flag: Flag): readonly string[] {
  return listNames(name, flag).map(word => (word.length === 1 ? `-${word}` : `--${word}`))
}

/** Lists a command's positional arguments as its usage has them, such as '<file>' and '[more..]'. */
export const listOperands = ({ usage }: CommandEntry): readonly string[] => usage.split(' ').slice(1)

export const countRequiredOperands = (entry: CommandEntry): number =>
  listOperands(entry).filter(operand => operand.startsWith('<')).length

/** True if the command's file can also be passed as `-f FILE`. In commands with a `--playbook` flag, `-f` means that flag. */
export function takesFileFlag({ positionals, flags: names }: CommandEntry): boolean {
  return positionals?.['file'] !== undefined && !names.includes('playbook')
}

/** Returns the file to use when the user omits a command's file argument. */
export function getDefaultFile({ name, entry }: Command): string | undefined {
  if (!takesFileFlag(entry) || !(entry.usage.includes('<file>') || name === 'recover')) return undefined
  return name.startsWith('drill ') ? 'drill.yml' : flags.playbook.default
}

/** Returns runbook's own arguments. Anything after `--` is the shell command for `runbook exec`. */
export const listArgsBeforeSeparator = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

/** Options for yargs. They turn off automatic flag aliases, and number parsing, which would turn version 1.10 into 1.1. */
export const PARSER_CONFIGURATION = {
  'camel-case-expansion': false,
  'dot-notation': false,
  'parse-numbers': false,
  'parse-positional-numbers': false,
  'populate--': true,
}

/** The names of the boolean flags. One list is enough, because a flag's name means the same in every command. */
export const SWITCHES = Object.entries<Flag>({ ...flags, ...globalFlags })
  .filter(([, { type }]) => type === 'boolean')
  .flatMap(([name, flag]) => listNames(name, flag))

/** A command line that has been split into command, positional arguments and flags, but not validated yet. */
export interface TypedLine {
  readonly command: Command | undefined
  /** The positional arguments that follow the command's name. */
  readonly operands: readonly string[]
  /** The values of the flags, keyed by the spelling that the user typed, such as `f` or `file`. */
  readonly given: { readonly [name: string]: unknown }
}

/**
 * Splits a command line just enough to identify the command, so that we need to register only that command's flags with yargs.
 * `runbook help plan` is treated like `runbook plan --help`.
 */
export function splitCommandLine(argv: readonly string[]): TypedLine {
  const options = { boolean: SWITCHES, configuration: PARSER_CONFIGURATION }
  const { _: typed, ...given } = Parser([...listArgsBeforeSeparator(argv)], options)
  const isHelp = typed[0] === 'help'
  const words = typed.slice(isHelp ? 1 : 0).map(String)
  const command = findCommand(words)
  const operands = words.slice(command?.name.split(' ').length ?? 0)
  return { command, operands, given: isHelp ? { ...given, help: true } : given }
}

/** The read-only commands that need a playbook. */
const READING_COMMANDS = [
  ...['validate', 'plan', 'rehearse', 'status', 'config', 'graph', 'inventory', 'inspect', 'logs'],
  ...['backup list', 'backup verify', 'lock status'],
]

/** True if the user ran a read-only command without naming a playbook. If the folder has just one playbook, we can use it. */
export function isReadingWithoutFile({ command, operands, given }: TypedLine): boolean {
  if (!command || ['f', 'file', 'playbook'].some(flag => flag in given)) return false
  if (command.name === 'new') return operands.join(' ') === 'drill'
  const isFileMissing = operands.length === countRequiredOperands(command.entry) - 1
  return isFileMissing && READING_COMMANDS.includes(command.name)
}
