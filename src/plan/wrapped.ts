import type { Command, Value } from './step.ts'
import { STRICT_FLAG, withScriptAsWritten } from './strictScript.ts'

/** Runs a command and treats the exit codes listed in $1 as success. */
const ACCEPT_EXITS_SCRIPT =
  'codes=$1; shift; "$@"; code=$?; case " $codes " in *" $code "*) exit 0 ;; esac; exit "$code"'
const ACCEPT_EXITS_SCRIPT_NAME = 'runbook-step-exits'

/** Runs a command, and keeps its output and exit code in the folder $1. */
const SAVE_RESULT_SCRIPT =
  'in=$1; shift; mkdir -p -m 700 "$in" || exit; "$@" >"$in/stdout" 2>"$in/stderr"; code=$?; echo $code >"$in/rc"; cat "$in/stdout"; cat "$in/stderr" >&2; exit $code'
const SAVE_RESULT_SCRIPT_NAME = 'runbook-keep-result'

/**
 * Shell code that locates the file in which a host saves a command's output for `register`. Only the latest output is kept. The
 * file name contains the run's id, so that a run never reads another run's output.
 */
const FIND_OUTPUT =
  'in=~/.runbook; [ "$(id -u)" != 0 ] || in=/var/lib/runbook; in=$in/outputs/$1; file=$in/run-$runbook_run'
const REGISTER_SCRIPT = `${FIND_OUTPUT}; shift; mkdir -p -m 700 "$in" && rm -f "$in"/run-* || exit; "$@" >"$file.part"; code=$?`
/** Renames the temporary output file only if the command succeeded, so a failed or killed command saves no output. */
const KEEP_OUTPUT_OF_SUCCESS = '[ $code = 0 ] || { rm -f "$file.part"; exit $code; }; mv "$file.part" "$file"'
export const NOT_REGISTERED = 'no step of this run has registered'
const READ_OUTPUT_SCRIPT = `${FIND_OUTPUT}; [ -e "$file" ] || { echo "${NOT_REGISTERED} $1 here" >&2; exit 1; }; cat "$file"`
export const REGISTER_SCRIPT_NAME = 'runbook-step-register'
export const READ_OUTPUT_SCRIPT_NAME = 'runbook-step-registered'
/** Passes the run's id to the scripts that save and read the output of a `register` step. */
export const RUN_ENV = { runbook_run: { run: 'first' } } as const

/** The output of a command under `facts:` is limited, because it is stored in the plan and read by reviewers. */
export const MAX_FACT_CHARS = 100_000
const PRINT_OUTPUT = 'cat "$file.part"; '
/** Fails if the output is too long. It counts characters rather than bytes, by deleting the UTF-8 continuation bytes first. */
const CHECK_OUTPUT_SIZE = String.raw`size=$(($(LC_ALL=C tr -d '\200-\277' <"$file.part" | wc -c))); [ $size -le ${MAX_FACT_CHARS} ] || { echo "the command printed $size characters, but a later step can read at most ${MAX_FACT_CHARS} from 'register'; write them to a file instead" >&2; exit 125; }; `

/** Makes a command with `register` fail if its output is too long for a later step to read. Secret output has no limit. */
export function withOutputLimit(command: Command): Command {
  const argv = command.argv.map(word =>
    typeof word === 'string' && word.startsWith(REGISTER_SCRIPT)
      ? word.replace(PRINT_OUTPUT, () => CHECK_OUTPUT_SIZE + PRINT_OUTPUT)
      : word,
  )
  return { ...command, argv }
}

export function registerOutput(argv: readonly Value[], key: string, isSecret = false): readonly Value[] {
  const script = `${REGISTER_SCRIPT}; ${isSecret ? '' : PRINT_OUTPUT}${KEEP_OUTPUT_OF_SUCCESS}`
  return ['sh', '-c', script, REGISTER_SCRIPT_NAME, key, ...argv]
}

export function readRegisteredOutput(key: string): string[] {
  return ['sh', '-c', READ_OUTPUT_SCRIPT, READ_OUTPUT_SCRIPT_NAME, key]
}

/** Wraps a command to run as another user. Requires root. */
export function runAsUser(argv: readonly Value[], user: string): readonly Value[] {
  return ['runuser', '-u', user, '--', ...argv]
}

export function acceptExitCodes(argv: readonly Value[], codes: readonly number[]): readonly Value[] {
  return ['sh', '-c', ACCEPT_EXITS_SCRIPT, ACCEPT_EXITS_SCRIPT_NAME, codes.join(' '), ...argv]
}

/** Wraps a command so that it saves its result in a folder, as the files `stdout`, `stderr` and `rc`, for later queries. */
export function saveResult(argv: readonly string[], folder: string): string[] {
  return ['sh', '-c', SAVE_RESULT_SCRIPT, SAVE_RESULT_SCRIPT_NAME, folder, ...argv]
}

/** Removes runbook's wrappers from a command. A script is returned as `sh -c SCRIPT`, exactly as the user wrote it. */
export function unwrapCommand<Word extends Value>(argv: readonly Word[]): readonly Word[] {
  if (argv[0] === 'runuser' && argv[1] === '-u' && argv[3] === '--') return unwrapCommand(argv.slice(4))
  if (argv.length === 3 && argv[1] === STRICT_FLAG) return withScriptAsWritten(argv).with(1, '-c' as Word)
  const [_sh, _flag, _script, scriptName, _scriptArgument, ...innerCommand] = argv
  const isWrapped = [ACCEPT_EXITS_SCRIPT_NAME, SAVE_RESULT_SCRIPT_NAME, REGISTER_SCRIPT_NAME].some(
    name => name === scriptName,
  )
  return isWrapped ? unwrapCommand(innerCommand) : argv
}

export function listAcceptedExitCodes(argv: readonly string[]): readonly number[] {
  const nameIndex = argv.indexOf(ACCEPT_EXITS_SCRIPT_NAME)
  return nameIndex < 0 ? [0] : (argv[nameIndex + 1] ?? '').split(' ').map(Number)
}

export function readsRegisteredOutput([shell, flag, script]: readonly Value[]): boolean {
  return shell === 'sh' && flag === '-c' && script === READ_OUTPUT_SCRIPT
}

/** Takes a command built by `readRegisteredOutput`, and returns the `register` name of the output that the command reads. */
export function getRegisteredName(argv: readonly Value[]): string {
  const key = argv.at(-1)
  return typeof key === 'string' ? key.replaceAll(/^.*:|@.*$/g, '') : ''
}

/** Removes the wrapper that saves a command's output for `register`, and returns the original command. */
export function withoutRegister(command: Command): Command {
  const { argv, env: { runbook_run: run, ...env } = {} } = command
  const isWrapped = typeof run === 'object' && 'run' in run
  return isWrapped
    ? { ...command, env, argv: argv.toSpliced(argv.indexOf(REGISTER_SCRIPT_NAME) - 3, 5) }
    : command
}
