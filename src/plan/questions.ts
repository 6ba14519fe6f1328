/** Helpers for steps that prompt the user. Each prompt has a JSON schema that describes the valid answers. */
import type { AnswerType } from './answers.ts'
import { isObject } from './check.ts'
import { mapValues } from './collections.ts'
import type { Json, Op, Step } from './step.ts'

export type Question = Extract<Op, { ask: string }>
export type ExpectedEvidence = { readonly [name: string]: AnswerType }

/** The answers to a confirmation prompt. 'stop' is stored as `false`, the same as 'no' at a yes/no prompt. */
export const CONFIRMATION_SCHEMA = { enum: ['yes', 'skip', 'stop'] } as const

export const findQuestion = ({ run }: Pick<Step, 'run'>): Question | undefined => run.find(op => 'ask' in op)

export function allowsSkip(schema: Json): boolean {
  return isObject(schema) && Array.isArray(schema['enum']) && schema['enum'].includes('skip')
}

/** Builds the schema for the values that a person must enter to complete a manual step. Who did the work is stored in `by`. */
export function buildEvidenceSchema(expected: ExpectedEvidence): Json {
  return { type: 'object', properties: mapValues(expected, type => ({ type })) }
}

/** Returns the names and types of the values that a manual step asks for. Returns undefined for any other kind of prompt. */
export function findExpectedEvidence(schema: Json): ExpectedEvidence | undefined {
  if (!isObject(schema) || !isObject(schema['properties'])) return undefined
  return mapValues(schema['properties'], field => (field as { readonly type: AnswerType }).type)
}

/** Lists the `runbook resume` flags that answer a prompt, such as `--answer yes`. The flag that continues the run is first. */
export function listAnswerFlags(schema: Json): readonly string[] {
  if (allowsSkip(schema)) return CONFIRMATION_SCHEMA.enum.map(answer => `--answer ${answer}`)
  const evidence = Object.keys(findExpectedEvidence(schema) ?? {}).map(name => ` --evidence ${name}=VALUE`)
  return [`--answer yes${evidence.join('')}`, '--answer no']
}

/**
 * Moves a step's confirmation prompt to the front. runbook may have inserted its own operations before the prompt. If the user
 * chooses to skip the step, those operations must not have run.
 */
export function withConfirmationFirst(step: Step): Step {
  const index = step.run.findIndex(op => 'ask' in op && allowsSkip(op.answer))
  if (index <= 0) return step
  return { ...step, run: [...step.run.slice(index, index + 1), ...step.run.toSpliced(index, 1)] }
}
