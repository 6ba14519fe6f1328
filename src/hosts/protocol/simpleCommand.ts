import type { CommandLine } from '../commandLine.ts'

/** Shell builtins and keywords. Omits echo, test, true and false, which cannot change the shell's state. */
const SHELL_BUILTINS = new Set(
  (
    '! . : [ [[ ]] alias bg bind break builtin caller case cd chdir command compgen complete compopt continue coproc declare dirs disown do done ' +
    'elif else enable esac eval exec exit export fc fg fi for function getopts hash help history if in integer jobs kill let local ' +
    'login logout mapfile nameref newgrp popd print printf pushd pwd read readarray readonly return select set shift shopt source suspend ' +
    'then time times trap type typeset ulimit umask unalias unset until wait whence while { }'
  ).split(' '),
)

/** Matches one program with literal arguments and an optional output redirection. */
const SIMPLE_COMMAND = /^([\w./-]+)( [\w./:=,@%+-]+)*( ?>>? ?[\w./:=,@%+-]+)?$/

/** True if the command runs one external program. Such a command needs no subshell, which halves its overhead. */
export function isSingleExternalProgramCall({ argv, env, stdin }: CommandLine): boolean {
  if (stdin !== undefined || Object.keys(env).length > 0) return false
  const [program = '', flag, script = '', ...extraArgs] = argv
  if (program !== 'sh' || flag !== '-c') return !SHELL_BUILTINS.has(program)
  if (extraArgs.length > 0) return false
  const scriptProgram = SIMPLE_COMMAND.exec(script)?.[1]
  return scriptProgram !== undefined && !SHELL_BUILTINS.has(scriptProgram)
}
