import type { Value } from './step.ts'

/** Runs a command and treats the exit codes listed in $1 as success. */
const ACCEPT_EXITS_SCRIPT =
  'codes=$1; shift; "$@"; code=$?; case " $codes " in *" $code "*) exit 0 ;; esac; exit "$code"'
const ACCEPT_EXITS_SCRIPT_NAME = 'runbook-step-exits'

/** Wraps a command to run as another user. Requires root. */
export function runAsUser(argv: readonly Value[], user: string): readonly Value[] {
  return ['runuser', '-u', user, '--', ...argv]
}

export function acceptExitCodes(argv: readonly Value[], codes: readonly number[]): readonly Value[] {
  return ['sh', '-c', ACCEPT_EXITS_SCRIPT, ACCEPT_EXITS_SCRIPT_NAME, codes.join(' '), ...argv]
}

export function unwrapCommand<Word extends Value>(argv: readonly Word[]): readonly Word[] {
  if (argv[0] === 'runuser' && argv[1] === '-u' && argv[3] === '--') return unwrapCommand(argv.slice(4))
  return argv[3] === ACCEPT_EXITS_SCRIPT_NAME ? unwrapCommand(argv.slice(5)) : argv
}

export function listAcceptedExitCodes(argv: readonly string[]): readonly number[] {
  return argv[3] === ACCEPT_EXITS_SCRIPT_NAME ? (argv[4] ?? '').split(' ').map(Number) : [0]
}
