import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { getProperty } from '../../os/text.ts'
import type { Runtime } from '../../run/runtime.ts'
import { replayJournal } from './openCommands.ts'
import { findDefaultRunId, formatRunArgument, loadRun, type StoredRun } from './runFolder.ts'
import { ANSWER_TYPE_NAMES, parseAnswer } from '../../plan/answers.ts'
import { mapValues } from '../../plan/collections.ts'
import { allowsSkip, findExpectedEvidence, findQuestion, listAnswerFlags } from '../../plan/questions.ts'
import type { Json } from '../../plan/step.ts'

export interface AnswerFlags {
  /** The answer to the question at which the run stopped. */
  readonly answer?: 'yes' | 'no' | 'skip' | 'stop'
  /** The evidence for a manual step, each as 'NAME=VALUE'. */
  readonly evidence?: readonly string[]
}

function readOpenQuestions(run: StoredRun): Map<string, string> {
  const open = new Map<string, string>()
  for (const [id, { failure }] of replayJournal(run).steps)
    if (failure?.why === 'interrupted' && failure.unanswered !== undefined) open.set(id, failure.unanswered)
  return open
}

/**
 * Returns the default run for `runbook resume --answer`, which is the newest run.
 * Throws if that is ambiguous, because a run of another playbook is also waiting for an answer.
 */
export function findRunToAnswer(runsDir: string): string | undefined {
  return findDefaultRunId(runsDir, id => readOpenQuestions(loadRun(runsDir, id)).size > 0)
}

/**
 * Wraps the runtime so that the value of `runbook resume --answer` answers each prompt at which the run stopped, once.
 * Later prompts are shown as usual, because the user had not seen them when giving the answer.
 */
export function answerOpenQuestions(runtime: Runtime, run: StoredRun, flags: AnswerFlags, io: Io): Runtime {
  const open = readOpenQuestions(run)
  if (open.size === 0)
    throw new CommandError(
      'usage',
      `run ${run.at.id} has no open question to answer`,
      `runbook resume ${formatRunArgument(run.at, io.cwd)}`,
    )
  // Validate the answer before the run continues.
  for (const step of run.plan.steps)
    if (open.has(step.id)) parseAnswerFlags(flags, findQuestion(step)?.answer ?? null)
  return {
    ...runtime,
    takeGivenAnswer(step, question, schema) {
      const [before, now] = [open.get(step), runtime.redact.text(question)]
      if (!open.delete(step)) return undefined
      if (now !== before)
        io.err(`warning: the question has changed since you answered it, and is now: ${now}\n`)
      return Promise.resolve({ by: localUserName(), answer: parseAnswerFlags(flags, schema) })
    },
  }
}

function parseAnswerFlags({ answer, evidence = [] }: AnswerFlags, schema: Json): Json {
  const refuse = (message: string): never => {
    throw new CommandError('usage', message, `answer with ${listAnswerFlags(schema).join(', or ')}`)
  }
  if (answer === 'no' || answer === 'stop') return false
  if (answer === 'skip' && !allowsSkip(schema)) refuse("only a step with 'confirm' can be skipped")
  const expected = findExpectedEvidence(schema)
  if (expected === undefined) {
    if (evidence.length > 0)
      refuse("--evidence is only for a 'manual' step, but the run waits at another kind of question")
    return getProperty(schema, 'type') === 'boolean' ? true : (answer ?? 'yes')
  }
  const types = { ...expected, by: 'string' } as const
  const given = new Map([['by', localUserName()]])
  for (const assignment of evidence) {
    const [name = '', ...value] = assignment.split('=')
    if (!Object.hasOwn(types, name)) refuse(`the step asks for no evidence called '${name}'`)
    given.set(name, value.join('='))
  }
  return mapValues(types, (type, name) => {
    const text = given.get(name)
    const value = text ? parseAnswer(text, type) : undefined
    return value ?? refuse(`the step needs the evidence '${name}', as ${ANSWER_TYPE_NAMES[type]}`)
  })
}
