/** The types of values that a user can enter: playbook inputs, and the results recorded for manual steps and drill phases. */
export type AnswerType = 'integer' | 'number' | 'string' | 'boolean'
export type AnswerValue = string | number | boolean

export const ANSWER_TYPE_NAMES: { readonly [type in AnswerType]: string } = {
  integer: 'a whole number',
  number: 'a number',
  string: 'a line of text',
  boolean: 'yes or no',
}

/** Parses the user's answer. Returns undefined if it is not a valid value of this type. */
export function parseAnswer(text: string, type: AnswerType): AnswerValue | undefined {
  if (type === 'string') return /\p{Cc}/u.test(text) ? undefined : text
  if (type === 'boolean') return /^(y|yes|true|n|no|false)$/i.test(text) ? /^[yt]/i.test(text) : undefined
  const number = /^[-+]?\d*\.?\d+(e[-+]?\d+)?$/i.test(text) ? Number(text) : NaN
  const isValid = type === 'integer' ? Number.isSafeInteger(number) : Number.isFinite(number)
  return isValid ? number : undefined
}
