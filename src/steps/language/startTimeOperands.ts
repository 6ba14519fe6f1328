/**
 * During planning, the start time is a placeholder inside an ordinary string. An operation may handle such a string only if its
 * result will still be right once the run has filled in the time.
 */
import { isDeepStrictEqual } from 'node:util'
import { listStartTimeFormats, withSampleStartTime } from '../../plan/startTime.ts'
import { StepError } from '../errors.ts'

const createStartTimeError = (): StepError =>
  new StepError(
    'RB0921',
    [],
    "the run's start time is unknown during planning, so expressions cannot compare it or compute with it",
    "let a command such as `date` do that, and 'register' its output",
  )

const hasStartTime = (value: unknown): boolean =>
  typeof value === 'string' && listStartTimeFormats(value).length > 0

function withSample(value: unknown, digit: string): unknown {
  if (Array.isArray(value)) return value.map(member => withSample(member, digit))
  return typeof value === 'string' ? withSampleStartTime(value, digit) : value
}

/** Throws if two different strings may become equal once the start time is filled in. */
export function requireUnequalAtAnyTime(left: unknown, right: unknown): void {
  if (typeof left !== 'string' || typeof right !== 'string' || ![left, right].some(hasStartTime)) return
  const hideDigits = (text: string): string => withSampleStartTime(text, '0').replaceAll(/\d/g, '0')
  if (hideDigits(left) === hideDigits(right)) throw createStartTimeError()
}

/** Returns the result of an operation. Throws if the lowest or the highest possible digits in the start time would change it. */
export function computeForAnyStartTime(
  operands: readonly unknown[],
  compute: (operands: readonly unknown[]) => unknown,
): unknown {
  if (!operands.some(hasStartTime)) return compute(operands)
  try {
    const result = compute(operands)
    const holdsFor = (digit: string): boolean =>
      isDeepStrictEqual(withSample(result, digit), compute(operands.map(value => withSample(value, digit))))
    if (holdsFor('0') && holdsFor('9')) return result
  } catch (error) {
    if (error instanceof StepError) throw error
  }
  throw createStartTimeError()
}
