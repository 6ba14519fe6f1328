import yargs, { type Argv } from 'yargs'
import { exits } from '../adapters/terminal/exit.ts'
import { flags } from './flags.ts'
import { createProcessIo } from './processIo.ts'
import { rememberSetOptions } from './setOptions.ts'
import { toUsageError, rejectAmbiguousFlags } from './usageErrors.ts'
import type { VerbEntry } from './verbEntry.ts'
import { getCommandName, verbTable } from './verbTable.ts'

const examples = `Examples:
  runbook validate dtr-ha.yml    what is wrong, with line, reason and fix
  runbook plan dtr-ha.yml        what would happen, exactly; touches nothing
  runbook apply dtr-ha.yml       do it: shows the plan and asks first
  runbook resume                 go on with the run that was stopped
  runbook demo                   all of it on a pretend cluster, needs nothing`

/**
 * Thrown to stop yargs as soon as a command matches. This saves startup time, because yargs would go on to format a
 * help text that is never shown.
 */
const COMMAND_MATCHED = new Error('a verb was found')

export async function runCommand(
  argv: readonly string[],
  version: string,
  set: readonly string[] = [],
): Promise<number> {
  rejectAmbiguousFlags(argv)
  let runMatchedCommand: (() => Promise<number>) | undefined
  const addCommand = (parent: Argv, entry: VerbEntry, typed = entry.usage): Argv =>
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
        return builder
          .options(
            Object.fromEntries(
              entry.flags.map(name => [name, { ...flags[name], ...entry.flagOverrides?.[name] }]),
            ),
          )
          .group([...entry.flags], 'Options:')
      },
      parsed => {
        runMatchedCommand = async () => {
          const verb = await entry.load()
          const io = createProcessIo(parsed['color'] as boolean | undefined, parsed['input'] === false)
          rememberSetOptions(parsed, set)
          return verb(parsed as never, { ...io, set })
        }
        throw COMMAND_MATCHED
      },
    )
  const root = yargs([...argv])
    .scriptName('runbook')
    .usage(`Usage: runbook <command> [flags]\n\n${examples}`)
  for (const entry of verbTable) {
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
    .options({
      color: { describe: 'Coloured output; --no-color or NO_COLOR turns it off', type: 'boolean' },
      input: { describe: 'Ask questions; --no-input fails instead (exit 19, 64)', type: 'boolean' },
      debug: { describe: 'Print a stack trace when runbook itself fails', type: 'boolean' },
    })
    .group(['color', 'input', 'debug', 'version', 'help'], 'Options of every command:')
    .demandCommand(1, 'which command?')
    .strict()
    .parserConfiguration({
      'duplicate-arguments-array': false,
      'populate--': true,
      // Keep arguments after `--` as strings, so that 1.10 does not become 1.1.
      'parse-positional-numbers': false,
    })
    .version(version)
    .help()
    .alias('h', 'help')
    .wrap(80)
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
  return runMatchedCommand === undefined ? exits.ok : runMatchedCommand()
}
