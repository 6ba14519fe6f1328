/**
 * The text by which a user's script stops at an error inside a pipe. `pipefail` cannot do that: dash has it only from 0.5.13,
 * and it takes a producer that `head` has ended for a failure. So each command of a pipeline runs in a subshell that reports its
 * exit code to one more command, which ends with the highest code. Text is only inserted, and no line break, so line numbers and
 * here-documents stay as they are, and the script as it was written can be shown.
 */
import type { Value } from './step.ts'

/** The flag of `sh` for a script that stops at its first error. */
export const STRICT_FLAG = '-ec'

/** Has the flag's effect in a script that is handed to a shell as text. */
export const STRICT_PREFIX = 'set -e; '

/** The beginning of such a script if it checks its pipes itself. */
export const CHECKS_ITS_PIPES = `${STRICT_PREFIX}runbook_part`

/** Two file descriptors that the script does not use: one for the exit codes, and one for the pipeline's output. */
export type SpareDescriptors = readonly [codes: string, output: string]

const ENDED_BY_SIGPIPE = 141
/** No step can accept this code under `exits`. */
const UNFINISHED = 125

/**
 * `runbook_part` lets a subshell outlive its command, `runbook_run` gives that command `-e` and `$?` back, and `runbook_end`
 * reports its exit code. All look at `$-`, so `set +e` gives a pipeline its usual meaning.
 */
export const definePipeFunctions = ([codes]: SpareDescriptors): string =>
  'runbook_part() { runbook_flags=$-; set +e; return $1; }; ' +
  'runbook_run() { case $runbook_flags in *e*) set -e; esac; return $1; }; ' +
  'runbook_inherit() { set -e; return $1; }; ' +
  `runbook_end() { echo "$1 $2" >&${codes}; case $runbook_flags in *e*) return 0; esac; return $2; }; ` +
  `runbook_pipe() { left=$1 worst=0; while IFS=' ' read -r role code; do left=$((left - 1)); ` +
  `case $role.$code.$- in last.*) ;; *.${ENDED_BY_SIGPIPE}.*) continue ;; *.*.*e*) ;; *) continue ;; esac; ` +
  `[ "$code" -le "$worst" ] || worst=$code; done; [ "$left" = 0 ] || return ${UNFINISHED}; return "$worst"; }; `

/** Returns the texts before and after one command of a pipeline. */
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

/** Begins a command substitution, in which busybox would switch `-e` off. */
export const INHERIT_STRICTNESS = 'runbook_inherit $? && :; '

/** Keeps `exits` from accepting the code of a command that has ended the script early. */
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
  // An offline plan has gaps for the values of hosts. No script has a NUL.
  const gaps = script.join.filter(part => typeof part !== 'string')
  const text = script.join.map(part => (typeof part === 'string' ? part : '\0')).join('')
  const texts = removeInsertions(text).split('\0')
  return { join: texts.flatMap((part, i) => [part, ...gaps.slice(i, i + 1)]) }
}

/** Returns a script that `withStopAtFirstError` has made, as the playbook has it. */
export function withoutStrictness(script: string): string {
  return script.startsWith(STRICT_PREFIX) ? removeInsertions(script.slice(STRICT_PREFIX.length)) : script
}

const withoutPipeChecks = <Word extends Value>(word: Word): Word =>
  typeof word === 'string' && word.startsWith(CHECKS_ITS_PIPES) ? (withoutStrictness(word) as Word) : word

/** Returns a command whose scripts are as the playbook has them. Wrappers put their own words first, so a step's is the last one. */
export function withScriptAsWritten<Word extends Value>(argv: readonly Word[]): readonly Word[] {
  const [shell, flag, script] = argv.slice(-3)
  if (shell !== 'sh' || flag !== STRICT_FLAG || script === undefined) return argv.map(withoutPipeChecks)
  return argv.with(-1, removeInsertionsAround(script) as Word)
}
