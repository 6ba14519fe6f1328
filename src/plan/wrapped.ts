import type { Value } from './step.ts'

/** Runs a command and treats the exit codes listed in $1 as success. */
const ACCEPT_EXITS_SCRIPT =
  'codes=$1; shift; "$@"; code=$?; case " $codes " in *" $code "*) exit 0 ;; esac; exit "$code"'
const ACCEPT_EXITS_SCRIPT_NAME = 'runbook-step-exits'

/** Runs a command, and keeps its output and exit code in the folder $1. */
const SAVE_RESULT_SCRIPT =
  'in=$1; shift; mkdir -p -m 700 "$in" || exit; "$@" >"$in/stdout" 2>"$in/stderr"; code=$?; echo $code >"$in/rc"; cat "$in/stdout"; cat "$in/stderr" >&2; exit $code'
const SAVE_RESULT_SCRIPT_NAME = 'runbook-keep-result'

/** Wraps a command to run as another user. Requires root. */
export function runAsUser(argv: readonly Value[], user: string): readonly Value[] {
  return ['runuser', '-u', user, '--', ...argv]
}

export function acceptExitCodes(argv: readonly Value[], codes: readonly number[]): readonly Value[] {
  return ['sh', '-c', ACCEPT_EXITS_SCRIPT, ACCEPT_EXITS_SCRIPT_NAME, codes.join(' '), ...argv]
}

/** Wraps a command so that it leaves the files `stdout`, `stderr` and `rc` in a folder, for facts to read. */
export function saveResult(argv: readonly string[], folder: string): string[] {
  return ['sh', '-c', SAVE_RESULT_SCRIPT, SAVE_RESULT_SCRIPT_NAME, folder, ...argv]
}

export function unwrapCommand<Word extends Value>(argv: readonly Word[]): readonly Word[] {
  if (argv[0] === 'runuser' && argv[1] === '-u' && argv[3] === '--') return unwrapCommand(argv.slice(4))
  const [_sh, _flag, _script, scriptName, _scriptArgument, ...innerCommand] = argv
  const isWrapped = scriptName === ACCEPT_EXITS_SCRIPT_NAME || scriptName === SAVE_RESULT_SCRIPT_NAME
  return isWrapped ? unwrapCommand(innerCommand) : argv
}

export function listAcceptedExitCodes(argv: readonly string[]): readonly number[] {
  return argv[3] === ACCEPT_EXITS_SCRIPT_NAME ? (argv[4] ?? '').split(' ').map(Number) : [0]
}
