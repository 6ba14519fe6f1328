import { forgetInventories, rememberInventoryFlag } from '../adapters/terminal/inventoryFlag.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { DEFAULT_PLAYBOOK } from '../adapters/terminal/options.ts'
import type { Flag, FlagName, flags } from './flags.ts'

/** A command handler. `defineCommand` checks that the parser gives it the arguments that it declares. */
type CommandHandler<Args = never> = (args: Args, io: Io) => Promise<number> | number

interface PositionalArgument {
  readonly describe: string
  readonly choices?: readonly string[]
}

export interface CommandEntry {
  /** Usage string such as 'plan <file>'. `<…>` is required and `[…]` is optional. */
  readonly usage: string
  /** Another name for the command. */
  readonly alias?: string
  readonly description: string
  /** The command's positional arguments, by the names that they have in its usage string. */
  readonly positionals?: { readonly [name: string]: PositionalArgument }
  readonly flags: readonly FlagName[]
  /** True if the command accepts an inventory file with `-i`. Implied for commands that accept `--set`. */
  readonly takesInventory?: true
  /** True if the command accepts a shell command after `--`, as `runbook exec` does. */
  readonly takesCommand?: true
  /** Command-specific overrides for the definition of a flag. */
  readonly flagOverrides?: { readonly [flag in FlagName]?: Partial<Flag> }
  /** Describes the required arguments, such as 'a playbook'. Used in the error message when the user omits them. */
  readonly requiredArguments?: string
  /** Constant arguments for the handler. They let a shared handler tell which subcommand the user typed. */
  readonly fixedArgs?: { readonly [name: string]: string | boolean }
  /** Imports the handler lazily, to keep startup fast. Absent if the command only groups subcommands. */
  readonly load?: () => Promise<CommandHandler>
  readonly subcommands?: readonly CommandEntry[]
}

type CamelCase<Name> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail> & string>}`
  : Name

type ValueOf<Definition> = Definition extends { choices: readonly (infer Choice)[] }
  ? Choice
  : Definition extends { type: 'boolean' }
    ? boolean
    : Definition extends { type: 'number' }
      ? number
      : Definition extends { repeats: 'list' }
        ? readonly string[]
        : string

type FlagOf<Entry, Name extends FlagName> = Entry extends { flagOverrides: Record<Name, infer Override> }
  ? Omit<(typeof flags)[Name], keyof Override> & Override
  : (typeof flags)[Name]

type PositionalOf<
  Entry extends CommandEntry,
  Name extends keyof Entry['positionals'] & string,
> = Entry['usage'] extends `${string}[${Name}..]` ? readonly string[] : ValueOf<Entry['positionals'][Name]>

/**
 * The type of the arguments object that the parser passes to a command's handler. Required positionals and flags with a default
 * value are never undefined. `--set` is left out, because the handler receives those values through `Io`.
 */
type ArgsOf<Entry extends CommandEntry> = {
  [Name in Exclude<Entry['flags'][number], 'set'> as CamelCase<Name>]?: ValueOf<FlagOf<Entry, Name>>
} & {
  [
    Name in Entry['flags'][number] as FlagOf<Entry, Name> extends { default: unknown }
      ? CamelCase<Name>
      : never
  ]: ValueOf<FlagOf<Entry, Name>>
} & {
  [Name in keyof Entry['positionals'] & string]?: PositionalOf<Entry, Name>
} & {
  [
    Name in keyof Entry['positionals'] &
      string as Entry['usage'] extends `${string}${`<${Name}>` | `[${Name}..]`}${string}` ? Name : never
  ]: PositionalOf<Entry, Name>
} & (Entry extends { fixedArgs: infer Fixed } ? Fixed : unknown)

/**
 * Defines a CLI command. It is a compile error if the handler expects an argument that the command's usage string and flags do
 * not provide, or provide with a different type.
 */
export function defineCommand<const Entry extends CommandEntry>(
  entry: Entry & { readonly load: () => Promise<CommandHandler<ArgsOf<NoInfer<Entry>>>> },
): CommandEntry {
  return entry.takesInventory || entry.flags.includes('set') ? withInventoryFlag(entry) : entry
}

/** The arguments that may name a playbook, a drill or a saved plan. */
const FILE_ARGUMENTS = ['file', 'more', 'playbook', 'scenario', 'run']

/** Adds the flag `-i` (an inventory file) to a command. The inventory applies to every file named on the command line. */
function withInventoryFlag(entry: CommandEntry & Pick<Required<CommandEntry>, 'load'>): CommandEntry {
  const load = async (): Promise<CommandHandler<{ readonly [name: string]: unknown }>> => {
    const handler = await entry.load()
    return (args, io) => {
      const named = FILE_ARGUMENTS.flatMap(name => args[name]).filter(file => typeof file === 'string')
      forgetInventories()
      for (const file of named.length > 0 ? named : [DEFAULT_PLAYBOOK])
        rememberInventoryFlag(file, args['inventory'] as string | undefined, io.cwd)
      return handler(args as never, io)
    }
  }
  return { ...entry, flags: [...entry.flags, 'inventory'], load }
}
