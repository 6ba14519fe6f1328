/** Values from a `varsFiles` entry whose file name depends on the host, such as `vars/${{ machine.family }}.yml`. */
import { mapValues } from './collections.ts'
import { isObject } from './check.ts'
import type { Json } from './step.ts'

export type NamedValues = { readonly [name: string]: Json }

/** Marks a variable whose value depends on the host's variable file. The `${{` makes it count as an expression. */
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
  return { ...lower, ...withFallbacks(upper, lower) }
}

/** Gives each host-dependent variable (`FileChoice`) a fallback: the value of the same name with lower precedence. */
export function withFallbacks(values: NamedValues, fallbacks: NamedValues): NamedValues {
  return mapValues(values, (value, name) =>
    Object.hasOwn(fallbacks, name) ? withFallback(value, fallbacks[name] ?? null) : value,
  )
}

function withFallback(value: Json, fallback: Json): Json {
  const choice = getFileChoice(value)
  if (choice === undefined) return value
  const { otherwise: existingFallback } = choice
  return wrapFileChoice({
    ...choice,
    otherwise: existingFallback === undefined ? fallback : withFallback(existingFallback, fallback),
  })
}
