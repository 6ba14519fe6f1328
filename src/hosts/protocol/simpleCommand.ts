import type { CommandLine } from '../commandLine.ts'

/** Programs that start no other, and that no shell has a variant of. */
const CHILDLESS_PROGRAMS = new Set(
  'cat chgrp chmod chown cp hostname ln mkdir mv rm rmdir sha256sum touch'.split(' '),
)

/** Matches one program with literal arguments and an optional output redirection. */
const SIMPLE_COMMAND = /^(\w+)( [\w./:=,@%+-]+)*( ?>>? ?[\w./:=,@%+-]+)?$/

/** True if the command is a single process. It then needs neither a session nor a shell, which cost twice as much as it does. */
export function isChildlessProgram({ argv }: CommandLine): boolean {
  const [program = '', flag, script = ''] = argv
  if (program === 'install') return flag === '-d'
  const isScript = program === 'sh' && flag === '-c'
  return CHILDLESS_PROGRAMS.has(isScript ? (SIMPLE_COMMAND.exec(script)?.[1] ?? '') : program)
}
