/** Supports variable files whose name depends on the host, such as one file per Linux distribution. */
import { mapValues } from './collections.ts'
import { isObject } from './check.ts'
import type { Json } from './step.ts'

export type NamedValues = { readonly [name: string]: Json }

/** The key that tags a variable as coming from a host-dependent file. It contains `${{` so that it gets evaluated per host. */
const CHOICE_KEY = '${{ varsFiles }}'

/** The candidate values of a variable whose file depends on the host. The file is chosen once the host has been queried. */
export type FileChoice = {
  /** File names with expressions, in order of preference. */
  readonly names: readonly string[]
  /** The variable's value in each variable file that might be chosen, or null if that file does not define it. */
  readonly files: NamedValues
  /** The value with the next lower precedence, used if the host's variable file does not define the variable. */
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
  return { ...lower, ...addFallbacksToFileChoices(upper, lower) }
}

/** Gives each variable from a host-dependent file a fallback, for hosts whose file does not define that variable. */
export function addFallbacksToFileChoices(values: NamedValues, fallbacks: NamedValues): NamedValues {
  return mapValues(values, (value, name) =>
    Object.hasOwn(fallbacks, name) ? appendFallbackToFileChoice(value, fallbacks[name] ?? null) : value,
  )
}

function appendFallbackToFileChoice(value: Json, fallback: Json): Json {
  const choice = getFileChoice(value)
  if (choice === undefined) return value
  const { otherwise: existingFallback } = choice
  return wrapFileChoice({
    ...choice,
    otherwise:
      existingFallback === undefined ? fallback : appendFallbackToFileChoice(existingFallback, fallback),
  })
}
