import type { Command, Value } from '../../plan/step.ts'
import { runAsUser } from '../../plan/wrapped.ts'
import type { CommandLine } from '../../playbook/steps.ts'
import { invalidKeys, type KeyPath } from '../errors.ts'
import type { ValueReader } from './reader.ts'

export function buildCommand(
  line: CommandLine,
  env: { readonly [name: string]: Value },
  { read }: { readonly read: ValueReader },
  keyPath: KeyPath,
  user?: string,
): Command {
  if ((line.argv === undefined) === (line.shell === undefined))
    throw invalidKeys(
      keyPath,
      "a command is either 'argv' or 'shell'",
      'argv: one word an item, nothing is interpreted; shell: a text for sh',
    )
  const argv =
    line.argv === undefined
      ? ['sh', '-c', read.text(line.shell ?? '', [...keyPath, 'shell'])]
      : read.values(line.argv, [...keyPath, 'argv'])
  if (argv.length === 0 || argv[0] === '')
    throw invalidKeys([...keyPath, 'argv'], "'argv' needs at least the name of a program")
  return {
    argv: user === undefined ? argv : runAsUser(argv, user),
    ...(Object.keys(env).length > 0 && { env }),
  }
}
