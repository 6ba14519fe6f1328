/**
 * Shell code that is inserted into a user's script, so that the script stops when any command in a pipeline fails.
 *
 * We cannot use `set -o pipefail`: dash supports it only from 0.5.13, and it reports a failure when `head` closes the pipe early.
 * Instead, each command of a pipeline runs in a subshell that reports its exit code to an extra command. That extra command exits
 * with the highest code.
 *
 * We only insert text, and never a line break. This keeps line numbers and here-documents intact, and lets us remove the
 * insertions again to show the original script.
 */
import type { Value } from './step.ts'

/** Runs a script as `sh -ec SCRIPT`, so that it stops at the first error. */
export const STRICT_FLAG = '-ec'

/** Makes a script stop at the first error when we cannot pass `-e` to its shell, as for a script that runs in a container. */
export const STRICT_PREFIX = 'set -e; '

/** A script that starts with this text has had the code for detecting pipeline failures inserted. */
export const CHECKS_ITS_PIPES = `${STRICT_PREFIX}runbook_part`

/** Two file descriptors that the script does not use: one for the exit codes, and one for the pipeline's output. */
export type SpareDescriptors = readonly [codes: string, output: string]

const ENDED_BY_SIGPIPE = 141
/** The exit code of a script that stopped early. A step's `exits` list of successful exit codes can never contain it. */
const UNFINISHED = 125

/**
 * Defines the shell functions that wrap each command of a pipeline:
 * - `runbook_part` turns `-e` off, so that the wrapping subshell survives a failure of the command.
 * - `runbook_run` restores `-e` and `$?` for the command itself.
 * - `runbook_end` reports the command's exit code.
 * The functions read the shell's current flags (`$-`), so after `set +e` a pipeline behaves as usual.
 */
export const definePipeFunctions = ([codes]: SpareDescriptors): string =>
  'runbook_part() { runbook_flags=$-; set +e; return $1; }; ' +
  'runbook_run() { case $runbook_flags in *e*) set -e; esac; return $1; }; ' +
  'runbook_inherit() { set -e; return $1; }; ' +
  `runbook_end() { echo "$1 $2" >&${codes}; case $runbook_flags in *e*) return 0; esac; return $2; }; ` +
  `runbook_pipe() { left=$1 worst=0; while IFS=' ' read -r role code; do left=$((left - 1)); ` +
  `case $role.$code.$- in last.*) ;; *.${ENDED_BY_SIGPIPE}.*) continue ;; *.*.*e*) ;; *) continue ;; esac; ` +
  `[ "$code" -le "$worst" ] || worst=$code; done; [ "$left" = 0 ] || return ${UNFINISHED}; return "$worst"; }; `

/** Returns the shell code to insert before and after one command of a pipeline, so that its exit code is reported. */
export function encloseInPipeline(
  position: number,
  count: number,
  [codes, output]: SpareDescriptors,
): readonly [before: string, after: string] {
  const open = '( runbook_part $?; ( runbook_run $? && :; '
  const close = (role: string): string => `${codes}>&- ${output}>&-; runbook_end ${role} $? )`
  if (position < count - 1) return [position === 0 ? `{ { ${open}` : open, ` ) ${close('producer')}`]
  return [open, ` ) >&${output} ${close('last')}; } ${codes}>&1 | runbook_pipe ${count}; } ${output}>&1`]
}

/** Inserted at the start of each `$(…)`, because BusyBox's shell turns `-e` off inside a command substitution. */
export const INHERIT_STRICTNESS = 'runbook_inherit $? && :; '

/**
 * Shell snippets that make a script exit with 125 if it ends before its last command. The first sets a trap, and the second
 * clears it. Without them, an early failure could exit with a code that the step's `exits` list counts as success.
 */
export const FAIL_UNTIL_LAST_COMMAND = [
  `trap 'echo "the script stopped with exit code $? before its last command" >&2; exit ${UNFINISHED}' EXIT; `,
  'trap - EXIT; ',
] as const

const PIPE_INSERTIONS =
  /(?:\{ \{ )?\( runbook_part \$\?; \( runbook_run \$\? && :; | \)(?: >&\d)? \d>&- \d>&-; runbook_end \w+ \$\? \)(?:; \} \d>&1 \| runbook_pipe \d+; \} \d>&1)?/g

function removeInsertions(script: string): string {
  const [guard, endOfGuard] = FAIL_UNTIL_LAST_COMMAND
  if (script.startsWith(guard)) return removeInsertions(script.slice(guard.length).replace(endOfGuard, ''))
  const [, codes] = /^runbook_part\(\) [^&]*&(\d);/.exec(script) ?? []
  const functions = codes && definePipeFunctions([codes, ''])
  if (!functions || !script.startsWith(functions)) return script
  return script.slice(functions.length).replaceAll(PIPE_INSERTIONS, '').replaceAll(INHERIT_STRICTNESS, '')
}

function removeInsertionsAround(script: Value): Value {
  if (typeof script === 'string') return removeInsertions(script)
  if (!('join' in script)) return script
  // In an offline plan, the script contains placeholders for values from hosts. Swap them for NUL while we edit the text. No
  // script can contain NUL.
  const gaps = script.join.filter(part => typeof part !== 'string')
  const text = script.join.map(part => (typeof part === 'string' ? part : '\0')).join('')
  const texts = removeInsertions(text).split('\0')
  return { join: texts.flatMap((part, i) => [part, ...gaps.slice(i, i + 1)]) }
}

/** Reverses `withStopAtFirstError`: returns the script as the user wrote it, without the inserted error handling. */
export function withoutStrictness(script: string): string {
  return script.startsWith(STRICT_PREFIX) ? removeInsertions(script.slice(STRICT_PREFIX.length)) : script
}

const withoutPipeChecks = <Word extends Value>(word: Word): Word =>
  typeof word === 'string' && word.startsWith(CHECKS_ITS_PIPES) ? (withoutStrictness(word) as Word) : word

/**
 * Removes the inserted error handling from the scripts in a command, so that they read as the user wrote them. Wrapper commands
 * only prepend arguments, so a step's own script is the last argument.
 */
export function withScriptAsWritten<Word extends Value>(argv: readonly Word[]): readonly Word[] {
  const [shell, flag, script] = argv.slice(-3)
  if (shell !== 'sh' || flag !== STRICT_FLAG || script === undefined) return argv.map(withoutPipeChecks)
  return argv.with(-1, removeInsertionsAround(script) as Word)
}
