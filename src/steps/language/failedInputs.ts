import { UndecidedError } from '../errors.ts'
import {
  ANY_NAME,
  type ExpressionInputs,
  findExpressionInputsKnownOnlyAtRunTime,
} from './deferredExpressions.ts'
import type { Scope } from './scope.ts'

interface FailedInput {
  readonly name: string
  readonly error: Error
  /** True to throw the error even if the expression never reads this input. */
  readonly stopsAtOnce: boolean
}

/**
 * Lists the inputs of an expression that failed to evaluate on this host.
 * A failure usually matters only if the input is read, so `isRedHat && facts.rpm == "x"` works on Debian. It always matters in:
 * - `has(facts.rpm)` and `facts.?rpm`, which would mistake the failure for a missing value
 * - an expression that is evaluated at run time, which needs all its inputs
 */
export function listFailedInputs(
  source: string,
  inputs: ExpressionInputs,
  scope: Scope,
): readonly FailedInput[] {
  const { varNames, factNames } = inputs
  const readsAnyFact = factNames.includes(ANY_NAME)
  const select = (names: Iterable<string>, errors: Scope['failed']): readonly FailedInput[] =>
    [...names].flatMap(name => {
      const error = errors?.get(name)
      if (error === undefined) return []
      const stopsAtOnce =
        error instanceof UndecidedError ||
        readsAnyFact ||
        new RegExp(String.raw`(has[\s(]+\w+\s*\.|\.\?)\s*${name}\b|\b(vars|facts)\s*\[`).test(source) ||
        findExpressionInputsKnownOnlyAtRunTime(inputs, scope).size > 0
      return [{ name, error, stopsAtOnce }]
    })
  return [
    ...select(varNames, scope.failed),
    ...select(readsAnyFact ? (scope.failedFacts?.keys() ?? []) : factNames, scope.failedFacts),
  ]
}
