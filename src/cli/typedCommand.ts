import { type Flag, type FlagName, flags } from './flags.ts'
import type { CommandEntry } from './commandEntry.ts'
import { getCommandName, commandTable } from './commandTable.ts'

/** A command as users see it: an entry of the table, a subcommand, or one action of either. */
export interface Command {
  /** The words that select it, such as 'backup list'. */
  readonly name: string
  readonly entry: CommandEntry
  /** The value of the entry's first argument, if that chooses among its `actions`. */
  readonly action?: string
}

/** A flag with its value, or else one positional argument. */
export interface TypedArgument {
  /** The name under which the flag is defined. For an unknown flag, the word as it was typed. */
  readonly flag?: string
  readonly value?: string | undefined
  readonly words: readonly string[]
}

/** A command line, split without judging it. */
export interface TypedCommand extends Command {
  /** The words that select the entry, and the flags before them. */
  readonly head: readonly string[]
  readonly parts: readonly TypedArgument[]
  /** `--` and all words after it. */
  readonly tail: readonly string[]
}

/** Lists a command's subcommands and actions, or without one all commands. */
export function listCommandsBelow(parent?: Command): readonly Command[] {
  if (parent === undefined) return commandTable.map(entry => ({ name: getCommandName(entry), entry }))
  const { name, entry, action } = parent
  if (action !== undefined) return []
  const { subcommands = [], actions = {} } = entry
  return [
    ...subcommands.map(subcommand => ({ name: `${name} ${getCommandName(subcommand)}`, entry: subcommand })),
    ...Object.keys(actions).map(word => ({ name: `${name} ${word}`, entry, action: word })),
  ]
}

/** Returns the flags that have an effect on a command, with the command's own descriptions. */
export function listFlags({ entry, action }: Omit<Command, 'name'>): readonly (readonly [FlagName, Flag])[] {
  const ignored = action === undefined ? [] : (entry.actions?.[action]?.ignores ?? [])
  return entry.flags
    .filter(name => !ignored.includes(name))
    .map(name => [name, { ...flags[name], ...entry.flagOverrides?.[name] }])
}

export function describeCommand({ entry, action }: Command): string {
  return (action === undefined ? undefined : entry.actions?.[action]?.description) ?? entry.description
}

/** True if the command's file may also be given as `-f FILE`. The others have a flag `-f` of their own, or no file. */
export function takesFileFlag({ positionals, flags: names }: CommandEntry): boolean {
  return positionals?.['file'] !== undefined && !names.includes('playbook')
}

/** Returns the file that a command takes if its required file is not named. */
export function getDefaultFile({ name, entry }: Command): string | undefined {
  if (!takesFileFlag(entry) || !(entry.usage.includes('<file>') || name === 'recover')) return undefined
  return name.startsWith('drill ') ? 'drill.yml' : flags.playbook.default
}

/** The arguments after `--` are the command that `runbook exec` runs on the hosts. */
export const listArgsBeforeSeparator = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

const GLOBAL_FLAG = /^--(?:no-)?(?:color|input|debug)$/

/** Splits a command line. Returns undefined unless it begins with a command, apart from the flags of every command. */
export function splitCommandLine(argv: readonly string[]): TypedCommand | undefined {
  const tail = argv.includes('--') ? argv.slice(argv.indexOf('--')) : []
  const commandIndex = argv.findIndex(word => !GLOBAL_FLAG.test(word))
  const globalFlags = argv.slice(0, Math.max(0, commandIndex))
  const words = argv.slice(globalFlags.length, argv.length - tail.length)
  const isTyped = (name: string): boolean => name.split(' ').every((word, i) => word === words[i])
  const top = listCommandsBelow().find(({ name, entry }) => isTyped(name) || isTyped(entry.alias ?? name))
  if (top === undefined) return undefined
  const command =
    listCommandsBelow(top).find(({ name, action }) => action === undefined && isTyped(name)) ?? top
  const typedName = isTyped(command.name) ? command.name : (top.entry.alias ?? '')
  const parts = splitParts(words.slice(typedName.split(' ').length), command.entry)
  const first = parts.find(({ flag }) => flag === undefined)?.value
  const chosen = listCommandsBelow(command).find(({ action }) => action !== undefined && action === first)
  return { ...(chosen ?? command), head: [...globalFlags, ...command.name.split(' ')], parts, tail }
}

/** Splits words into flags and positional arguments. A command's `entry` adds its own spellings. */
export function splitParts(words: readonly string[], entry?: CommandEntry): readonly TypedArgument[] {
  const definitions = [
    ...(entry && takesFileFlag(entry) ? ([['file', flags.file]] as const) : []),
    ...(entry ? listFlags({ entry }) : []),
    ...(Object.entries(flags) as [string, Flag][]),
  ]
  const parts: TypedArgument[] = []
  for (let i = 0; i < words.length; i++) {
    const word = words[i] ?? ''
    const [, typed, joined] = /^(-[^=]+)(?:=(.*))?$/s.exec(word) ?? []
    const [flag = typed, definition] =
      definitions.find(([name, own]) => listSpellings(name, own).includes(typed ?? '')) ?? []
    const next = words[i + 1]
    const awaitsValue = joined === undefined && definition !== undefined && definition.type !== 'boolean'
    if (flag === undefined) parts.push({ value: word, words: [word] })
    else if (!awaitsValue || next === undefined || /^-\D/.test(next))
      parts.push({ flag, value: joined, words: [word] })
    else parts.push({ flag, value: words[++i], words: [word, next] })
  }
  return parts
}

/** Lists the ways to type a flag, the preferred one first. */
export function listSpellings(name: string, { preferred, alias }: Flag): readonly string[] {
  const spellings = [`--${name}`]
  if (preferred !== undefined) spellings.unshift(`--${preferred}`)
  if (alias !== undefined) spellings.push(`-${alias}`)
  return spellings
}
