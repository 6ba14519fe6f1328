import { parseCommandLine } from '../../../src/cli/parser.ts'
import { parseSimpleArgs } from '../../../src/cli/plainArgs.ts'
import type { CommandEntry } from '../../../src/cli/commandEntry.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'

export type Args = { readonly [name: string]: unknown }

/** What yargs makes of a line: the command that it calls and with what. @throws CommandError when it refuses the line */
export async function readLine(argv: readonly string[]): Promise<{ entry: CommandEntry; args: Args }> {
  const called = await parseCommandLine(argv, '1')
  if (called === undefined) throw new Error(`no verb was called: ${argv.join(' ')}`)
  return called
}

/** Runs a command as it is typed, in this process and with this `Io`. @returns its exit code */
export async function typed(argv: readonly string[], io: Io): Promise<number> {
  const { entry, args } = parseSimpleArgs(argv) ?? (await readLine(argv))
  return (await entry.load())(args as never, io)
}
