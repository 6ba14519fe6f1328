import type { Json } from '../../plan/step.ts'
import { ModuleArgs, UndecidedArgumentError } from './args.ts'
import { allOf, createLiteral, negate, stringifyValue } from './celValue.ts'
import { type VariableMap, dependsOnHostOs } from './samples.ts'
import type { ConvertedStep, ModuleConverter, TaskContext } from './task.ts'
import { UnsupportedError, MissingFileError } from './unsupported.ts'

/**
 * If a module argument depends on a variable, as in `state: "{{ item.state }}"`, the task is converted once per possible value.
 * A variant holds the steps for one such value.
 */
export interface Variant {
  /** Argument values that are added to the step names, such as 'absent'. */
  readonly labels: readonly string[]
  readonly when: string
  readonly steps: readonly ConvertedStep[]
  readonly unneeded?: string
}

const MAX_VARIANTS = 24

/**
 * Converts a module call. An argument such as `state: "{{ item.state }}"` produces one variant of the steps per possible value.
 * Any other value causes an error, so that a later change of the variable is not silently ignored.
 */
export function convertVariants(
  convert: ModuleConverter,
  values: VariableMap,
  task: TaskContext,
  decided: ReadonlyMap<string, Json> = new Map(),
): readonly Variant[] {
  try {
    const args = new ModuleArgs(values, task.scope, decided)
    const converted = convert(args, task)
    if ('unneeded' in converted) return [{ labels: [], when: 'true', steps: [], ...converted }]
    args.end()
    return [{ labels: [], when: 'true', steps: [converted].flat() }]
  } catch (error) {
    if (!(error instanceof UndecidedArgumentError)) throw error
    const variants = splitByValue(error, task, (value, scope) =>
      convertVariants(convert, values, { ...task, scope }, new Map(decided).set(error.key, value)),
    )
    if (variants.length > MAX_VARIANTS)
      throw new UnsupportedError(
        `the task's arguments have more than ${MAX_VARIANTS} possible combinations of values`,
      )
    return variants
  }
}

function splitByValue(
  { key, cel, usual }: UndecidedArgumentError,
  { scope }: TaskContext,
  convert: (value: Json, scope: TaskContext['scope']) => readonly Variant[],
): readonly Variant[] {
  const samples = scope.evaluatePerHost(cel)
  const current = scope.listValues(cel)
  if (current.some(value => typeof value === 'object' && value !== null))
    throw new UnsupportedError(`'${key}' must be a single value, not a list or a map`)
  let failure = new UnsupportedError(`'${key}' depends on values that are unknown at import time`)
  const converted = [...new Set([...current, ...usual])].flatMap(value => {
    const { differences } = scope.fields.store
    const before = differences.length
    try {
      return [
        { value, variants: convert(value, scope.assuming(`dyn(${cel}) == ${createLiteral(value).cel}`)) },
      ]
    } catch (error) {
      if (!(error instanceof UnsupportedError)) throw error
      const holders = samples.filter(sample => sample.value === value)
      // A missing file such as `RedHat.conf` is harmless if no host runs that system. If a host does run it, planning fails later.
      const isOfOtherSystem = error instanceof MissingFileError && holders.every(dependsOnHostOs)
      if (holders.length > 0 && !isOfOtherSystem) throw error
      differences.length = before
      failure = error
      return []
    }
  })
  if (converted.length === 0) throw failure
  const allowed = converted.map(({ value }) => value)
  const isTwoWay =
    allowed.length === 2 && allowed.includes(true) && allowed.includes(false) && !cel.includes('null')
  return converted.flatMap(({ value, variants }) => {
    const asBoolean = value === true ? cel : negate(cel)
    const when = isTwoWay
      ? asBoolean
      : `oneOf(${cel}, ${createLiteral(allowed).cel}) == ${createLiteral(value).cel}`
    const label =
      typeof value === 'string' ? value : `${key} ${value === null ? 'not given' : stringifyValue(value)}`
    return variants.map(variant => ({
      ...variant,
      labels: allowed.length > 1 ? [label, ...variant.labels] : variant.labels,
      when: allOf([when, variant.when]),
    }))
  })
}
