import { getOrCompute } from '../../plan/cached.ts'
import type { Json } from '../../plan/step.ts'
import { formatJsonValue } from '../../catalog/os/text.ts'
import { getFileChoice } from '../../plan/valuesByFile.ts'
import type { Data, DataMap } from './data.ts'
import { getUntypedLanguage } from './expression.ts'
import { StepError, UndecidedError } from '../errors.ts'
import type { Scope } from './scope.ts'
import { splitExpressions, createValueReader } from './reader.ts'

export type HostValues = Pick<Scope, 'vars' | 'failed'>

type Path = StepError['path']
/** Variables as written in the playbook, with their expressions unevaluated. */
export type RawVars = { readonly [name: string]: Json }

const valuesCache = new WeakMap<RawVars, HostValues>()

/**
 * Evaluates the variables of one host. A variable that fails becomes an error only when a step uses it.
 * @param hostVars overrides for the playbook's `vars`
 */
export function evaluateHostVars(
  vars: RawVars,
  hostVars: RawVars | undefined,
  baseScope: Omit<Scope, 'vars'>,
): HostValues {
  if (hostVars === undefined && !hasExpression(vars))
    return getOrCompute(valuesCache, vars, () => ({ vars: dropNullValues(vars) }))
  const merged = dropNullValues({ ...vars, ...hostVars })
  const pathOf = (name: string): Path =>
    hostVars !== undefined && Object.hasOwn(hostVars, name)
      ? ['hosts', baseScope.host.name, 'vars', name]
      : ['vars', name]
  return hasExpression(merged) ? new VariableResolver(merged, baseScope, pathOf).all() : { vars: merged }
}

/** Evaluates the variables of a `uses` file: the values passed by `with`, and the defaults, which may refer to them. */
export function evaluateFileVars(
  defaults: RawVars,
  values: DataMap,
  baseScope: Omit<Scope, 'vars'>,
  pathOf: (name: string) => Path,
): HostValues {
  return new VariableResolver(dropNullValues(defaults), baseScope, pathOf, values).all()
}

export function hasExpression(value: Json): boolean {
  return JSON.stringify(value).includes('${{')
}

/** A variable that is left empty counts as undefined. */
function dropNullValues(raw: RawVars): RawVars {
  return Object.values(raw).includes(null)
    ? Object.fromEntries(Object.entries(raw).filter(([, value]) => value !== null))
    : raw
}

/** Evaluates `${{ … }}` in variables, in dependency order, and detects cycles. */
class VariableResolver {
  readonly #raw: RawVars
  readonly #around: Omit<Scope, 'vars'>
  readonly #pathOf: (name: string) => Path
  readonly #done: Map<string, Data>
  readonly #failed = new Map<string, Error>()

  constructor(
    raw: RawVars,
    baseScope: Omit<Scope, 'vars'>,
    pathOf: (name: string) => Path,
    known: DataMap = {},
  ) {
    this.#done = new Map(Object.entries(known))
    this.#raw = raw
    this.#around = baseScope
    this.#pathOf = pathOf
  }

  all(): HostValues {
    for (const name of Object.keys(this.#raw)) this.#need(name, [])
    return {
      vars: Object.fromEntries(this.#done),
      ...(this.#failed.size > 0 && { failed: this.#failed }),
    }
  }

  #need(name: string, dependents: readonly string[]): void {
    if (this.#done.has(name) || this.#failed.has(name) || !Object.hasOwn(this.#raw, name)) return
    const chain = [...dependents, name]
    if (dependents.includes(name)) {
      const [first = '', ...others] = chain.slice(dependents.indexOf(name))
      const message = `'${first}' needs ${others.map(other => `'${other}'`).join(', which needs ')}`
      throw new StepError('RB0930', [], message, 'give one of them a literal value')
    }
    try {
      const value = this.#chosen(this.#raw[name] ?? null, chain)
      if (value !== null) this.#done.set(name, this.#filled(value, [], chain))
    } catch (error) {
      if (!(error instanceof StepError || error instanceof UndecidedError)) throw error
      const needsLocation = error instanceof StepError && error.where === undefined
      const where = needsLocation ? [...this.#pathOf(name), ...error.path] : undefined
      this.#failed.set(
        name,
        needsLocation ? new StepError(error.code, [], error.message, error.help, where) : error,
      )
    }
  }

  /** Selects the value from this host's variable file. Returns null if the variable is not defined on the host. */
  #chosen(value: Json, chain: readonly string[]): Json {
    const choice = getFileChoice(value)
    if (choice === undefined) return value
    const tried: string[] = []
    for (const name of choice.names) {
      const file = formatJsonValue(this.#filled(name, [], chain) as Json)
      if (Object.hasOwn(choice.files, file))
        return choice.files[file] ?? this.#chosen(choice.otherwise ?? null, chain)
      tried.push(`'${file}'`)
    }
    const message = `${this.#around.host.name} needs the variable file ${tried.join(' or ')}, which is not there`
    throw new StepError(
      'RB0925',
      [],
      message,
      'write that file, or make the entry a list that ends with a default file',
    )
  }

  #filled(value: Json, path: Path, chain: readonly string[]): Data {
    if (typeof value === 'string') return value.includes('${{') ? this.#worked(value, path, chain) : value
    if (typeof value !== 'object' || value === null || !hasExpression(value)) return value
    if (Array.isArray(value))
      return (value as readonly Json[]).map((child, i) => this.#filled(child, [...path, i], chain))
    return Object.fromEntries(
      Object.entries(value).map(([name, child]) => [name, this.#filled(child, [...path, name], chain)]),
    )
  }

  #worked(text: string, path: Path, chain: readonly string[]): Data {
    for (const piece of splitExpressions(text, path)) {
      if (typeof piece === 'string') continue
      for (const name of getUntypedLanguage().reads(piece.expression)) {
        this.#need(name, chain)
        const failed = this.#failed.get(name)
        if (failed !== undefined) throw failed
      }
    }
    return createValueReader(getUntypedLanguage(), {
      ...this.#around,
      vars: Object.fromEntries(this.#done),
    }).plain(text, path)
  }
}
