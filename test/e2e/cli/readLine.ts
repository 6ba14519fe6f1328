import { vi } from 'vitest'
import { runCommand } from '../../../src/cli/commands.ts'
import { parseSimpleArgs } from '../../../src/cli/plainArgs.ts'
import type { VerbEntry } from '../../../src/cli/verbEntry.ts'
import { verbTable } from '../../../src/cli/verbTable.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'

export type Args = { readonly [name: string]: unknown }

/** What yargs makes of a line: the verb that it calls and with what. One line at a time. @throws Quit when it refuses the line */
export async function readLine(argv: readonly string[]): Promise<{ entry: VerbEntry; args: Args }> {
  let called: { entry: VerbEntry; args: Args } | undefined
  const mocks = verbTable
    .flatMap(one => [one, ...(one.subcommands ?? [])])
    .map(entry =>
      vi.spyOn(entry as { load: VerbEntry['load'] }, 'load').mockResolvedValue((args: Args) => {
        called = { entry, args }
        return 0
      }),
    )
  try {
    await runCommand(argv, '1')
  } finally {
    for (const mock of mocks) mock.mockRestore()
  }
  if (called === undefined) throw new Error(`no verb was called: ${argv.join(' ')}`)
  return called
}

/** Runs a command as it is typed, in this process and with this `Io`. @returns its exit code */
export async function typed(argv: readonly string[], io: Io): Promise<number> {
  const { entry, args } = parseSimpleArgs(argv) ?? (await readLine(argv))
  return (await entry.load())(args as never, io)
}
