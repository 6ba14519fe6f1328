import type { Io } from '../adapters/terminal/io.ts'
import type { Flag, FlagName } from './flags.ts'

/** A command handler. Each handler declares its own argument type and receives the parsed arguments. */
type Verb = (args: never, io: Io) => Promise<number> | number

interface PositionalArgument {
  readonly describe: string
  readonly choices?: readonly string[]
}

export interface VerbEntry {
  /** Usage string such as 'plan <file>'. `<…>` is required and `[…]` is optional. */
  readonly usage: string
  /** Other words for the command, which say better what it does. */
  readonly alias?: string
  readonly description: string
  /** The command's positional arguments, by the names that they have in its usage string. */
  readonly positionals?: { readonly [name: string]: PositionalArgument }
  readonly flags: readonly FlagName[]
  /** Command-specific overrides for the definition of a flag. */
  readonly flagOverrides?: { readonly [flag in FlagName]?: Partial<Flag> }
  /** Description of the required arguments, for the error message when they are missing. */
  readonly requiredArguments?: string
  /** Imports the handler lazily, to keep startup fast. */
  readonly load: () => Promise<Verb>
  readonly subcommands?: readonly VerbEntry[]
  /** The choices of the first argument, if the help shows each as a subcommand. A flag that one `ignores` gives a warning. */
  readonly actions?: {
    readonly [word: string]: { readonly description: string; readonly ignores: readonly FlagName[] }
  }
  /** True if the help shows only the subcommands, whose flags are the command's own in smaller groups. */
  readonly hidesFlags?: true
}
