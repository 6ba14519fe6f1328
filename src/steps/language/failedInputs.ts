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
  /**
   * If true, the error is thrown before the expression is evaluated. If false, it is thrown only if evaluation reads this input.
   */
  readonly stopsAtOnce: boolean
}

/**
 * Lists the variables and facts that an expression mentions but that failed to evaluate on this host.
 * Such a failure usually matters only if the value is read. In `isRedHat && facts.rpm == "x"`, the fact may fail on Debian hosts.
 * But we fail immediately for `has(facts.rpm)` and `facts.?rpm`, which would mistake the failure for a missing value, and for an
 * expression that is evaluated at run time, which needs all its inputs.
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
