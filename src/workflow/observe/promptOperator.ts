import type { Io } from '../../adapters/terminal/io.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { getProperty } from '../../os/text.ts'
import { ANSWER_TYPE_NAMES, type AnswerType, type AnswerValue, parseAnswer } from '../../plan/answers.ts'
import { allowsSkip, type ExpectedEvidence, findExpectedEvidence } from '../../plan/questions.ts'
import type { Json } from '../../plan/step.ts'
import type { Runtime } from '../../run/runtime.ts'

/** Repeats a prompt until `parse` accepts the answer. */
type AskUntilValid = <Answer>(
  prompt: string,
  expected: string,
  parse: (text: string) => Answer | undefined,
) => Promise<Answer>

/** Prompts the operator for an answer that the JSON schema allows. */
export async function promptOperator(
  question: string,
  schema: Json,
  io: Io,
  cancel?: AbortSignal,
): ReturnType<Runtime['ask']> {
  const by = localUserName()
  const ask: AskUntilValid = async (prompt, expected, parse) => {
    for (;;) {
      const answer = parse((await io.question(prompt, cancel)).trim())
      if (answer !== undefined) return answer
      io.err(`enter ${expected}, or press Ctrl-C and resume the run later\n`)
    }
  }
  const evidence = findExpectedEvidence(schema)
  if (evidence) return { by, answer: await askForEvidence(question, evidence, ask) }
  const isBoolean = getProperty(schema, 'type') === 'boolean'
  const enumValues = getProperty(schema, 'enum')
  const listed = Array.isArray(enumValues) ? enumValues.map(String) : undefined
  const isYesOrNo = isBoolean || listed?.join() === 'yes'
  const choices = isYesOrNo ? ['yes', 'no'] : listed
  if (choices === undefined) return { by, answer: await ask(`${question} `, 'a text', text => text) }
  const parse = (text: string): Json | undefined => {
    if (isYesOrNo && /^no?$/i.test(text)) return false
    if (choices.includes('yes') && /^y(es)?$/i.test(text)) return isBoolean || 'yes'
    if (allowsSkip(schema) && text === 'stop') return false
    return choices.find(choice => choice === text)
  }
  return { by, answer: await ask(`${question} (${choices.join(' / ')}) `, choices.join(' or '), parse) }
}

/**
 * Asks the operator whether a manual task is done, and then prompts for each expected piece of evidence. Returns false if the
 * task is not done.
 */
async function askForEvidence(
  question: string,
  expected: ExpectedEvidence,
  ask: AskUntilValid,
): Promise<Json> {
  const askFor = (prompt: string, type: AnswerType, fallback?: string): Promise<AnswerValue> =>
    ask(prompt, ANSWER_TYPE_NAMES[type], text => (text === '' ? fallback : parseAnswer(text, type)))
  if ((await askFor(`${question}\nIs it done? (yes / no) `, 'boolean')) === false) return false
  const evidence: { [name: string]: AnswerValue } = {}
  for (const [name, type] of Object.entries(expected))
    evidence[name] = await askFor(`${name} (${ANSWER_TYPE_NAMES[type]}): `, type)
  const operator = localUserName()
  return { ...evidence, by: await askFor(`Who did it? [${operator}] `, 'string', operator) }
}
