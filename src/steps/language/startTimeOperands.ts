/**
 * Checks string operations on the run's start time. During planning, that time is only a placeholder inside a string, so an
 * operation is allowed only if it would work for any time.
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

/** Throws if comparing the strings would depend on the run's start time, which is not known yet. */
export function requireUnequalAtAnyTime(left: unknown, right: unknown): void {
  if (typeof left !== 'string' || typeof right !== 'string' || ![left, right].some(hasStartTime)) return
  const hideDigits = (text: string): string => withSampleStartTime(text, '0').replaceAll(/\d/g, '0')
  if (hideDigits(left) === hideDigits(right)) throw createStartTimeError()
}

/**
 * Runs an operation on strings that may contain a placeholder for the run's start time.
 * Throws if the operation depends on the actual time. We test that by filling in all zeros and all nines.
 */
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
