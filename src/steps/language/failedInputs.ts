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
  /** False if the failure only counts once evaluation reaches the input. */
  readonly stopsAtOnce: boolean
}

/**
 * Lists the variables and facts that an expression names and that have no value on the host.
 * In `isRedHat && facts.rpm == "x"`, the fact may fail on other hosts. But `has(facts.rpm)` and `facts.?rpm` must not take a
 * failure for absence, and an expression that is evaluated during the run needs all its inputs.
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
