import type { CommandLine } from '../commandLine.ts'

/** Programs that never start a child process, and that no shell replaces with a built-in command. */
const CHILDLESS_PROGRAMS = new Set(
  'cat chgrp chmod chown cp hostname ln mkdir mv rm rmdir sha256sum touch'.split(' '),
)

/** Matches one program with literal arguments and an optional output redirection. */
const SIMPLE_COMMAND = /^(\w+)( [\w./:=,@%+-]+)*( ?>>? ?[\w./:=,@%+-]+)?$/

/**
 * True if the command runs as a single process. The host then skips `setsid` and `sh -c`, which together would cost twice as much
 * as the command itself.
 */
export function isChildlessProgram({ argv }: CommandLine): boolean {
  const [program = '', flag, script = ''] = argv
  if (program === 'install') return flag === '-d'
  const isScript = program === 'sh' && flag === '-c'
  return CHILDLESS_PROGRAMS.has(isScript ? (SIMPLE_COMMAND.exec(script)?.[1] ?? '') : program)
}
