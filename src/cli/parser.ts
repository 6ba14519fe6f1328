import yargs, { type Argv } from 'yargs'
import { exits } from '../adapters/terminal/exit.ts'
import { createProcessIo } from './processIo.ts'
import { rememberSetOptions } from './setOptions.ts'
import { normalizeSpellings } from './spellings.ts'
import { listFlags } from './typedCommand.ts'
import { toUsageError, rejectAmbiguousFlags } from './usageErrors.ts'
import type { CommandEntry } from './commandEntry.ts'
import { getCommandName, commandTable } from './commandTable.ts'

/**
 * Thrown to stop yargs as soon as a command matches. This saves startup time, because yargs would go on to format a
 * help text that is never shown.
 */
const COMMAND_MATCHED = new Error('a verb was found')

export async function runCommand(
  typedWords: readonly string[],
  version: string,
  set: readonly string[] = [],
): Promise<number> {
  const matched = await parseCommandLine(typedWords, version)
  if (matched === undefined) return exits.ok
  const { entry, args } = matched
  const handler = await entry.load()
  const io = createProcessIo(args['color'] as boolean | undefined, args['input'] === false)
  rememberSetOptions(args, set)
  return handler(args as never, { ...io, set })
}

interface MatchedCommand {
  readonly entry: CommandEntry
  readonly args: { readonly [name: string]: unknown }
}

/** Returns undefined if yargs has answered by itself, as for --version. @throws CommandError if the line is wrong */
export async function parseCommandLine(
  typedWords: readonly string[],
  version: string,
): Promise<MatchedCommand | undefined> {
  const argv = normalizeSpellings(typedWords)
  rejectAmbiguousFlags(argv)
  let matched: MatchedCommand | undefined
  const addCommand = (parent: Argv, entry: CommandEntry, typed = entry.usage): Argv =>
    parent.command(
      typed,
      entry.description,
      builder => {
        for (const [name, positional] of Object.entries(entry.positionals ?? {}))
          builder.positional(name, {
            type: 'string',
            ...positional,
            demandOption: entry.usage.includes(`<${name}>`),
          })
        // For a command that takes a list of arguments, make yargs keep all values instead of only the last.
        if (entry.usage.endsWith('..]')) builder.parserConfiguration({ 'duplicate-arguments-array': true })
        return builder.options(Object.fromEntries(listFlags({ entry })))
      },
      args => {
        matched = { entry, args }
        throw COMMAND_MATCHED
      },
    )
  const root = yargs([...argv])
  for (const entry of commandTable) {
    const { subcommands } = entry
    if (subcommands === undefined) addCommand(root, entry)
    else
      root.command(getCommandName(entry), entry.description, group => {
        addCommand(group, entry, entry.usage.replace(getCommandName(entry), '$0'))
        for (const subcommand of subcommands) addCommand(group, subcommand)
        return group
      })
  }
  const parser = root
    .options({ color: { type: 'boolean' }, input: { type: 'boolean' }, debug: { type: 'boolean' } })
    .demandCommand(1, 'which command?')
    .strict()
    .parserConfiguration({
      'duplicate-arguments-array': false,
      'populate--': true,
      // Keep arguments after `--` as strings, so that 1.10 does not become 1.1.
      'parse-positional-numbers': false,
    })
    .version(version)
    .help(false)
    .exitProcess(false)
    .fail((message: string | null, error: Error | undefined) => {
      if (error !== undefined && error.name !== 'YError') throw error
      throw toUsageError(message ?? 'the command line makes no sense', argv)
    })
  try {
    await parser.parseAsync()
  } catch (error) {
    if (error !== COMMAND_MATCHED) throw error
  }
  return matched
}
