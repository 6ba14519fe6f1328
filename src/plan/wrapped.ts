import type { Value } from './step.ts'

/** Runs a command and treats the exit codes listed in $1 as success. */
const EXITS = 'codes=$1; shift; "$@"; code=$?; case " $codes " in *" $code "*) exit 0 ;; esac; exit "$code"'
const EXITS_NAME = 'runbook-step-exits'

/** Wraps a command to run as another user. Requires root. */
export function asUser(argv: readonly Value[], user: string): readonly Value[] {
  return ['runuser', '-u', user, '--', ...argv]
}

export function withExits(argv: readonly Value[], codes: readonly number[]): readonly Value[] {
  return ['sh', '-c', EXITS, EXITS_NAME, codes.join(' '), ...argv]
}

/** Removes the wrappers that `runAsUser` and `acceptExitCodes` add. */
export function unwrapped<Word extends Value>(argv: readonly Word[]): readonly Word[] {
  if (argv[0] === 'runuser' && argv[1] === '-u' && argv[3] === '--') return unwrapped(argv.slice(4))
  return argv[3] === EXITS_NAME ? unwrapped(argv.slice(5)) : argv
}

export function exitsOf(argv: readonly string[]): readonly number[] {
  return argv[3] === EXITS_NAME ? (argv[4] ?? '').split(' ').map(Number) : [0]
}
