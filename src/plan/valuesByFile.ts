/** Values from a `varsFiles` entry whose file name depends on the host, such as `vars/${{ machine.family }}.yml`. */
import { isObject } from './check.ts'
import type { Json } from './step.ts'

export type NamedValues = { readonly [name: string]: Json }

/** The key that marks a variable as a `FileChoice`. It contains `${{`, so that the variable is treated as an expression. */
const CHOICE_KEY = '${{ varsFiles }}'

/** The candidate values of a variable whose file depends on the host. The file is chosen once the host has been queried. */
export type FileChoice = {
  /** File names with expressions, in order of preference. */
  readonly names: readonly string[]
  /** Every existing file that a name could refer to, with the variable's value there, or null. */
  readonly files: NamedValues
  /** The value from a lower layer, used if the chosen file lacks the variable. */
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
export function withFallbacks(values: NamedValues, lower: NamedValues): NamedValues {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [
      name,
      Object.hasOwn(lower, name) ? withFallback(value, lower[name] ?? null) : value,
    ]),
  )
}

function withFallback(value: Json, fallback: Json): Json {
  const choice = getFileChoice(value)
  if (choice === undefined) return value
  const { otherwise } = choice
  return wrapFileChoice({
    ...choice,
    otherwise: otherwise === undefined ? fallback : withFallback(otherwise, fallback),
  })
}
