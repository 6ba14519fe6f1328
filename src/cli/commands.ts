import yargs, { type Argv } from 'yargs'
import { exits } from '../workflow/terminal/exit.ts'
import { flags } from './flags.ts'
import { toUsageError, rejectAmbiguousFlags } from './usageErrors.ts'
import { createProcessIo } from './processIo.ts'
import type { VerbEntry } from './verbEntry.ts'
import { getCommandName, verbTable } from './verbTable.ts'

const examples = `Examples:
  runbook validate dtr-ha.yml    what is wrong, with line, reason and fix
  runbook plan dtr-ha.yml        what would happen, exactly; touches nothing
  runbook apply dtr-ha.yml       do it: shows the plan and asks first
  runbook resume                 go on with the run that was stopped
  runbook demo                   all of it on a pretend cluster, needs nothing`

/**
 * Thrown to stop yargs as soon as a command matches. Otherwise yargs formats the command's help text, which takes as
 * long as starting Node.
 */
const COMMAND_MATCHED = new Error('a verb was found')

/** Parses the command line, runs the command and returns the exit code. Throws `Quit` for invalid arguments. */
export async function runCommand(
  argv: readonly string[],
  version: string,
  set: readonly string[] = [],
): Promise<number> {
  rejectAmbiguousFlags(argv)
  let chosen: (() => Promise<number>) | undefined
  const add = (to: Argv, entry: VerbEntry, typed = entry.typed): Argv =>
    to.command(
      typed,
      entry.does,
      y => {
        for (const [name, word] of Object.entries(entry.words ?? {}))
          y.positional(name, { type: 'string', ...word, demandOption: entry.typed.includes(`<${name}>`) })
        // yargs treats a variadic argument as a repeated flag, and would otherwise keep only the last value.
        if (entry.typed.endsWith('..]')) y.parserConfiguration({ 'duplicate-arguments-array': true })
        return y
          .options(
            Object.fromEntries(entry.flags.map(name => [name, { ...flags[name], ...entry.instead?.[name] }])),
          )
          .group([...entry.flags], 'Options:')
      },
      parsed => {
        chosen = async () => {
          const verb = await entry.load()
          const io = createProcessIo(parsed['color'] as boolean | undefined, parsed['input'] === false)
          return verb(parsed as never, { ...io, set })
        }
        throw COMMAND_MATCHED
      },
    )
  const parser = verbTable
    .reduce(
      (to, entry) =>
        entry.more === undefined
          ? add(to, entry)
          : to.command(getCommandName(entry), entry.does, y =>
              [...(entry.more ?? [])].reduce(
                (inner, subcommand) => add(inner, subcommand),
                add(y, entry, entry.typed.replace(getCommandName(entry), '$0')),
              ),
            ),
      yargs([...argv])
        .scriptName('runbook')
        .usage(`Usage: runbook <command> [flags]\n\n${examples}`),
    )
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
  return chosen === undefined ? exits.ok : chosen()
}
