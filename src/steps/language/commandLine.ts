import type { Command, Value } from '../../plan/step.ts'
import { runAsUser } from '../../plan/wrapped.ts'
import type { CommandLine, CommandSpec } from '../../playbook/steps.ts'
import { invalidKeys, type KeyPath } from '../errors.ts'
import { readArguments, readScript } from './hostValuesInScripts.ts'
import type { ValueReader } from './reader.ts'
import { createUncheckedPipesError, stopAtFirstError } from './stopAtFirstError.ts'

interface Context {
  readonly read: ValueReader
}

/** Builds a command whose script stops at its first error. */
export function buildCommand(
  line: CommandLine & Pick<CommandSpec, 'exits' | 'register'>,
  env: { readonly [name: string]: Value },
  { read }: Context,
  keyPath: KeyPath,
  user?: string,
): Command {
  const reportUncheckedPipes = (problem: string): void =>
    read.report(createUncheckedPipesError(problem, [...keyPath, 'shell']))
  const argv = readArgv(line, read, keyPath, script => stopAtFirstError(script, line, reportUncheckedPipes))
  return { argv: asUser(argv, user), ...(Object.keys(env).length > 0 && { env }) }
}

/**
 * Builds the argv of a command that only checks or queries something. Unlike scripts that make changes, its script does not stop
 * at the first error, because a failing command is a legitimate result here.
 */
export function buildReadOnlyArgv(
  line: CommandLine,
  { read }: Context,
  keyPath: KeyPath,
  user?: string,
): readonly Value[] {
  const argv = readArgv(line, read, keyPath, script => ['sh', '-c', script])
  return asUser(argv, user)
}

const asUser = (argv: readonly Value[], user: string | undefined): readonly Value[] =>
  user === undefined ? argv : runAsUser(argv, user)

function readArgv(
  line: CommandLine,
  read: ValueReader,
  keyPath: KeyPath,
  runScript: (script: string) => readonly string[],
): readonly Value[] {
  if ((line.argv === undefined) === (line.shell === undefined))
    throw invalidKeys(
      keyPath,
      "a command needs exactly one of 'argv' and 'shell'",
      "'argv' is a list of arguments, run without a shell; 'shell' is a script for sh",
    )
  const argv =
    line.argv === undefined
      ? runScript(readScript(line.shell ?? '', read, [...keyPath, 'shell']))
      : readArguments(line.argv, read, [...keyPath, 'argv'])
  if (argv.length === 0 || argv[0] === '')
    throw invalidKeys([...keyPath, 'argv'], "'argv' needs at least the name of a program")
  return argv
}
