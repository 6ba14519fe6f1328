/** Supports variable files whose name depends on the host, such as one file per Linux distribution. */
import { mapValues } from './collections.ts'
import { isObject } from './check.ts'
import type { Json } from './step.ts'

export type NamedValues = { readonly [name: string]: Json }

/**
 * The key that marks a variable whose value comes from a different file on each host. It deliberately looks like an expression
 * (`${{`), because expressions are evaluated separately for each host.
 */
const CHOICE_KEY = '${{ varsFiles }}'

/** The possible values of a variable that is read from a different file depending on the host, such as one per distribution. */
export type FileChoice = {
  /** The names of the variable files to try, in order. Each name may contain expressions about the host. */
  readonly names: readonly string[]
  /** The variable's value in each variable file that might be chosen, or null if that file does not define it. */
  readonly files: NamedValues
  /** The fallback value, used if the variable file chosen for the host does not define the variable. */
  readonly otherwise?: Json
}

export function wrapFileChoice(choice: FileChoice): Json {
  return { [CHOICE_KEY]: choice }
}

export function getFileChoice(value: unknown): FileChoice | undefined {
  return isObject(value as Json) ? (value as { readonly [CHOICE_KEY]?: FileChoice })[CHOICE_KEY] : undefined
}

/** Merges variables over those of lower precedence. The merge is shallow: nested maps are replaced, not combined. */
export function overlayValues(lower: NamedValues, upper: NamedValues): NamedValues {
  return { ...lower, ...addFallbacksToHostDependentVariables(upper, lower) }
}

/** Gives each variable from a host-dependent file a fallback, for hosts whose file does not define that variable. */
export function addFallbacksToHostDependentVariables(
  values: NamedValues,
  fallbacks: NamedValues,
): NamedValues {
  return mapValues(values, (value, name) =>
    Object.hasOwn(fallbacks, name) ? addFallbackIfFileChoice(value, fallbacks[name] ?? null) : value,
  )
}

function addFallbackIfFileChoice(value: Json, fallback: Json): Json {
  const choice = getFileChoice(value)
  if (choice === undefined) return value
  const earlier = choice.otherwise
  const otherwise = earlier === undefined ? fallback : addFallbackIfFileChoice(earlier, fallback)
  return wrapFileChoice({ ...choice, otherwise })
}
