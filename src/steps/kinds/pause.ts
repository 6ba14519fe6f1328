import { exit } from '../../os/exit.ts'
import { parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { showValue } from '../../plan/show.ts'
import type { PauseSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { readMessage } from '../language/reader.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import type { Question } from '../../plan/questions.ts'
import type { Json, Value } from '../../plan/step.ts'

/**
 * If a `pause` step has `remember`, the user's confirmation is stored in this folder on the host, in a file named STEP@PLAYBOOK,
 * so that later runs do not ask again.
 */
const ANSWERS_FOLDER = '/var/lib/runbook/answers'

const ANSWER_SCRIPT = `question=$(cat)
[ -e "$1" ] || { echo none; exit; }
answered=$(cat "$1") || exit
if [ "$answered" = "$question" ]; then echo own; else echo none; fi`
const ANSWER_SCRIPT_NAME = 'runbook-step-confirmed'

const answerFact: Fact = {
  name: 'step.confirmed',
  about: 'Whether the file args {path} records a `yes` to the question args {content}: {yes}.',
  scope: 'host',
  probe(args) {
    const path = requireStringArg(args, 'path')
    const command = scriptCommand(ANSWER_SCRIPT, ANSWER_SCRIPT_NAME, [path])
    return { ...command, stdin: requireStringArg(args, 'content') }
  },
  parse({ code, stdout }) {
    const answer = stdout.trim()
    return code === 0 && ['own', 'none'].includes(answer) ? { yes: answer === 'own' } : undefined
  },
}

/**
 * Builds a `pause` step, which waits for some time or asks for confirmation.
 * A question is normally dropped if the plan has nothing to change. A step with `opaque` or a `goal` is exempt.
 */
function draftPauseStep(spec: PauseSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { playbookName, host, slug, read } = context
  if (spec.seconds !== undefined) return draftTimedPause(spec, context, keyPath)
  if (spec.message === undefined)
    throw invalidValue(keyPath, "a 'pause' needs 'message' or 'seconds'", 'as in pause: { seconds: 30 }')
  const message = readMessage(read, spec.message, keyPath)
  const isText = typeof message === 'string'
  const promptOp = buildQuestion(message, { enum: ['yes'] })
  const question = { goal: [], run: [promptOp], withinSeconds: 0, takes: TIME_FOR_AN_ANSWER }
  if (spec.always || context.isProcedure === true || !isText) return { ...question, opaque: true }
  if (!spec.remember) return question
  const [path, content] = [`${ANSWERS_FOLDER}/${slug}@${playbookName}`, `${message}\n`]
  const wasConfirmed = { fact: answerFact.name, host, args: { path, content }, is: { yes: true } }
  const storeAnswer = { write: path, content, mode: '0644' }
  return { goal: [wasConfirmed], run: [promptOp, storeAnswer], withinSeconds: 5, takes: TIME_FOR_AN_ANSWER }
}

export const TIME_FOR_AN_ANSWER = { p50Seconds: 60, p90Seconds: 600 } as const

export function buildQuestion(message: Value, answer: Json): Question {
  return typeof message === 'string'
    ? { ask: message, answer }
    : { ask: showValue(message), answer, shows: message }
}

const MAX_PAUSE_SECONDS = 86_400

function draftTimedPause(spec: PauseSpec, { read, isProcedure }: HostContext, keyPath: KeyPath): StepDraft {
  const path = [...keyPath, 'seconds']
  if (spec.message !== undefined || spec.remember)
    throw invalidValue(
      path,
      "a 'pause' cannot both ask a question and wait for a time",
      "remove 'seconds', or 'message' and 'remember'",
    )
  const seconds = read.number(spec.seconds ?? 0, path)
  if (!(seconds >= 0 && seconds <= MAX_PAUSE_SECONDS))
    throw invalidValue(path, `a pause cannot last ${seconds} seconds`, `write 0 to ${MAX_PAUSE_SECONDS}`)
  return {
    goal: [],
    run: [{ await: [], withinSeconds: seconds, isTimed: true }],
    notes: [`waits ${seconds} s`],
    withinSeconds: 0,
    takes: { p50Seconds: seconds, p90Seconds: seconds },
    ...((spec.always || isProcedure === true) && { opaque: true }),
  }
}

export const pauseKind: StepKind<PauseSpec> = {
  title: "Wait for an operator's confirmation, or for a set time",
  does: 'Asks the operator a question, and fails unless the answer is `yes`. By default, it asks only if a later step has something to change. With `seconds`, the step waits that long instead of asking.',
  care: 'Changes nothing, except that `remember` stores a `yes` so that later runs do not ask again. With `always`, the question is asked in every run. The same applies in a procedure, and to a question that shows a fact with `after`. Without a terminal, the run stops with exit code 19, and `runbook resume --answer yes` continues it.',
  draft: draftPauseStep,
  touches: () => ({}),
  facts: [answerFact],
  simulate(line, host, simulation) {
    const script = parseScriptCall(line)
    if (script?.name !== ANSWER_SCRIPT_NAME) return undefined
    const stored = simulation.hosts[host]?.files[script.args[0] ?? '']
    return exit(0, stored?.content === line.stdin ? 'own\n' : 'none\n')
  },
}
